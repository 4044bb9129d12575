// Detects views that are used after the callback in which they were made.
#include <atomic>
#include <mutex>
#include <set>

#include "host/hosting.h"
#include "rejoin/crdt/assert.h"
#include "types/view_access.h"

namespace rejoin {

thread_local constinit std::uint64_t current_view_scope = 0;

namespace {

// Nested scopes share the number of the outermost one.
thread_local constinit const Store* scoped_store = nullptr;
thread_local constinit bool has_thread_exited = false;

// Publishes one thread's open scope, because a callback may hand its views to other threads.
class ThreadScopes {
 public:
  ThreadScopes() {
    const std::lock_guard guard(registry().mutex);
    constexpr int counter_bits = 40;
    last_ = ++registry().threads_seen << counter_bits;
    registry().threads.insert(this);
  }
  ~ThreadScopes() {
    has_thread_exited = true;
    const std::lock_guard guard(registry().mutex);
    registry().threads.erase(this);
  }
  ThreadScopes(const ThreadScopes&) = delete;
  ThreadScopes& operator=(const ThreadScopes&) = delete;

  std::uint64_t open() {
    open_.store(++last_, std::memory_order_relaxed);
    return last_;
  }
  void close() { open_.store(0, std::memory_order_relaxed); }

  static bool is_open_anywhere(std::uint64_t scope) {
    const std::lock_guard guard(registry().mutex);
    for (const ThreadScopes* thread : registry().threads) {
      if (thread->open_.load(std::memory_order_relaxed) == scope) return true;
    }
    return false;
  }

 private:
  struct Registry {
    std::mutex mutex;
    std::set<const ThreadScopes*> threads;
    std::uint64_t threads_seen = 0;
  };
  // Never destroyed, because threads may outlive the program's static objects.
  static Registry& registry() {
    static auto* const only = new Registry;
    return *only;
  }

  std::uint64_t last_ = 0;
  std::atomic<std::uint64_t> open_ = 0;
};

ThreadScopes& scopes_of_this_thread() {
  thread_local ThreadScopes scopes;
  return scopes;
}

}  // namespace

// Destructors that run while a thread or the process exits get views without the check.
ViewScope::ViewScope(const MapView& root) : outer_store_(scoped_store) {
  scoped_store = ViewAccess::store(root);
  if (outer_store_ == nullptr && !has_thread_exited) {
    current_view_scope = scopes_of_this_thread().open();
  }
}

ViewScope::~ViewScope() {
  scoped_store = outer_store_;
  if (outer_store_ != nullptr || has_thread_exited) return;
  current_view_scope = 0;
  scopes_of_this_thread().close();
}

StorePointer StorePointer::in_current_scope(Store* store) {
  StorePointer pointer(store);
  if (store == scoped_store) pointer.scope_ = current_view_scope;
  return pointer;
}

void StorePointer::require_open_scope(std::uint64_t scope) {
  REJOIN_REQUIRE(ThreadScopes::is_open_anywhere(scope),
                 "a view or reference was used after its read() or transact() callback returned; "
                 "copy the values that you need inside the callback");
}

}  // namespace rejoin
