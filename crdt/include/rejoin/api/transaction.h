// Writing to a space.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "rejoin/crdt/types/map.h"

namespace rejoin {

class Document;
class Event;
using EventPtr = std::shared_ptr<const Event>;

// Writes to one space that are committed atomically. A transaction reads its own writes. A write
// that fails changes nothing, and leaves the transaction usable.
//
// Space::transact() lends a transaction to its callback, and commits it if the callback succeeds.
// References obtained from it (MapRef, CounterRef, ...) are valid until the transaction ends; using
// one later aborts with a message. Not thread-safe.
class Transaction {
 public:
  // Aborts for a transaction that was lent to a callback.
  Transaction(Transaction&& other) noexcept;
  Transaction& operator=(Transaction&&) = delete;
  // Undoes all writes unless they were committed.
  ~Transaction();

  // Returns the root map of the space.
  MapRef root();
  // These return a handle's cell without the walk from the root; O(1) while the cell exists. They
  // abort if the handle's path has another type.
  CounterRef counter(CounterHandle& handle);
  RegisterRef reg(CellHandle& handle);

  // Returns the number of writes so far.
  std::size_t size() const;
  // Returns a mark for rollback_to(), which undoes all later writes and savepoints.
  std::size_t savepoint();
  void rollback_to(std::size_t savepoint);

  // These end a transaction from Document::begin(). commit() returns its event, or null if nothing
  // was written. If a callback of Space::transact() calls either, nothing is written and
  // transact() fails.
  EventPtr commit();
  void abort();

 private:
  friend class Document;
  friend class Reverting;
  friend Status lend_transaction(Transaction& transaction,
                                 const std::function<Status(Transaction&)>& write);
  enum class Loan : std::uint8_t { none, running, ended_by_callback };

  explicit Transaction(Store& store) : store_(&store) {}
  Store& open_store() const;
  NodeRef place(CellHandle& handle);

  Store* store_;  // null once it has ended
  Loan loan_ = Loan::none;
};

}  // namespace rejoin
