#include "base/disk_waits.h"

#include <utility>

namespace rejoin::node {
namespace {

thread_local constinit NoDiskWaits* innermost_scope = nullptr;

}  // namespace

NoDiskWaits::NoDiskWaits() : outer_(std::exchange(innermost_scope, this)) {}

NoDiskWaits::~NoDiskWaits() { innermost_scope = outer_; }

bool NoDiskWaits::is_active() { return innermost_scope != nullptr; }

void NoDiskWaits::refuse() { innermost_scope->has_refused_ = true; }

bool NoDiskWaits::has_refused() { return is_active() && innermost_scope->has_refused_; }

NoDiskWaits* NoDiskWaits::suspend() { return std::exchange(innermost_scope, nullptr); }

void NoDiskWaits::resume(NoDiskWaits* suspended) { innermost_scope = suspended; }

}  // namespace rejoin::node
