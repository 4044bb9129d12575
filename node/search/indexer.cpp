// What the node and queries ask of the indexer. indexer_thread.cpp has its thread.
#include "search/indexer.h"

#include <algorithm>

#include "base/search_files.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/types/map_walk.h"
#include "rejoin/transport/blocked_signals.h"
#include "search/failure.h"

namespace rejoin::node::search {
namespace {

// Unless a query waits, changes are collected for so long and then indexed together.
constexpr std::chrono::milliseconds indexing_delay{200};
constexpr std::chrono::milliseconds indexing_at_stop{250};
constexpr std::chrono::seconds opening_wait_max{1};

// Equal for two documents only if they show the same.
std::string state_of(const Document& document) {
  const WallTime expiry = next_expiry(document).value_or(WallTime());
  return document.hash().to_string() + document.fingerprint().to_string() +
         std::to_string(expiry.time_since_epoch().count());
}

std::string erasures_of(const Document& document) {
  StateHash sum;
  for (const Child& request : document.root().map(erasures_map).children()) {
    sum += hash_bytes(request.name);
  }
  return sum.to_string();
}

bool may_change_definitions(const Path& path) {
  if (path.is_root()) return true;
  const std::string_view first = path.steps().front().key.contents();
  return first == indexes_map || first == erasures_map;
}

void throw_if_set(const std::optional<Error>& error) {
  if (error) throw Failure(*error);
}

std::set<std::string> files_of(const std::map<std::string, Indexer::EntryPtr>& entries) {
  std::set<std::string> paths;
  for (const auto& [name, entry] : entries) {
    if (entry->index) paths.insert(entry->index->path());
  }
  return paths;
}

// Replaces the deepest keys by their parents.
void coarsen(std::set<std::string>& keys) {
  std::ptrdiff_t depth = 0;
  for (const std::string& key : keys) depth = std::max(depth, std::ranges::count(key, '\0'));
  std::set<std::string> parents;
  for (const std::string& key : keys) {
    Place place = Place::of_key(key);
    if (std::ssize(place.names) == depth) place.names.pop_back();
    parents.insert(place.key());
  }
  keys = std::move(parents);
}

}  // namespace

Indexer::Indexer(const std::string& directory, std::uint64_t memory_max)
    : directory_(directory.empty() ? "" : search_directory(directory)),
      files_(directory),
      behind_(directory, "search-behind"),
      resources_(memory_max) {}

void Indexer::start(const NodeHandle& node, std::function<void(LogEntry)> log) {
  const std::lock_guard guard(mutex_);
  node_ = node;
  log_ = std::move(log);
  remove_unused_files();
  has_behind_ = !behind_.spaces(1).value_or(std::vector<std::string>()).empty();
  if (!active_.empty() || !chores_.empty() || has_behind_) wake();
  has_progressed_.notify_all();
}

void Indexer::remove_unused_files() {
  const Status removed = attempt([&] {
    files_.finish_removals();
    if (!knows_all_spaces_) return;
    std::map<std::string, std::set<std::string>> used;
    for (const auto& [space, followed] : spaces_) used[space] = files_of(followed.entries);
    files_.remove_all_except(used);
  });
  if (removed) return;
  deletion_error_ = removed.error();
  log_({log_error, "index_failed", removed.error().to_string()});
}

void Indexer::stop() {
  std::unique_lock lock(mutex_);
  if (is_stopped_) return;
  // An index that is up to date needs no check at the next start.
  if (thread_.joinable()) {
    for (const EntryPtr& entry : active_) entry->due = {};
    has_work_.notify_one();
    has_progressed_.wait_for(lock, indexing_at_stop,
                             [&] { return std::ranges::all_of(active_, &Entry::is_idle); });
  }
  is_stopped_ = resources_.is_stopping = true;
  has_work_.notify_one();
  has_progressed_.notify_all();
  lock.unlock();
  if (thread_.joinable()) thread_.join();

  lock.lock();
  while (node_ && !chores_.empty()) do_chore(lock);
  const std::optional<NodeHandle> node = std::exchange(node_, std::nullopt);
  log_ = nullptr;
  const std::map<std::string, Followed> spaces = std::exchange(spaces_, {});
  lock.unlock();
  for (const auto& [name, followed] : spaces) {
    std::string state;
    // A stopping node reports no expiries.
    const auto note_state = [&, &reported = followed.next_expiry](const Document& now) {
      if (next_expiry(now) == reported) state = state_of(now);
    };
    (void)attempt([&, &space = name] {
      if (node) must(node->space(space)).read(note_state);
    });
    for (const auto& [index, entry] : followed.entries) {
      lock.lock();
      const bool is_current = entry->is_idle() && !entry->is_damaged && !missed_.contains(name);
      lock.unlock();
      if (entry->index) entry->index->close_for_good(is_current ? state : "");
    }
  }
}

// ---- Under the node's lock ----

void Indexer::attach(const Core& core, Pin pin) {
  const std::lock_guard guard(mutex_);
  pin_ = std::move(pin);
  knows_all_spaces_ = core.dormant_count() == 0;
  for (const std::string& space : core.awake_spaces()) note_loaded(space);
}

void Indexer::loaded(const Core& core, const std::string& space) {
  const std::lock_guard guard(mutex_);
  if (!is_stopped_ && core.is_awake(space)) note_loaded(space);
}

// A crash may have left it with files that no definition uses.
void Indexer::note_loaded(const std::string& space) {
  if (files_.has_any(space)) spaces_.try_emplace(space);
}

bool Indexer::changed(const Core& core, const std::string& space, const std::vector<Path>& paths) {
  const std::lock_guard guard(mutex_);
  if (is_stopped_) {
    missed_.insert(space);
    return false;
  }
  auto found = spaces_.find(space);
  if (found == spaces_.end()) {
    if (!core.document(space).root().contains(indexes_map, Type::map)) return false;
    found = spaces_.try_emplace(space).first;
  }
  Followed& followed = found->second;
  followed.next_expiry = next_expiry(core.document(space));
  for (const auto& [name, entry] : followed.entries) {
    for (auto path = paths.begin(); entry->index && path != paths.end(); ++path) {
      if (auto key = entry->index->layout().affected_by(*path)) note(entry, std::move(key));
    }
  }
  followed.is_unread = followed.is_unread || std::ranges::any_of(paths, may_change_definitions);
  // If the definitions cannot be loaded, the next change tries again.
  if (followed.is_unread && catch_load_error([&] { read_definitions(core, space, followed); })) {
    followed.is_unread = false;
  }
  // At the start, the files of an earlier release must be listed before a space becomes dormant.
  const bool may_pin = !node_ || active_.size() <= pinning_indexes_max;
  for (const auto& [name, entry] : followed.entries) {
    if (may_pin && !entry->pin && !entry->is_idle()) entry->pin = core.pin(space);
  }
  if (followed.is_unread || !followed.entries.empty()) return true;
  spaces_.erase(found);
  return false;
}

void Indexer::read_definitions(const Core& core, const std::string& space, Followed& followed) {
  const Document& document = core.document(space);
  const MapView definitions = document.root().map(indexes_map);
  std::map<std::string, std::string> texts;
  for (const Child& child : children_from(definitions, "", "", 2 * indexes_max)) {
    const Value text = definitions.reg(child.name).get().value_or(Value());
    texts[child.name] = text.contents().substr(0, definition_bytes_max);
  }
  const std::string erasures = erasures_of(document);
  const std::string state = state_of(document);
  const bool has_new_erasures = std::exchange(followed.erasures, erasures) != erasures;

  std::erase_if(followed.entries, [&](const auto& named) {
    const auto text = texts.find(named.first);
    const bool is_gone = text == texts.end() || text->second != named.second->text;
    if (is_gone) discard(named.second);
    return is_gone;
  });
  for (const auto& [name, text] : texts) {
    EntryPtr& entry = followed.entries[name];
    const bool is_new = !entry;
    if (is_new) {
      entry = make_entry(space, name, text);
      entry->next.first_state = state;
      entry->needs_listing = core.space_options(space).value_or(SpaceOptions()).durable;
    }
    entry->next.erasures = erasures;
    if (entry->index && (is_new || has_new_erasures)) note(entry, std::nullopt);
  }
  if (!files_.has_any(space)) return;
  add_chore({space,
             [this, space, used = files_of(followed.entries)] { files_.keep_only(space, used); },
             core.pin(space)});
}

Indexer::EntryPtr Indexer::make_entry(const std::string& space, const std::string& name,
                                      const std::string& text) {
  auto entry = std::make_shared<Entry>(Entry{space, name, text});
  const Status made = attempt([&] {
    nlohmann::json json;
    must(parse_json_into(text, json, 4));
    const IndexDefinition definition = must(IndexDefinition::from_json(json));
    const std::string file = hash_bytes(Place{{space, name, text}}.key()).to_string() + ".db";
    entry->index = std::make_unique<Index>(
        definition, directory_.empty() ? "" : directory_ + '/' + file, resources_);
    entry->definition = definition;
  });
  if (!made) {
    entry->error = make_error(ErrorCode::invalid_argument,
                              "the stored definition is invalid: " + made.error().message, name);
  }
  return entry;
}

void Indexer::note(const EntryPtr& entry, std::optional<std::string> subtree) {
  if (subtree) entry->next.subtrees.insert(*std::move(subtree));
  if (entry->next.subtrees.size() > resources_.keys_max) coarsen(entry->next.subtrees);
  if (entry->next_since) return;
  const TimePoint now = std::chrono::steady_clock::now();
  entry->next_since = now;
  if (!entry->running_since && !entry->error) entry->due = now + indexing_delay;
  active_.insert(entry);
  wake();
}

// An index that records the state of its space needs no check when the space wakes.
void Indexer::suspended(const std::string& space, const Document& document) {
  const std::lock_guard guard(mutex_);
  const auto followed = spaces_.extract(space);
  if (!followed) return;
  std::string state;
  (void)catch_load_error([&] { state = state_of(document); });
  bool is_behind = false;
  for (const auto& [name, entry] : followed.mapped().entries) {
    is_behind = is_behind || !entry->is_idle();
    if (entry->is_damaged) discard(entry);
    if (entry->is_damaged || !entry->index) continue;
    const std::string matched = entry->is_idle() && !missed_.contains(space) ? state : "";
    retire(entry);
    add_chore({space, [closed = entry, matched] { closed->index->close_for_good(matched); }});
  }
  if (!is_behind) return;
  has_behind_ = true;
  // If it fails, the indexes catch up at the next use of the space.
  add_chore({space, [this, space] { (void)behind_.add_unsynced(space); }});
}

void Indexer::removed(const std::string& space) {
  const std::lock_guard guard(mutex_);
  const auto followed = spaces_.extract(space);
  if (followed) {
    for (const auto& [name, entry] : followed.mapped().entries) discard(entry);
  }
  if (!files_.has_any(space) && !followed) return;
  // It must be on disk before the store forgets the space. Without it, the chore still runs.
  if (files_.has_any(space)) (void)attempt([&] { files_.begin_removal(space); });
  add_chore({space, [this, space] { files_.finish_removal(space); }});
}

void Indexer::retire(const EntryPtr& entry) {
  entry->is_retired = true;
  entry->pin.reset();
  active_.erase(entry);
  open_.remove(entry);
  has_progressed_.notify_all();
}

void Indexer::discard(const EntryPtr& entry) {
  retire(entry);
  if (!entry->index) return;
  add_chore({entry->space, [entry] {
               entry->index->close_for_good("");
               entry->index->discard();
             }});
}

void Indexer::add_chore(Chore chore) {
  chores_.push_back(std::move(chore));
  wake();
}

void Indexer::wake() {
  if (node_ && !is_stopped_ && !thread_.joinable()) {
    thread_ = transport::background_thread([this] { run(); });
  }
  has_work_.notify_one();
}

// ---- On other threads ----

Status Indexer::wait_for_erasures(const std::set<std::string>& spaces) {
  std::unique_lock lock(mutex_);
  for (const std::uint64_t chores = chores_done_ + chores_.size();; has_progressed_.wait(lock)) {
    if (is_stopped_) return make_error(ErrorCode::closed, "the node stops");
    if (deletion_error_) return *deletion_error_;
    bool is_done = node_ && chores_done_ >= chores;
    for (const std::string& space : spaces) {
      const auto followed = spaces_.find(space);
      if (followed == spaces_.end()) continue;
      if (followed->second.is_unread) {
        return make_error(ErrorCode::io, "the index definitions cannot be loaded", space);
      }
      for (const auto& [name, entry] : followed->second.entries) {
        is_done = is_done && (!entry->index || entry->scrubbed == followed->second.erasures);
      }
    }
    if (is_done) return {};
  }
}

NodeHandle Indexer::node() {
  const std::lock_guard guard(mutex_);
  if (!node_ || is_stopped_) fail(ErrorCode::closed, "the node has stopped");
  return *node_;
}

Space Indexer::space(const std::string& name) { return must(node().space(name)); }

SpacePin Indexer::pin(const std::string& space) {
  const NodeHandle keeps_alive = node();
  return must(pin_(space));
}

std::vector<Indexer::EntryPtr> Indexer::entries(const std::string& space) {
  const std::lock_guard guard(mutex_);
  std::vector<EntryPtr> all;
  const auto followed = spaces_.find(space);
  if (followed == spaces_.end()) return all;
  all.reserve(followed->second.entries.size());
  for (const auto& [name, entry] : followed->second.entries) all.push_back(entry);
  return all;
}

Indexer::EntryPtr Indexer::entry(const std::string& space, const std::string& name) {
  for (EntryPtr& entry : entries(space)) {
    if (entry->name != name) continue;
    if (!entry->index) throw_if_set(entry->error);
    return std::move(entry);
  }
  fail(ErrorCode::not_found, "the space \"" + space + "\" has no index \"" + name + '"', name);
}

bool Indexer::is_behind(const Entry& entry, TimePoint until) {
  const std::lock_guard guard(mutex_);
  return entry.is_behind(until);
}

bool Indexer::wait(const EntryPtr& entry, TimePoint until, TimePoint deadline) {
  std::unique_lock lock(mutex_);
  if (!entry->is_behind(until)) return true;
  ++entry->waiters;
  has_work_.notify_one();
  has_progressed_.wait_until(lock, deadline, [&] {
    return !entry->is_behind(until) || entry->error || entry->is_retired || is_stopped_;
  });
  --entry->waiters;
  if (!entry->is_behind(until)) return true;
  throw_if_set(entry->error);
  if (is_stopped_) fail(ErrorCode::closed, "the node has stopped");
  return false;
}

void Indexer::wait_until_open(const std::vector<EntryPtr>& entries) {
  std::unique_lock lock(mutex_);
  const auto is_open = [&](const EntryPtr& entry) {
    return !entry->index || entry->last_turn != TimePoint() || entry->is_retired || is_stopped_;
  };
  if (std::ranges::all_of(entries, is_open)) return;
  for (const EntryPtr& entry : entries) ++entry->waiters;
  has_work_.notify_one();
  has_progressed_.wait_for(lock, opening_wait_max,
                           [&] { return std::ranges::all_of(entries, is_open); });
  for (const EntryPtr& entry : entries) --entry->waiters;
}

IndexStatus Indexer::status(const EntryPtr& entry) {
  IndexStatus status{entry->name, entry->definition};
  {
    const std::lock_guard guard(mutex_);
    status.error = entry->error;
    if (entry->is_built) status.state = IndexStatus::State::ready;
  }
  if (entry->index) {
    const Status read = attempt([&] { use(entry, [&](Index& index) { index.describe(status); }); });
    if (!read && !status.error) status.error = read.error();
  }
  if (status.error) status.state = IndexStatus::State::failed;
  return status;
}

void Indexer::use(const EntryPtr& entry, const std::function<void(Index&)>& work) {
  note_open(entry);
  try {
    work(*entry->index);
  } catch (const Damage&) {
    const std::lock_guard guard(mutex_);
    entry->is_damaged = true;
    if (!entry->is_retired) note(entry, "");
    throw;
  }
  if (!entry->index->needs_graph()) return;
  const std::lock_guard guard(mutex_);
  if (!entry->is_retired && active_.insert(entry).second) wake();
}

void Indexer::note_open(const EntryPtr& entry) {
  std::unique_lock lock(mutex_);
  if (entry->is_retired || (!open_.empty() && open_.front() == entry)) return;
  open_.remove(entry);
  open_.push_front(entry);
  std::list<EntryPtr> surplus;
  while (open_.size() > resources_.open_files_max) {
    surplus.splice(surplus.end(), open_, std::prev(open_.end()));
  }
  if (surplus.empty()) return;
  lock.unlock();
  surplus.remove_if([](const EntryPtr& one) { return one->index->try_close(); });
  lock.lock();
  open_.splice(open_.end(), surplus);
}

}  // namespace rejoin::node::search
