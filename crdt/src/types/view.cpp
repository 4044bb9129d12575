#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/types/cell.h"
#include "store/store.h"
#include "types/check.h"
#include "types/expiry/timetable.h"
#include "types/replacement.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

NodeIndex cell_of_shared_name(const Store& store, NodeIndex index, Type type) {
  const Node& node = store.tree.node(index);
  // A map with children wins, so the other types need not be loaded.
  const bool wins = node.type == Type::map && node.live > 1 && !may_have_float_parts(node);
  if (index == NodeTree::root || store.tree.parent_type(node) != Type::map) return index;
  if (wins && type == Type::map) return index;
  const NodeIndex cell = Name(store, index).cell_as(type);
  return cell == no_node && node.type == type && node.live == 0 ? index : cell;
}

NodeIndex viewed_cell(const Store& store, NodeRef ref, Type type) {
  const NodeIndex index = store.tree.resolve(ref);
  if (index == no_node || store.expiries.has_expired(index)) return no_node;
  const Node& node = store.tree.node(index);
  const bool is_plain = type == Type{} || (node.type == type && store.tree.is_whole_name(node));
  return is_plain ? index : cell_of_shared_name(store, index, type);
}

}  // namespace

std::uint32_t View::index() const {
  Store* const store = store_;
  if (store == nullptr) return no_node;
  store->writes.settle();
  return viewed_cell(*store, node_, type_);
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

Result<std::uint32_t> View::writable(WriteIntent intent) const {
  require_transaction();
  store_->writes.settle();
  return writable_sequence(intent);
}

Status View::create_container() {
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  store_->writes.put(*i, Value());
  return {};
}

std::size_t View::sequence_size() const {
  const Store* const store = store_;
  if (store == nullptr) return 0;
  const NodeIndex i = viewed_cell(*store, node_, store->writes.edits_wait_at(node_) ? Type{} : type_);
  return i == no_node ? 0 : store->writes.sequence_size(i);
}

Result<std::uint32_t> View::writable_sequence(WriteIntent intent) const {
  require_transaction();
  Store& store = *store_;
  if (store.writes.edits_wait_at(node_)) return node_.index;
  const NodeIndex i = store.tree.resolve(node_);
  REJOIN_REQUIRE(i != no_node, stale_reference);
  REJOIN_TRY(make_way(store, i));
  REJOIN_TRY(store.writes.check_writable(i));
  if ((store.tree.had_shared_names() || store.has_evicted()) && is_by_name()) {
    REJOIN_TRY(claim_names(store, i, intent));
  }
  return i;
}

Status ViewAccess::begin_writing(const View& view, WriteIntent intent) {
  REJOIN_TRY_ASSIGN(const NodeIndex index, (view.*&ViewAccess::writable)(intent));
  store(view)->writes.honour_claim(index);
  return {};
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
