// Accounts are plain counters, one a holder, and no matrix of transfers in one cell (Balegas et
// al.): a transfer is two effects and needs no rule of its own when states are joined.
#include "rejoin/crdt/types/bounded_counter.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "cells/counter_sum.h"
#include "host/hosting.h"
#include "rejoin/crdt/types/map.h"
#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

Value key_of(const ReplicaId& id) {
  return Value::bytes({reinterpret_cast<const char*>(id.bytes.data()), id.bytes.size()});
}

ReplicaId id_of(std::string_view bytes) {
  ReplicaId id;
  std::copy_n(bytes.begin(), id.bytes.size(), id.bytes.begin());
  return id;
}

// Below none after a removal of rights that were used meanwhile.
std::int64_t rights_in(const Node& node) {
  return std::max<std::int64_t>(sum_of(std::get<CounterEntries>(node.cell)), 0);
}

// An account is negative after a removal of rights that were used concurrently, or because they
// were used twice. The amounts do not show which. A replica that takes over another's account
// therefore records, in a register, the last write that it has seen the holder make to the account.
Value takeover_key_of(ReplicaId holder) {
  for (auto& byte : holder.bytes) byte ^= 0xFFU;
  return key_of(holder);
}

Sequence last_write_of_holder(const Store& store, const Node& account) {
  const ReplicaId holder = id_of(account.key.as_bytes());
  for (const CounterEntry& entry : std::get<CounterEntries>(account.cell)) {
    if (entry.live() && store.writers.id(entry.replica) == holder) return entry.sequence;
  }
  return 0;
}

// Whether a takeover was concurrent with another one, or with a write of the holder.
bool was_used_twice(Store& store, NodeIndex counter, NodeIndex account) {
  const ReplicaId holder = id_of(store.tree.node(account).key.as_bytes());
  const NodeIndex record = store.tree.find_child(counter, Type::reg, takeover_key_of(holder));
  if (record == no_node) return false;
  const Entries& takeovers = std::get<Entries>(store.tree.node(record).cell);
  if (takeovers.size() != 1) return takeovers.size() > 1;
  const Value& seen = takeovers.front().value;
  return seen.is_integer() &&
         std::cmp_less(seen.as_integer(), last_write_of_holder(store, store.tree.node(account)));
}

struct CounterTotals {
  WideSum rights = 0;
  WideSum debt = 0;  // rights that were used twice
};

CounterTotals counter_totals(Store& store, NodeIndex counter) {
  CounterTotals totals;
  if (counter == no_node) return totals;
  std::vector<std::pair<NodeIndex, std::int64_t>> overdrawn;
  store.tree.for_each_child(counter, [&](NodeIndex child) {
    const Node& node = store.tree.node(child);
    if (node.type != Type::counter) return;
    const std::int64_t balance = sum_of(std::get<CounterEntries>(node.cell));
    if (balance < 0) {
      overdrawn.emplace_back(child, balance);
    } else {
      totals.rights += balance;
    }
  });
  for (const auto& [account, balance] : overdrawn) {
    if (was_used_twice(store, counter, account)) totals.debt -= balance;
  }
  return totals;
}

// What a request's register holds: the id of the asked, the amount.
constexpr std::size_t request_bytes = sizeof(ReplicaId) + sizeof(std::int64_t);

Value encoded_request(const ReplicaId& asked, std::int64_t amount) {
  std::string bytes(key_of(asked).as_bytes());
  for (int shift = 56; shift >= 0; shift -= 8) {
    bytes += static_cast<char>(static_cast<std::uint64_t>(amount) >> shift & 0xFF);
  }
  return Value::bytes(bytes);
}

std::optional<RightsRequest> request_in(const Node& node) {
  const Entries& entries = std::get<Entries>(node.cell);
  if (entries.size() != 1) return std::nullopt;  // its asker alone writes it, so others are forged
  const Entry& entry = entries.front();
  if (!entry.value.is_bytes() || entry.value.as_bytes().size() != request_bytes) {
    return std::nullopt;
  }
  const std::string_view bytes = entry.value.as_bytes();
  std::uint64_t amount = 0;
  for (const char c : bytes.substr(sizeof(ReplicaId))) {
    amount = amount << 8 | static_cast<std::uint8_t>(c);
  }
  RightsRequest request{id_of(node.key.as_bytes()), id_of(bytes), static_cast<std::int64_t>(amount),
                        entry.time};
  if (request.amount <= 0 || request.asker == request.asked) return std::nullopt;
  return request;
}

Error error_at(const Store& store, NodeIndex at, ErrorCode code, std::string message) {
  return make_error(code, std::move(message), store.tree.path_of(at).to_string());
}

}  // namespace

