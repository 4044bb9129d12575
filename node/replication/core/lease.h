// Lets the application's threads read and write one space without the core, and so in parallel with
// it and with other spaces (docs/internals/threads.md).
//
// The core takes the space's lock when an input first needs the document, records the commits that
// it finds in the lease, and holds the lock until Core::release_spaces().
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/core.h"

namespace rejoin::node {

// The core's side of the lock of a lent space. The host implements it.
class SpaceLock {
 public:
  virtual ~SpaceLock() = default;
  // If it fails and `is_awaited` is set, the host must call Core::collect() when the space is free.
  virtual bool try_lock(bool is_awaited) = 0;
  virtual void lock() = 0;
  virtual void unlock() = 0;
  // For readers that share the lock. Null if they never do so while cells are evicted.
  virtual ReadGate* gate() { return nullptr; }
};

class DeferredCheckpoint;

// Each function needs the space's lock. The const ones can share it.
class Lease {
 public:
  const std::string& space() const { return space_; }
  bool is_durable() const { return is_durable_; }
  // Call it first after taking the lock. It completes a checkpoint of Core::take_draft().
  void prepare() const;

  // Null once the space has been removed, or has become dormant.
  const Document* document() const { return document_; }
  void note_use() const;  // as Core::note_use()

  // If these are false, Core::lend() renews the lease, or returns the reason for refusing writes.
  bool permits_reads() const;
  bool permits_writes(Now now) const;
  bool is_owner() const { return is_owner_; }  // Core::owns(), if writes are permitted

  // Call it before a read loads cells, which it does with exclusive access (ReadGate).
  void begin_read() { cache_->loaded_bytes = 0; }
  // Lets entries expire. Returns false if the lease must be renewed first.
  bool set_time(Now now);
  void read_ahead(const std::function<void(const Document&)>& read);  // Load::read_ahead
  // As Core::transact(). The commit reaches the disk and the peers after Core::collect().
  Result<Committed> transact(const std::string& author, const std::string& note,
                             const std::function<Status(Transaction&)>& write, Now now);

  // Counts what this lease loads. Null without a store.
  const CellCache* cache() const { return is_paging_ ? cache_.get() : nullptr; }
  bool has_changes() const { return !commits_.empty() || has_expired_; }

 private:
  friend class Catalog;
  friend class Leases;
  struct Terms;  // the state of the node that commits depend on
  struct Commit {
    EventPtr event;
    Dot retired;  // commits::Written
  };

  bool knows_clock(Now now) const;

  std::string space_;
  bool is_durable_ = false;
  Document* document_ = nullptr;
  std::atomic<bool>* is_used_ = nullptr;
  std::shared_ptr<const Terms> terms_;
  bool is_writable_ = false;
  bool is_owner_ = false;
  HybridClock clock_;

  bool is_paging_ = false;
  const std::shared_ptr<CellCache> cache_ = std::make_shared<CellCache>();
  std::size_t cached_before_ = 0;
  std::size_t partial_before_ = 0;

  std::shared_ptr<DeferredCheckpoint> checkpoint_;
  std::vector<Commit> commits_;
  std::size_t commit_bytes_ = 0;
  bool has_expired_ = false;  // a commit has found that an entry's TTL has ended
};

}  // namespace rejoin::node
