#include "redis/commands/call.h"

#include <cmath>

#include "redis/execution/batch.h"
#include "rejoin/crdt/clock_doubt.h"
#include "rejoin/crdt/types/large_values.h"
#include "rejoin/crdt/types/subtree.h"

namespace rejoin::node::redis {
namespace {

constexpr std::int64_t expiry_ms_max = 253'402'300'799'999;  // the end of the year 9999

// Commands of one client do not break the WATCH of its own transaction.
void break_watches(const std::set<Client*>& watchers, const Client* except) {
  for (Client* watcher : watchers) {
    if (watcher != except) watcher->is_watch_broken = true;
  }
}

void notify(Batch& batch, std::string_view key, char kind, std::string_view event) {
  const std::string& flags = batch.instance().notification_flags;
  const auto has = [&](char flag) { return flags.find(flag) != std::string::npos; };
  if (flags.empty() || !(has(kind) || (has('A') && kind != 'n'))) return;
  const Database* database = &batch.database();
  const std::string suffix = '@' + std::to_string(database->number) + "__:";
  if (has('K'))
    batch.publish({"__keyspace" + suffix + std::string(key), std::string(event), database});
  if (has('E'))
    batch.publish({"__keyevent" + suffix + std::string(event), std::string(key), database});
}

}  // namespace

WriteError::WriteError(const Error& error)
    : CommandError((error.code == ErrorCode::busy ? "TRYAGAIN " : "ERR ") + error.message) {}

void Call::reply_value(const Value& value) {
  if (value.is_string() || value.is_bytes()) return reply_.bulk(value.contents());
  reply_.bulk(bytes_of(value));
}

std::int64_t Call::now_ms() const { return batch_.now_ms_; }

std::int64_t Call::trusted_ms() const { return now_ms() - clock_doubt(read()).ahead.count(); }

std::int64_t Call::ttl_start_ms() const {
  const Result<std::chrono::milliseconds> correction = ttl_correction(read());
  check(correction);
  return now_ms() + correction->count();
}

std::int64_t Call::database_number() const {
  return static_cast<std::int64_t>(batch_.database_.number);
}

std::uint64_t Call::random_below(std::uint64_t bound) {
  return std::uniform_int_distribution<std::uint64_t>(0, bound - 1)(batch_.instance_.random);
}

// ---- Keys ----

Key Call::key(std::string_view bytes) const {
  if (const Caller* caller = client_.caller.get();
      caller != nullptr && !caller->reaches_all_paths()) {
    const Path path = path_of_key(Name(bytes).name());
    if (!caller->reaches(path)) {
      batch_.instance_.deny(client_,
                            "the path " + path.to_string() + " is outside the token's rule");
    }
  }
  return {batch_.keys_, bytes};
}

Key Call::key(std::string_view bytes, KeyType expected) const {
  Key found = key(bytes);
  if (found.exists() && found.type() != expected) fail_wrong_type();
  return found;
}

void Call::check_access_to_all_keys() const {
  if (!client_.caller || client_.caller->reaches(Path().map(keys_map))) return;
  batch_.instance_.deny(client_, "this command requires a rule for all of the path /redis");
}

bool Call::has_evicted() const { return batch_.database_.has_evicted; }

MapView Call::read() const { return batch_.keys_; }

MapRef Call::write() {
  REJOIN_ASSERT(batch_.transaction_ != nullptr);
  batch_.has_written_ = true;
  return batch_.writable_keys_;
}

void Call::changed(const Key& key, EventClass kind, std::string_view event) {
  if (!key.exists() && created_ != key.bytes()) {
    created_ = key.bytes();
    // An expiry outlives its key if another node set it concurrently with the removal.
    set_expiry(key, std::nullopt);
    notify(batch_, key.bytes(), 'n', "new");
  }
  Database& database = batch_.database_;
  if (const auto found = database.watchers.find(key.bytes()); found != database.watchers.end()) {
    break_watches(found->second, batch_.is_in_multi_ ? &client_ : nullptr);
  }
  const bool is_being_served = client_.blocked && client_.blocked->ready_key == key.bytes();
  if (!is_being_served && database.waiters.contains(key.bytes())) {
    database.ready_keys.emplace_back(key.bytes());
  }
  notify(batch_, key.bytes(), static_cast<char>(kind), event);
}

void Call::clear(const Key& key) {
  if (key.exists()) check(write().remove(key.name()));
}

void Call::remove(const Key& key) {
  clear(key);
  changed(key, EventClass::generic, "del");
}

// The position begins with the type, because the key can vanish before its last step.
bool Call::remove_in_steps(const Key& key, std::string& position) {
  if (position.empty() && !key.exists()) return true;
  const Type type = position.empty() ? key.cell_type() : static_cast<Type>(position.front());
  position.erase(0, 1);
  const Result<bool> is_gone = remove_part(write(), key.name(), type, position);
  check(is_gone);
  if (!*is_gone) {
    position.insert(position.begin(), static_cast<char>(type));
    return false;
  }
  position.clear();
  created_ = key.bytes();  // it is not new, even if it no longer exists
  changed(key, EventClass::generic, "del");
  return true;
}

void Call::remove_all_keys() {
  for (const auto& [key, watchers] : batch_.database_.watchers) {
    if (!Key(read(), key).exists()) continue;
    break_watches(watchers, batch_.is_in_multi_ ? &client_ : nullptr);
  }
  check(write().clear());
}

std::optional<std::int64_t> Call::expiry_ms(const Key& key) const {
  const auto expiry = key.exists() ? expiry_of_name(read(), key.name()) : std::nullopt;
  if (!expiry) return std::nullopt;
  return expiry->time_since_epoch().count();
}

void Call::set_expiry(const Key& key, std::optional<std::int64_t> time_ms, bool is_ttl) {
  if (!time_ms && !expiry_of_name(read(), key.name())) return;
  write();
  Transaction& transaction = *batch_.transaction_;
  if (!time_ms) return check(persist(transaction, key.path()));
  const WallTime time(std::chrono::milliseconds(std::min(*time_ms, expiry_ms_max)));
  check((is_ttl ? end_ttl_at : expire_at)(transaction, key.path(), time));
}

// ---- Exclusive writes ----

// Without a transaction, the write is refused anyway.
void Call::require_ownership() const {
  if (!batch_.may_run_exclusive_ && batch_.transaction_ != nullptr) throw NotOwner();
}

void Call::prefer_ownership() const {
  const Database& database = batch_.database_;
  if (batch_.may_run_exclusive_ || database.rule == Exclusivity::required ||
      !database.owner_queue.is_refused()) {
    return require_ownership();
  }
  ++batch_.local_increments_;
}

bool Call::blocks_for_owner() const {
  constexpr std::chrono::milliseconds retry_interval{250};
  if (batch_.may_run_exclusive_ || !may_block() || !batch_.database_.owner_queue.is_refused())
    return false;
  client_.retries_pop_at = steady_now() + retry_interval;
  client_.wake();
  return true;
}

// ---- Blocking ----

std::chrono::milliseconds Call::timeout_argument(std::size_t index) const {
  const std::optional<long double> seconds = parse_long_double((*this)[index]);
  if (!seconds) fail("ERR timeout is not a float or out of range");
  const long double ms = std::ceil(*seconds * 1000);
  if (ms < 0) fail("ERR timeout is negative");
  if (ms > static_cast<long double>(INT64_MAX - now_ms())) fail("ERR timeout is out of range");
  return std::chrono::milliseconds(static_cast<std::int64_t>(ms));
}

void Call::block(Blocking blocking) { batch_.blocking_ = std::move(blocking); }

bool Call::may_block() const { return !batch_.is_in_multi_ && !batch_.script_start_; }

std::optional<std::string_view> Call::ready_key() const {
  if (!client_.blocked) return std::nullopt;
  return client_.blocked->ready_key;
}

// ---- Long commands ----

void Call::continue_from(Progress progress) { batch_.progress_ = std::move(progress); }

Progress Call::take_progress() { return std::exchange(client_.progress, {}).value_or(Progress()); }

KeyCursors& Call::cursors() const { return batch_.database_.cursors; }

}  // namespace rejoin::node::redis
