// A process-wide wait-for graph, for the waits that the application's callbacks can cause.
//
// A resource is any address: a node's lock, or a callback thread whose return others may await.
#pragma once

namespace rejoin::node {

// Declares that this thread runs the application's code while it holds `resource`.
class HeldResource {
 public:
  explicit HeldResource(const void* resource);
  ~HeldResource();
  HeldResource(const HeldResource&) = delete;
  HeldResource& operator=(const HeldResource&) = delete;

  // Both are about the calling thread.
  static bool is_held(const void* resource);
  static bool is_any_held();

 private:
  friend class BlockedWait;
  const void* resource_;
  const HeldResource* outer_;
};

// Declares that this thread is about to block until `resource` is released.
class BlockedWait {
 public:
  explicit BlockedWait(const void* resource);
  ~BlockedWait();
  BlockedWait(const BlockedWait&) = delete;
  BlockedWait& operator=(const BlockedWait&) = delete;

  // Whether the resource's holder waits for this thread, directly or through others. Only the last
  // thread of a cycle sees that, and it must then not block.
  bool is_deadlock() const { return is_deadlock_; }

 private:
  const void* resource_;
  bool is_deadlock_ = false;
};

void require_no_deadlock(const BlockedWait& for_a_node);  // aborts with a message

// Takes a lock of `node`, or aborts if the application's callbacks have formed a deadlock.
template <class Lock>
void lock_or_abort(Lock& lock, const void* node) {
  if (!HeldResource::is_any_held()) return lock.lock();
  if (lock.try_lock()) return;
  const BlockedWait blocking(node);
  require_no_deadlock(blocking);
  lock.lock();
}

}  // namespace rejoin::node
