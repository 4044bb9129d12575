// Runs deliveries in order, each once this node has the writes that it depends on.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "redis/execution/mailbox.h"
#include "rejoin/node/space.h"

namespace rejoin::node::redis {

// A delivery stops waiting after `wait_max`, or when the queue exceeds `bytes_max`. Only the event
// loop may use it, and it must outlive the loop.
class CausalQueue {
 public:
  using FindSpace = std::function<const Space*(const std::string& name)>;  // null: do not wait
  static constexpr std::chrono::seconds wait_max{10};

  CausalQueue(Mailbox& mailbox, FindSpace find_space, std::size_t bytes_max)
      : mailbox_(mailbox), find_space_(std::move(find_space)), bytes_max_(bytes_max) {}

  void add(std::vector<CausalToken> after, std::size_t bytes, std::function<void()> deliver);

 private:
  struct Entry {
    std::vector<CausalToken> after;
    std::size_t bytes;
    std::chrono::steady_clock::time_point deadline;
    std::function<void()> deliver;
  };

  bool start_waiting(const Entry& entry);  // false if it is ready
  void advance();

  Mailbox& mailbox_;
  const FindSpace find_space_;
  const std::size_t bytes_max_;
  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
  std::optional<Subscription> wait_;  // of the first entry
};

}  // namespace rejoin::node::redis
