#include "expiry/timetable.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/types/cell.h"
#include "store/store.h"
#include "types/check.h"
#include "types/view_access.h"

namespace rejoin {

std::uint32_t View::index() const {
  if (store_ == nullptr) return no_node;
  store_->writes.settle();
  const NodeIndex i = store_->tree.resolve(node_);
  return store_->expiries.has_expired(i) ? no_node : i;
}

bool View::exists() const {
  const NodeIndex i = index();
  return i != no_node && store_->expiries.shows(i);
}

Path View::path() const {
  const NodeIndex i = store_ == nullptr ? no_node : store_->tree.resolve(node_);
  REJOIN_REQUIRE(i != no_node, "path() was called on a view of nothing; check exists() first");
  return store_->tree.path_of(i);
}

ReplicaId View::self() const { return store_ == nullptr ? ReplicaId() : store_->writers.self(); }
bool View::owns(const ReplicaId& id) const { return store_ != nullptr && store_->writers.owns(id); }

void View::require_transaction() const {
  const Store* const store = store_;
  REJOIN_REQUIRE(store != nullptr, "a default-constructed reference was written to");
  REJOIN_REQUIRE(store->writes.is_open(), stale_reference);
}

Result<std::uint32_t> View::writable() const {
  require_transaction();
  store_->writes.settle();
  return writable_sequence();
}

Status View::create_container() {
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  store_->writes.put(*i, Value());
  return {};
}

std::size_t View::sequence_size() const {
  const NodeIndex i = store_ == nullptr ? no_node : store_->tree.resolve(node_);
  return i == no_node || store_->expiries.has_expired(i) ? 0 : store_->writes.sequence_size(i);
}

Result<std::uint32_t> View::writable_sequence() const {
  require_transaction();
  if (store_->writes.edits_wait_at(node_)) return node_.index;
  const NodeIndex i = store_->tree.resolve(node_);
  REJOIN_REQUIRE(i != no_node, stale_reference);
  if (Status made = make_way(*store_, i); !made.ok()) return std::move(made).error();
  Status status = store_->writes.check_writable(i);
  if (!status.ok()) return std::move(status).error();
  return i;
}

Status check_value(const Value& value, std::size_t bytes_max, const Store& store, NodeIndex at) {
  if (value.contents().size() > bytes_max) {
    return make_error(ErrorCode::limit_exceeded,
                      "a value at this path may have at most " + std::to_string(bytes_max) +
                          " bytes, got " + std::to_string(value.contents().size()),
                      store.tree.path_of(at).to_string());
  }
  if (value.is_string() && !is_valid_utf8(value.as_string())) {
    return make_error(ErrorCode::invalid_argument,
                      "a string is not valid UTF-8; use Value::bytes for binary data",
                      store.tree.path_of(at).to_string());
  }
  return {};
}

Error index_beyond(std::size_t index, const std::string& whole, const Store& store, NodeIndex at) {
  return make_error(ErrorCode::out_of_range,
                    "index " + std::to_string(index) + " is out of range for " + whole,
                    at == no_node ? std::string() : store.tree.path_of(at).to_string());
}

}  // namespace rejoin
