// The protocol's state machine, which the threads of a node use under the node's lock.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/disk_waits.h"
#include "base/fair_mutex.h"
#include "base/time_now.h"
#include "core/core.h"
#include "engine/callbacks/deadlock_detection.h"
#include "engine/spaces/space_table.h"

namespace rejoin::node {

// What else a node's threads share and has no lock of its own is under this one, too. Only the turn
// in a space (spaces/shared_space.h) is taken before it.
class SharedCore {
 public:
  class Mover;
  // What a move may have produced for the network.
  enum class Outputs : std::uint8_t { none, messages, anything };
  struct Host {
    // Gets what the core gives out after it was moved, with its lock held.
    std::function<void(const Mover& core, Outputs expected)> publish;
    // Follows that when the lock is released: a thread that is woken earlier would wait for it.
    std::function<void()> after_publish;
    // Makes another thread call Mover::collect() and is_polling(). It needs no lock.
    std::function<void()> wake;
  };

  SharedCore(CoreOptions options, Host host);

  // The node's lock, and the locks of the spaces that the core takes meanwhile.
  class Reader {
   public:
    Reader(Reader&&) noexcept = default;
    Reader& operator=(Reader&&) = delete;
    ~Reader();

    const Core* operator->() const { return &shared_->core_; }
    const Core& operator*() const { return shared_->core_; }
    bool is_closing() const { return shared_->is_closing_; }

   protected:
    friend SharedCore;
    Reader(const SharedCore& shared, std::unique_lock<FairSharedMutex> lock);
    SharedCore& shared() const { return *shared_; }

   private:
    SharedCore* shared_;
    std::unique_lock<FairSharedMutex> lock_;
    NoDiskWaits::Suspension may_wait_;

   protected:
    mutable bool has_published_ = false;
  };

  // The same for changing the core.
  class Mover : public Reader {
   public:
    Core* operator->() const { return &shared().core_; }
    Core& operator*() const { return shared().core_; }
    // Has the core record the commits of all leases.
    Outputs collect() const;
    // To be called after every move: collects, and the runtime then takes what the core gives out.
    void publish(Outputs expected) const;
    void publish(bool send_soon) const { publish(send_soon ? Outputs::anything : Outputs::none); }
    // From then on the core gives out what it has, and nothing is committed or received any more.
    void close() const;
    // Notes the use of a space, and wakes it if it is dormant. It need not be open.
    Status wake(const std::string& space) const;
    void forget_lease(const std::string& space) const;  // of one that is removed or dormant

   private:
    friend SharedCore;
    using Reader::Reader;
  };

  Reader read() const;
  Mover move();
  // These first wait until the space is free, so that the node does not. The core has then taken
  // it.
  Reader read(const std::string& space) const;
  Mover move(const std::string& space);
  // With the space awake, unless it is not open.
  Result<Reader> read_awake(const std::string& space);
  Result<SpacePin> pin(const std::string& space);  // wakes it; null if it is not open
  // Wakes a dormant space, and holds no lock while it reads the disk. It returns null after a
  // failure, which Mover::wake() then reports.
  SpacePin wake_ahead(const std::string& space);
  Result<std::vector<std::string>> run_stability_round(const std::string& space,
                                                       std::chrono::microseconds since);
  // One question: gives a copy of the answer, and holds the lock for no longer.
  template <class Question, class... Arguments>
  auto ask(Question question, const Arguments&... arguments) const {
    const Reader core = read();
    return std::invoke(question, *core, arguments...);
  }
  // For code that runs while its thread has the lock.
  const Core& locked() const { return core_; }

  // ---- Without the node's lock ----
  SpaceTable& spaces() const { return spaces_; }
  bool is_closing() const { return is_closing_; }
  // Publishes the commits of leases: on this thread if the node is free, and otherwise on another.
  void collect_now();
  void collect_soon();                           // within `poll_interval`
  void collect_later(const std::string& space);  // on another thread
  bool has_delayed_commits() const { return stream_ == Stream::flowing; }

  // For the thread that Host::wake wakes, before it collects: whether it must do so again within
  // `poll_interval`.
  bool is_polling();
  static constexpr std::chrono::milliseconds poll_interval{1};

  // The application's code runs under a lock only inside a `HeldResource` of this object. This
  // aborts with a message if the calling thread is in such code, where taking a lock could
  // deadlock.
  void require_not_held() const;

 private:
  enum class Stream : std::uint8_t { idle, polled, flowing };

  std::shared_ptr<SpaceLock> add_lease(const std::shared_ptr<Lease>& lease);
  std::unique_lock<FairSharedMutex> lock() const;
  std::unique_lock<FairSharedMutex> wait_for_turn(const SpaceTable::Entry& space) const;

  mutable FairSharedMutex mutex_;
  Core core_;
  const Host host_;
  const bool sends_before_durable_;
  mutable SpaceTable spaces_;
  // Every commit reads these, so they have a cache line to themselves.
  alignas(64) std::atomic<bool> is_closing_ = false;
  std::atomic<Stream> stream_ = Stream::idle;
};

}  // namespace rejoin::node
