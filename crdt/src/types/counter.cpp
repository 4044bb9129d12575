#include "rejoin/crdt/types/counter.h"

#include "cells/counter_sum.h"
#include "names/name.h"
#include "rejoin/crdt/types/register.h"
#include "store/store.h"

namespace rejoin {

std::int64_t CounterView::value() const {
  const NodeIndex i = index();
  if (i == no_node) return 0;
  if (is_by_name() && (store_->tree.node(i).type != type_ || is_contested(store_->tree, i))) {
    return Name(*store_, i).number().value_or(Number()).exact.parts().units;
  }
  const std::int64_t sum = sum_of(std::get<CounterEntries>(store_->tree.node(i).cell));
  if (store_->tree.node(i).first_child == no_node) return sum;
  const NodeIndex base = store_->tree.find_child(i, Type::reg, Value(set_to));
  const auto value = RegisterView(store_, store_->tree.ref(base)).get();
  const std::int64_t assigned = value && value->is_integer() ? value->as_integer() : 0;
  return saturate(static_cast<WideSum>(assigned) + sum);
}

Status CounterRef::add(std::int64_t amount) {
  Result<std::uint32_t> i = writable(WriteIntent::add);
  if (!i.ok()) return i.error();
  if (amount == 0 && exists()) return {};
  if (store_->writes.counter_would_overflow(*i, amount)) {
    return make_error(
        ErrorCode::out_of_range,
        "adding " + std::to_string(amount) + " would take this replica's total beyond 64 bits",
        store_->tree.path_of(*i).to_string());
  }
  store_->writes.counter_add(*i, amount);
  return {};
}

Status CounterRef::set(std::int64_t value) {
  Result<std::uint32_t> i = writable(WriteIntent::assign);
  if (!i.ok()) return i.error();
  const NodeIndex base = store_->tree.find_or_create_child(*i, Type::reg, Value(set_to));
  if (Status status = store_->writes.check_writable(base); !status.ok()) return status;
  store_->writes.counter_reset(*i);
  store_->writes.put(base, Value(value));
  return {};
}

Status CounterRef::reset() {
  require_transaction();
  if (!exists()) return {};
  Result<std::uint32_t> i = writable(WriteIntent::assign);
  if (!i.ok()) return i.error();
  store_->writes.honour_claim(*i);
  if (store_->tree.node(*i).live == 0) return {};
  store_->writes.counter_reset(*i);
  const NodeIndex base = store_->tree.find_child(*i, Type::reg, Value(set_to));
  if (base != no_node && store_->tree.is_live(store_->tree.node(base)))
    store_->writes.remove_entries(base);
  return {};
}

}  // namespace rejoin
