// Waiting with futures, callbacks and coroutines.
#include <coroutine>

#include "embedded.h"

namespace rejoin::node {
namespace {

using AsyncWaits = Embedded;

// A coroutine that starts at once, and that its owner destroys.
struct OwnedTask {
  struct promise_type {  // NOLINT(readability-identifier-naming)
    OwnedTask get_return_object() {
      return {std::coroutine_handle<promise_type>::from_promise(*this)};
    }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
  std::coroutine_handle<> handle;  // valid while it is suspended
};

OwnedTask write_through(Space here, Space there, int writes, Signal* done) {
  for (int i = 1; i <= writes; ++i) {
    const Receipt receipt = here.transact(add_one).value();
    (co_await receipt.when_durable(patience)).value();
    (co_await receipt.when_on_peers(1, patience)).value();
    (co_await there.when_reached(receipt.token(), patience)).value();
    EXPECT_EQ(count_of(there), i);
  }
  done->raise();
}

OwnedTask store_outcome(AsyncWait wait, std::optional<Status>* outcome) {
  *outcome = co_await wait;
}

TEST_F(AsyncWaits, a_coroutine_may_use_both_nodes_after_each_wait) {
  Signal done;
  Node a = open("a");
  Node b = open("b");
  connect_all({&a, &b});
  write_through(a.space("main").value(), b.space("main").value(), 20, &done);
  EXPECT_TRUE(done.wait_for(1));
}

TEST_F(AsyncWaits, destroying_a_suspended_coroutine_cancels_its_wait) {
  std::optional<Status> outcome;
  Node node = open();
  const Receipt receipt = node.space("main")->transact(add_one).value();
  store_outcome(receipt.when_on_peers(1, patience), &outcome).handle.destroy();
  node.stop();
  EXPECT_FALSE(outcome);

  store_outcome(receipt.when_on_peers(1, patience), &outcome);
  EXPECT_EQ(outcome.value_or(Status()).error().code, ErrorCode::closed);
}

TEST_F(AsyncWaits, a_future_has_the_outcome_of_the_blocking_call) {
  Node node = open();
  Space space = node.space("main").value();
  const Receipt receipt = space.transact(add_one).value();
  must(receipt.when_durable(milliseconds::max()).future().get());
  must(Receipt().when_on_peers(3, patience).future().get());

  const Error late = receipt.when_on_peer("b", milliseconds(20)).future().get().error();
  EXPECT_EQ(late.to_string(), receipt.wait_on_peer("b", milliseconds(20)).error().to_string());
  EXPECT_TRUE(late.is_retryable());
  EXPECT_EQ(
      node.space("other")->when_reached(receipt.token(), patience).future().get().error().code,
      ErrorCode::invalid_argument);

  auto removed = node.space("other")->transact(add_one)->when_on_peers(1, patience).future();
  must(node.delete_space("other", patience));
  EXPECT_EQ(removed.get().error().code, ErrorCode::not_found);

  auto stopped = receipt.when_on_peers(1, milliseconds::max()).future();
  node.stop();
  const Error closed = stopped.get().error();
  EXPECT_EQ(closed.code, ErrorCode::closed);
  EXPECT_FALSE(closed.is_retryable());
}

TEST_F(AsyncWaits, every_wait_ends_once_when_writes_timeouts_and_a_stop_race) {
  std::atomic<int> started = 0;
  std::atomic<int> ended = 0;
  Node node = open();
  std::vector<Subscription> waits[4];
  {
    std::vector<std::jthread> threads;
    for (auto& own : waits) {
      threads.emplace_back([&, space = node.space("main").value()]() mutable {
        while (const Result<Receipt> receipt = space.transact(add_one)) {
          const milliseconds timeout(++started % 3);
          own.push_back(receipt->when_durable(timeout).then([&](const Status&) { ++ended; }));
        }
      });
    }
    EXPECT_TRUE(eventually([&] { return started > 2000; }));
    node.stop();
  }
  EXPECT_EQ(ended, started);
}

}  // namespace
}  // namespace rejoin::node