std::uint32_t BoundedCounterView::child(Type type, const ReplicaId& replica) const {
  const NodeIndex i = index();
  return i == no_node ? no_node : store_->tree.find_child(i, type, key_of(replica));
}

std::int64_t BoundedCounterView::bound() const {
  const NodeIndex i = index();
  if (i == no_node) return 0;
  const Entries& entries = std::get<Entries>(store_->tree.node(i).cell);
  if (entries.empty()) return 0;
  std::int64_t greatest = std::numeric_limits<std::int64_t>::min();
  for (const Entry& e : entries) greatest = std::max(greatest, e.value.as_integer());
  return greatest;
}

std::int64_t BoundedCounterView::value() const {
  const NodeIndex i = index();
  if (i == no_node) return 0;
  const CounterTotals totals = counter_totals(*store_, i);
  return saturate(bound() + totals.rights - totals.debt);
}

std::int64_t BoundedCounterView::debt() const {
  const NodeIndex i = index();
  return i == no_node ? 0 : saturate(counter_totals(*store_, i).debt);
}

std::int64_t BoundedCounterView::rights(const ReplicaId& replica) const {
  const NodeIndex c = child(Type::counter, replica);
  return c == no_node ? 0 : rights_in(store_->tree.node(c));
}

std::int64_t BoundedCounterView::rights_here() const {
  if (store_ == nullptr) return 0;
  const NodeIndex own = child(Type::counter, store_->writers.self());
  // What is inherited makes up a shortfall first, as all does that the account receives.
  WideSum sum = own == no_node ? 0 : sum_of(std::get<CounterEntries>(store_->tree.node(own).cell));
  for (const RightsHolder& former : inherited()) sum += former.rights;
  const CounterTotals totals = counter_totals(*store_, index());
  return std::max<std::int64_t>(saturate(std::min(sum, totals.rights - totals.debt)), 0);
}

std::vector<RightsHolder> BoundedCounterView::inherited() const {
  if (store_ == nullptr || !store_->writers.has_inherited()) return {};
  std::vector<RightsHolder> former = holders();
  std::erase_if(former, [&](const RightsHolder& h) {
    return h.replica == store_->writers.self() || !store_->writers.owns(h.replica);
  });
  return former;
}

std::vector<RightsHolder> BoundedCounterView::holders() const {
  std::vector<RightsHolder> all;
  const NodeIndex i = index();
  if (i == no_node) return all;
  store_->tree.for_each_child(i, [&](NodeIndex c) {
    const Node& n = store_->tree.node(c);
    if (n.type != Type::counter) return;
    if (const std::int64_t held = rights_in(n); held > 0) {
      all.push_back({id_of(n.key.as_bytes()), held});
    }
  });
  std::sort(all.begin(), all.end(), [](const RightsHolder& a, const RightsHolder& b) {
    return a.rights != b.rights ? a.rights > b.rights : a.replica < b.replica;
  });
  return all;
}

std::vector<RightsRequest> BoundedCounterView::all_requests() const {
  std::vector<RightsRequest> all;
  const NodeIndex i = index();
  if (i == no_node) return all;
  store_->tree.for_each_child(i, [&](NodeIndex c) {
    if (store_->tree.node(c).type != Type::reg) return;
    if (auto request = request_in(store_->tree.node(c))) all.push_back(*request);
  });
  std::sort(all.begin(), all.end(), [](const RightsRequest& a, const RightsRequest& b) {
    return a.time != b.time ? a.time < b.time : a.asker < b.asker;
  });
  return all;
}

std::vector<RightsRequest> BoundedCounterView::requests() const {
  std::vector<RightsRequest> all = all_requests();
  // One of its own may ask a former id, from when that was not inherited yet.
  std::erase_if(all, [&](const RightsRequest& r) {
    return !store_->writers.owns(r.asked) || store_->writers.owns(r.asker);
  });
  return all;
}

std::optional<RightsRequest> BoundedCounterView::own_request() const {
  if (store_ == nullptr) return std::nullopt;
  const NodeIndex c = child(Type::reg, store_->writers.self());
  return c == no_node ? std::nullopt : request_in(store_->tree.node(c));
}

Status BoundedCounterRef::check_amount(std::int64_t amount, std::uint32_t at) const {
  if (amount >= 0) return {};
  return error_at(*store_, at, ErrorCode::invalid_argument,
                  "the amount must not be negative, got " + std::to_string(amount));
}

Status BoundedCounterRef::check_asked_for(std::int64_t amount, std::uint32_t at) const {
  if (amount > 0) return {};
  return error_at(*store_, at, ErrorCode::invalid_argument,
                  "the number of rights requested must be positive, got " + std::to_string(amount));
}

