// A graceful stop: the steps that precede Node::stop().
#include <algorithm>
#include <thread>

#include "engine/peers/write_hand_over.h"
#include "engine/runtime.h"
#include "optional_redis.h"
#include "rejoin/node/node.h"
#include "server/server.h"

namespace rejoin::node {
namespace {

constexpr std::chrono::milliseconds poll_interval{5};
// A client whose connection breaks during a write cannot know the outcome. One that is refused
// can, and moves to another node. So the node stays until its HTTP clients have gone quiet.
constexpr std::chrono::milliseconds quiet_period{250};
constexpr std::chrono::milliseconds linger_max{1000};

}  // namespace

void Node::drain(const std::function<bool()>& is_cancelled) {
  const HeldResource in_use(this);
  bool was_cancelled = false;
  const auto wait_until = [&](Deadline deadline, const std::function<bool()>& is_done) {
    while (!is_done()) {
      was_cancelled = was_cancelled || (is_cancelled && is_cancelled());
      if (was_cancelled || steady_now() >= deadline) return;
      std::this_thread::sleep_for(poll_interval);
    }
  };
  const NodeOptions& options = runtime_->options();
  if (redis_) redis_->stop_long_scripts();
  runtime_->readiness().begin_stop();
  server_->begin_stop();
  wait_until(steady_now() + options.shutdown_delay, [] { return false; });

  const Deadline begun = steady_now();
  const Deadline deadline = begun + options.shutdown_timeout;
  wait_until(begun + options.shutdown_timeout / 2, [&] {
    const bool is_redis_drained = !redis_ || redis_->drain();
    return server_->drain() && is_redis_drained;
  });

  WriteHandOver hand_over(*runtime_);
  wait_until(deadline - options.shutdown_timeout / 4,
             [&] { return hand_over.advance_attachments(); });
  wait_until(deadline, [&] { return hand_over.advance(); });
  hand_over.report();

  wait_until(std::min(deadline, begun + linger_max),
             [&] { return server_->last_http_request() < steady_now() - quiet_period; });
}

}  // namespace rejoin::node
