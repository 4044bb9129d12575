#include "rejoin/api/async_wait.h"

#include <memory>
#include <utility>

#include "engine/runtime.h"

namespace rejoin::node {

AsyncWait::AsyncWait(RuntimePointer runtime, std::string space, WaitCondition condition,
                     std::chrono::milliseconds timeout)
    : runtime_(std::move(runtime)),
      space_(std::move(space)),
      condition_(std::move(condition)),
      timeout_(timeout) {}

std::function<void()> AsyncWait::start(std::function<void(Status)> done) const {
  REJOIN_REQUIRE(done, "then() requires a callback");
  if (!outcome_) return runtime_->wait_then(space_, condition_, timeout_, std::move(done));
  done(*outcome_);
  return nullptr;
}

Subscription AsyncWait::then(std::function<void(Status)> done) const {
  return Subscription(start(std::move(done)));
}

std::future<Status> AsyncWait::future() const {
  const auto promise = std::make_shared<std::promise<Status>>();
  std::future<Status> future = promise->get_future();
  start([promise](Status outcome) { promise->set_value(std::move(outcome)); });
  return future;
}

bool AsyncWait::Awaiter::await_suspend(std::coroutine_handle<> coroutine) {
  subscription_ = wait_.then([this, coroutine](Status outcome) {
    outcome_ = std::move(outcome);
    if (has_one_arrived_.exchange(true)) coroutine.resume();
  });
  return !has_one_arrived_.exchange(true);
}

}  // namespace rejoin::node
