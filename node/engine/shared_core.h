// The protocol's state machine, which all threads of a node use under one lock.
#pragma once

#include <chrono>
#include <functional>
#include <mutex>
#include <shared_mutex>

#include "base/time_now.h"
#include "engine/callbacks/deadlock_detection.h"
#include "engine/fair_mutex.h"
#include "rejoin/node/core.h"

namespace rejoin::node {

// What else a node's threads share and has no lock of its own is under this one, too. It is taken
// before any other.
class SharedCore {
 public:
  class Mover;
  // Gets what the core gives out after it was moved, with its lock held. `send_soon`: messages may
  // be among that.
  using Publish = std::function<void(const Mover& core, bool send_soon)>;

  SharedCore(CoreOptions options, Publish publish);

  // Whoever has one may look, as others may at the same time.
  class Reader {
   public:
    const Core* operator->() const { return &shared_.core_; }
    const Core& operator*() const { return shared_.core_; }
    bool is_closing() const { return shared_.is_closing_; }
    void let_go() { lock_.unlock(); }

   private:
    friend SharedCore;
    explicit Reader(const SharedCore& shared);

    std::shared_lock<FairSharedMutex> lock_;
    const SharedCore& shared_;
  };

  // Whoever has one is alone with the core.
  class Mover {
   public:
    Core* operator->() const { return &shared_.core_; }
    Core& operator*() const { return shared_.core_; }
    // To be called after every move: the runtime then takes what the core gives out.
    void publish(bool send_soon) const { shared_.publish_(*this, send_soon); }
    // From then on the core gives out what it has, and nothing is committed or received any more.
    void close() const { shared_.is_closing_ = true; }
    bool is_closing() const { return shared_.is_closing_; }
    // Notes the use of a space, and wakes it if it is dormant. It need not be open.
    Status wake(const std::string& space) const;

   private:
    friend SharedCore;
    explicit Mover(SharedCore& shared);

    std::unique_lock<FairSharedMutex> lock_;
    SharedCore& shared_;
  };

  Reader read() const;
  Mover move();
  // With the space awake, unless it is not open.
  Result<Reader> read_awake(const std::string& space);
  Result<SpacePin> pin(const std::string& space);  // wakes it; null if it is not open
  // One question: gives a copy of the answer, and holds the lock for no longer.
  template <class Question, class... Arguments>
  auto ask(Question question, const Arguments&... arguments) const {
    const Reader core = read();
    return std::invoke(question, *core, arguments...);
  }
  // For code that runs while its thread has the lock.
  const Core& locked() const { return core_; }

  // The application's code runs under the lock only inside a `HeldResource` of this object. This
  // aborts with a message if the calling thread is in such code, where taking the lock would
  // deadlock.
  void require_not_held() const;

 private:
  mutable FairSharedMutex mutex_;
  Core core_;
  const Publish publish_;
  bool is_closing_ = false;
};

}  // namespace rejoin::node