Error BoundedCounterView::refusal(std::int64_t amount) const {
  const std::int64_t here = rights_here();
  std::string message = "this replica holds only " + std::to_string(here) +
                        (here == 1 ? " right" : " rights") + " above the bound " +
                        std::to_string(bound()) + " but needs " + std::to_string(amount);
  const std::vector<RightsHolder> all = holders();
  constexpr std::size_t named_max = 3;
  std::size_t named = 0;
  for (const RightsHolder& holder : all) {
    if (store_->writers.owns(holder.replica)) continue;
    message += (named == 0 ? "; " : ", ") + holder.replica.short_name() + " holds " +
               std::to_string(holder.rights);
    if (++named == named_max) break;
  }
  if (named == 0) message += "; no other replica is known to hold any";
  if (const std::int64_t owed = debt(); owed > 0)
    message += "; the counter was overspent by " + std::to_string(owed);
  std::int64_t missing = amount - here;
  for (const RightsHolder& holder : all) {
    const bool is_awaited = holder.replica.is_kin_of(self()) && !owns(holder.replica);
    if (is_awaited && missing > 0) missing -= holder.rights;
  }
  Error error = make_error(ErrorCode::out_of_range, std::move(message), path().to_string());
  if (missing > 0) return error;
  error.message +=
      "; the rights that this node held before it restarted return once its peers have confirmed "
      "them";
  error.retryable = true;
  return error;
}

// Before `amount` of this replica's rights is used up: takes over those of its former ids if its
// own account has less.
Status BoundedCounterRef::gather(std::int64_t amount, std::uint32_t at) {
  const bool holds_enough = rights(store_->writers.self()) >= amount;
  if (holds_enough && debt() == 0) return {};
  if (rights_here() < amount) return refusal(amount);
  if (holds_enough) return {};
  for (const RightsHolder& former : inherited()) REJOIN_TRY(take_over(former, at));
  return {};
}

Status BoundedCounterRef::take_over(const RightsHolder& holder, std::uint32_t at) {
  const NodeIndex own =
      store_->tree.find_or_create_child(at, Type::counter, key_of(store_->writers.self()));
  const NodeIndex account = child(Type::counter, holder.replica);
  if (store_->writes.counter_would_overflow(account, -holder.rights) ||
      store_->writes.counter_would_overflow(own, holder.rights)) {
    return error_at(*store_, at, ErrorCode::out_of_range,
                    "this replica's share of an account would exceed 64 bits");
  }
  const Sequence seen = last_write_of_holder(*store_, store_->tree.node(account));
  store_->writes.put(
      store_->tree.find_or_create_child(at, Type::reg, takeover_key_of(holder.replica)),
      Value(static_cast<std::int64_t>(seen)));
  store_->writes.counter_add(account, -holder.rights);
  store_->writes.counter_add(own, holder.rights);
  return {};
}

Result<std::int64_t> BoundedCounterRef::reclaim(const ReplicaId& holder) {
  REJOIN_TRY_ASSIGN(const std::uint32_t at, writable());
  if (store_->writers.owns(holder)) {
    return error_at(*store_, at, ErrorCode::invalid_argument,
                    "these rights already belong to this replica");
  }
  const std::int64_t held = rights(holder);
  if (held > 0) REJOIN_TRY(take_over({holder, held}, at));
  return held;
}

Status BoundedCounterRef::create(std::int64_t bound) {
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  if (exists() && this->bound() != bound) {
    return error_at(*store_, *i, ErrorCode::invalid_argument,
                    "the counter already has the bound " + std::to_string(this->bound()) +
                        "; remove it before creating it with the bound " + std::to_string(bound));
  }
  if (std::get<Entries>(store_->tree.node(*i).cell).empty()) store_->writes.put(*i, Value(bound));
  return {};
}

Status BoundedCounterRef::increment(std::int64_t amount) {
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  if (Status valid = check_amount(amount, *i); !valid.ok() || amount == 0) return valid;
  const NodeIndex own =
      store_->tree.find_or_create_child(*i, Type::counter, key_of(store_->writers.self()));
  if (Status fits = store_->writes.check_writable(own); !fits.ok()) return fits;
  std::int64_t sum = 0;
  if (__builtin_add_overflow(value(), amount, &sum) ||
      store_->writes.counter_would_overflow(own, amount)) {
    return error_at(*store_, *i, ErrorCode::out_of_range,
                    "adding " + std::to_string(amount) + " to " + std::to_string(value()) +
                        " would take the counter beyond 64 bits");
  }
  store_->writes.counter_add(own, amount);
  return {};
}

