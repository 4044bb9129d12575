// What views and references of all types share.
#pragma once

#include <cstdint>

#include "rejoin/crdt/id.h"
#include "rejoin/crdt/path.h"

namespace rejoin {

class Store;

// The ViewScope (crdt/host/hosting.h) that is open on this thread, or 0.
extern thread_local constinit std::uint64_t current_view_scope;

// A view's pointer to its document's state. If the view was made in a ViewScope, using the pointer
// after the scope has ended aborts.
class StorePointer {
 public:
  StorePointer(Store* store = nullptr) : store_(store) {}
  static StorePointer in_current_scope(Store* store);

  operator Store*() const {
    if (scope_ != 0 && scope_ != current_view_scope) require_open_scope(scope_);
    return store_;
  }
  Store* operator->() const { return *this; }

 private:
  static void require_open_scope(std::uint64_t scope);

  Store* store_;
  std::uint64_t scope_ = 0;
};

// A place in a document's tree: an index into its node pool, with the node's generation so that a
// reused slot is noticed. `none` where nothing exists.
struct NodeRef {
  static constexpr std::uint32_t none = 0xFFFFFFFF;
  std::uint32_t index = none;
  std::uint32_t generation = 0;
  friend auto operator<=>(const NodeRef&, const NodeRef&) = default;
};

// A path whose place in the tree is remembered between transactions. Belongs to one document.
class CellHandle {
 public:
  explicit CellHandle(Path path) : path_(std::move(path)) {}
  const Path& path() const { return path_; }

 private:
  friend class Transaction;
  Path path_;
  NodeRef node_;
  Type viewed_type_ = {};
};

// A handle whose path must end in a counter.
class CounterHandle : public CellHandle {
 public:
  using CellHandle::CellHandle;
};

// What a write does with a value of another type under its name.
enum class WriteIntent : std::uint8_t {
  edit,    // it fails with `wrong_type`, unless that value is a placeholder such as null
  add,     // the same, but it adds to any number
  assign,  // it replaces the value
};

// Base of read-only views. Valid until the document changes. If the name is vacant or holds another
// type, a view reads its type's empty value.
class View {
 public:
  View() = default;
  // Without a type, it views that very cell, whatever else its name holds.
  View(StorePointer store, NodeRef node, Type type = {}) : store_(store), node_(node), type_(type) {}
  // True when the cell holds something: a register that was written, a set that has a member, a map
  // with anything below it.
  bool exists() const;
  Path path() const;  // of an existing cell
  // Under which id this document writes; nobody's where there is no document.
  ReplicaId self() const;
  // Document::owns().
  bool owns(const ReplicaId& id) const;

 protected:
  // The cell's index in the store, NodeRef::none when nothing is there.
  std::uint32_t index() const;
  // The same for a reference of an open transaction, if a write there keeps the limits.
  Result<std::uint32_t> writable(WriteIntent intent = WriteIntent::edit) const;
  // The same for writes that may wait (Store::settle).
  Result<std::uint32_t> writable_sequence(WriteIntent intent = WriteIntent::edit) const;
  // Makes the container exist although nothing is in it.
  Status create_container();
  // The number of elements, with those of writes that wait.
  std::size_t sequence_size() const;
  // Aborts unless this is a reference of an open transaction.
  void require_transaction() const;
  bool is_by_name() const { return type_ != Type{}; }
  // For a view of something below this one.
  Type inherit(Type type) const { return is_by_name() ? type : Type{}; }

  StorePointer store_;
  NodeRef node_;
  Type type_ = {};
};

}  // namespace rejoin
