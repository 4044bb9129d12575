#include "base/disk_waits.h"

#include <utility>

#include "host/paging.h"

namespace rejoin::node {
namespace {

thread_local constinit NoDiskWaits* innermost_scope = nullptr;

}  // namespace

NoDiskWaits::NoDiskWaits() : outer_(std::exchange(innermost_scope, this)) {}

NoDiskWaits::~NoDiskWaits() { innermost_scope = outer_; }

bool NoDiskWaits::is_active() { return innermost_scope != nullptr; }

Error NoDiskWaits::refuse() {
  innermost_scope->has_refused_ = true;
  return not_cached();
}

bool NoDiskWaits::has_refused() { return is_active() && innermost_scope->has_refused_; }

NoDiskWaits::Suspension::Suspension() : suspended_(std::exchange(innermost_scope, nullptr)) {}

NoDiskWaits::Suspension::Suspension(Suspension&& other) noexcept
    : suspended_(std::exchange(other.suspended_, nullptr)) {}

NoDiskWaits::Suspension::~Suspension() {
  if (suspended_ != nullptr) innermost_scope = suspended_;
}

}  // namespace rejoin::node