Status BoundedCounterRef::decrement(std::int64_t amount) {
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  if (Status valid = check_amount(amount, *i); !valid.ok() || amount == 0) return valid;
  if (Status enough = gather(amount, *i); !enough.ok()) return enough;
  const NodeIndex own =
      store_->tree.find_or_create_child(*i, Type::counter, key_of(store_->writers.self()));
  if (store_->writes.counter_would_overflow(own, -amount)) {
    return error_at(*store_, *i, ErrorCode::out_of_range,
                    "this replica's share of its account would exceed 64 bits");
  }
  store_->writes.counter_add(own, -amount);
  const std::int64_t left = rights_in(store_->tree.node(own));
  if ((counter_totals(*store_, *i).rights - left) / 4 > left)
    store_->cells.strained[store_->tree.path_of(*i)] = true;
  return {};
}

Status BoundedCounterRef::transfer(std::int64_t amount, const ReplicaId& to) {
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  if (store_->writers.owns(to) || to.is_nil()) {
    return error_at(*store_, *i, ErrorCode::invalid_argument,
                    "rights can only be transferred to another replica");
  }
  if (Status valid = check_amount(amount, *i); !valid.ok() || amount == 0) return valid;
  if (Status enough = gather(amount, *i); !enough.ok()) return enough;
  const NodeIndex own =
      store_->tree.find_or_create_child(*i, Type::counter, key_of(store_->writers.self()));
  const NodeIndex other = store_->tree.find_or_create_child(*i, Type::counter, key_of(to));
  if (store_->writes.counter_would_overflow(own, -amount) ||
      store_->writes.counter_would_overflow(other, amount)) {
    return error_at(*store_, *i, ErrorCode::out_of_range,
                    "this replica's share of an account would exceed 64 bits");
  }
  store_->writes.counter_add(own, -amount);
  store_->writes.counter_add(other, amount);
  return {};
}

Result<ReplicaId> BoundedCounterRef::ask(std::int64_t amount) {
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  if (Status valid = check_asked_for(amount, *i); !valid.ok()) return valid.error();
  const std::optional<RightsRequest> open = own_request();
  std::vector<RightsHolder> others = holders();
  std::erase_if(others, [&](const RightsHolder& h) { return store_->writers.owns(h.replica); });
  if (others.empty()) {
    return error_at(*store_, *i, ErrorCode::not_found, "no other replica is known to hold rights");
  }
  const bool asked_first = open && open->asked == others.front().replica;
  const ReplicaId holder = others[asked_first && others.size() > 1 ? 1 : 0].replica;
  if (Status asked = ask(amount, holder); !asked.ok()) return asked.error();
  return holder;
}

Status BoundedCounterRef::ask(std::int64_t amount, const ReplicaId& holder) {
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  if (Status valid = check_asked_for(amount, *i); !valid.ok()) return valid;
  if (store_->writers.owns(holder) || holder.is_nil()) {
    return error_at(*store_, *i, ErrorCode::invalid_argument,
                    "rights can only be requested from another replica");
  }
  const std::optional<RightsRequest> open = own_request();
  if (open && open->asked == holder && open->amount == amount) return {};
  const NodeIndex request =
      store_->tree.find_or_create_child(*i, Type::reg, key_of(store_->writers.self()));
  if (Status fits = store_->writes.check_writable(request); !fits.ok()) return fits;
  store_->writes.put(request, encoded_request(holder, amount));
  return {};
}

Status BoundedCounterRef::withdraw() {
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  const NodeIndex request = child(Type::reg, store_->writers.self());
  if (request != no_node && store_->tree.node(request).live > 0)
    store_->writes.remove_entries(request);
  return {};
}

Result<std::int64_t> BoundedCounterRef::answer(std::int64_t keep, std::optional<ReplicaId> asker) {
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  if (Status valid = check_amount(keep, *i); !valid.ok()) return valid.error();
  std::int64_t given = 0;
  for (const RightsRequest& request : requests()) {
    if (asker && request.asker != *asker) continue;
    const std::int64_t amount = std::min(request.amount, rights_here() - keep);
    if (amount <= 0) break;
    if (Status done = transfer(amount, request.asker); !done.ok()) return done.error();
    store_->writes.remove_entries(child(Type::reg, request.asker));
    given += amount;
  }
  return given;
}

std::set<Path> take_overdrawn_counters(Document& document) {
  return ViewAccess::store(document.root())->cells.take_overdrawn();
}

std::map<Path, bool> take_strained_counters(const Document& document) {
  return std::exchange(ViewAccess::store(document.root())->cells.strained, {});
}

}  // namespace rejoin
