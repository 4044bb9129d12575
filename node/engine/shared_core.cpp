#include "engine/shared_core.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <utility>

namespace rejoin::node {
namespace {

// The node whose lock this thread holds while it runs a caller's code.
thread_local const SharedCore* inside = nullptr;

void end_if_inside(const SharedCore* core) {
  if (inside != core) return;
  std::fputs(
      "rejoin: the callback passed to transact() or read() called the same node, which would "
      "deadlock. Use the Transaction or Document passed to the callback, and call the node before "
      "or after it.\n",
      stderr);
  std::abort();
}

}  // namespace

SharedCore::SharedCore(CoreOptions options, Publish publish)
    : core_(std::move(options), time_now()), publish_(std::move(publish)) {}

SharedCore::Reader SharedCore::read() const {
  end_if_inside(this);
  return Reader(*this);
}

SharedCore::Mover SharedCore::move() {
  end_if_inside(this);
  return Mover(*this);
}

SharedCore::CallersCode::CallersCode(const SharedCore& core)
    : before_(std::exchange(inside, &core)) {}

SharedCore::CallersCode::~CallersCode() { inside = before_; }

}  // namespace rejoin::node
