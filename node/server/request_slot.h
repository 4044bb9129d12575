// The limit on concurrent requests that may wait for long.
#pragma once

#include <atomic>
#include <cstdint>
#include <stop_token>

#include "doors/listener.h"

namespace rejoin::node {

// Counts a request in `in_use` until it ends or its client hangs up. After a hangup the request may
// still be running, but its connection counts as idle, so the listener can close it to make room.
class RequestSlot {
 public:
  RequestSlot(std::atomic<std::int64_t>& in_use, Visit& visit, const std::stop_token& hangup)
      : in_use_(in_use), number_(++in_use), on_hangup_(hangup, OnHangup{this, &visit}) {}
  ~RequestSlot() { release(); }
  RequestSlot(const RequestSlot&) = delete;
  RequestSlot& operator=(const RequestSlot&) = delete;

  // Whether at most `limit` slots were in use when this one was taken, itself included.
  bool is_within(std::int64_t limit) const { return number_ <= limit; }

 private:
  struct OnHangup {
    RequestSlot* slot;
    Visit* visit;
    void operator()() const {
      slot->release();
      visit->end_work();
    }
  };

  void release() {
    if (is_held_.exchange(false)) --in_use_;
  }

  std::atomic<std::int64_t>& in_use_;
  const std::int64_t number_;
  std::atomic<bool> is_held_{true};
  std::stop_callback<OnHangup> on_hangup_;  // last: it may run until it is destroyed
};

}  // namespace rejoin::node
