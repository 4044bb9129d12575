#include "catalog/waker.h"

#include <optional>

#include "replica/reports.h"
#include "replica/suspension.h"
#include "replica/writer.h"

namespace rejoin::node {

namespace {

constexpr std::size_t background_wakes_max = 64;

bool matches_row(const StoredSpace& stored, const DormantRow& row) {
  return stored.document.hash() == row.state && stored.document.clock() == row.clock;
}

}  // namespace

Result<OpenSpace*> Waker::find(const std::string& name) {
  if (OpenSpace* space = uses_.catalog.find(name)) {
    space->note_use();
    return space;
  }
  REJOIN_TRY_ASSIGN(const std::optional<DormantRow> row, uses_.dormant.find(name));
  if (!row) return nullptr;
  return wake(*row);
}

Result<OpenSpace*> Waker::find_for_host(const std::string& name) {
  const std::size_t awake = uses_.catalog.all().size();
  REJOIN_TRY_ASSIGN(OpenSpace* const space, find(name));
  if (space == nullptr || uses_.catalog.all().size() == awake) return space;
  ask_peers(*space);
  return space;
}

void Waker::ask_peers(OpenSpace& space) {
  uses_.driver.run(space, [](Step& step) {
    for (const Peer& peer : step.node.peers.all()) {
      const bool awaits_rights = !writer::keeps_rights(step.replica);
      const bool is_known = step.progress(peer).is(Progress::State::in_sync) ||
                            (!awaits_rights && suspension::save_peer(step, peer).copy);
      if (!is_known && step.replica.reaches(peer)) reports::send(step, peer, true);
    }
  });
}

Result<StoredSpace> Waker::load(const DormantRow& row) const {
  REJOIN_TRY_ASSIGN(std::optional<StoredSpace> stored, context().paged.store->load_space(row.name));
  if (stored && matches_row(*stored, row)) return *std::move(stored);
  return make_error(ErrorCode::corrupt, "the stored space differs from its row in the catalog",
                    row.name);
}

Result<OpenSpace*> Waker::wake(const DormantRow& row) {
  Result<StoredSpace> stored = load(row);
  if (!stored) {
    Error error = std::move(stored).error();
    if (error.code == ErrorCode::corrupt)
      error.message += "; drop the space and restart the node to fetch it from a peer again";
    return error;
  }
  return &add(row, *stored);
}

OpenSpace& Waker::add(const DormantRow& row, StoredSpace& stored) {
  unreadable_.erase(row.name);
  uses_.dormant.remove(row);
  OpenSpace& space = uses_.catalog.add_woken(row.name, std::move(stored.document));
  uses_.driver.run(space, [&](Step& step) { resume(step, stored, row); });
  space.use.changed_at = row.changed_at;
  ++counters().spaces_woken;
  woken_.push_back(row.name);
  return space;
}

void Waker::resume(Step& step, StoredSpace& stored, const DormantRow& row) {
  const DormantIndex& dormant = uses_.dormant;
  const bool is_of_this_process = dormant.is_of_this_process(row);
  if (is_of_this_process) stored.history = row.history;
  suspension::resume(
      step, stored,
      {row.memo, dormant.time_offset(), is_of_this_process, dormant.has_same_members(row)});
  if (dormant.has_lost_lineage(row)) {
    writer::replace_id(step, "another process may use the old id, with a copy of the store",
                       writer::Heir::no);
  } else if (dormant.is_in_doubt(row)) {
    writer::replace_id(step, writer::store_in_doubt, writer::Heir::yes);
  }
  // The clock was found to be ahead since then, and the next start must not continue from there.
  if (stored.last_time > context().clock.last()) step.checkpoint();

  for (const Peer& peer : uses_.peers.all()) {
    const suspension::PeerMemo memo = dormant.memo_of(row, peer);
    suspension::resume_peer(step, peer, memo);
    if (memo.copy == Progress::State::absent)
      uses_.peers.edit(peer).sync.dormant_absent.erase(row.entry());
    const bool has_met = is_of_this_process && memo.copy;
    if (!has_met && step.replica.reaches(peer)) reports::on_peer_up(step, peer);
  }
}

// ---- Without waiting for the disk ----

Load Waker::begin(const DormantRow& row, bool is_for_host) {
  const CellCache& shared = *context().paged.cache;
  const auto reading =
      std::make_shared<Reading>(Reading{std::make_shared<CellCache>(shared), shared});
  const std::uint64_t ticket = ++context().last_load;
  waking_.emplace(ticket, Waking{row.number, reading, is_for_host});
  auto read = [reading, store = context().paged.store, name = row.name] {
    if (auto stored = store->read_space(name, reading->cache)) reading->stored = *std::move(stored);
  };
  return {.space = row.name, .prefetch = {}, .read_dormant = std::move(read), .ticket = ticket};
}

std::optional<Load> Waker::begin_for_host(const std::string& name) {
  const std::optional<DormantRow> row = uses_.dormant.find(name).value_or(std::nullopt);
  return row ? std::optional(begin(*row, true)) : std::nullopt;
}

bool Waker::wakes_later(const DormantRow& row) {
  if (tickets_.contains(row.name)) return true;
  if (!context().lends_spaces || unreadable_.erase(row.name) > 0 ||
      tickets_.size() >= background_wakes_max) {
    return false;
  }
  tickets_[row.name] = requested_.emplace_back(begin(row, false)).ticket;
  return true;
}

bool Waker::wakes_later(const DormantRow& row, const Peer& from, transport::Body& body,
                        std::size_t bytes) {
  bytes += sizeof(DeferredMessage);
  if (message_bytes_ + bytes > options().waiting_bytes_max || !wakes_later(row)) return false;
  Waking& waking = waking_.at(tickets_.at(row.name));
  waking.messages.push_back({from.slot, from.epoch, std::move(body)});
  waking.message_bytes += bytes;
  message_bytes_ += bytes;
  return true;
}

void Waker::take_loads(std::vector<Load>& loads) {
  for (Load& load : std::exchange(requested_, {})) loads.push_back(std::move(load));
}

std::vector<DeferredMessage> Waker::loaded(const Load& load) {
  auto entry = waking_.extract(load.ticket);
  REJOIN_ASSERT(!entry.empty());
  Waking& waking = entry.mapped();
  if (!waking.is_for_host) tickets_.erase(load.space);
  message_bytes_ -= waking.message_bytes;
  // A row's number changes whenever its space wakes.
  const std::optional<DormantRow> row = uses_.dormant.find(load.space).value_or(std::nullopt);
  if (row && row->number == waking.row_number && !wake_with(*row, waking) && !waking.is_for_host)
    unreadable_.insert(load.space);
  return std::move(waking.messages);
}

bool Waker::wake_with(const DormantRow& row, const Waking& waking) {
  Reading& reading = *waking.reading;
  std::optional<StoredSpace>& stored = reading.stored;
  if (!stored || !matches_row(*stored, row)) return false;
  const std::shared_ptr<CellCache>& shared = context().paged.cache;
  shared->bytes += reading.cache->bytes - reading.before.bytes;
  shared->partial_maps += reading.cache->partial_maps - reading.before.partial_maps;
  shared->loads += reading.cache->loads - reading.before.loads;
  count_in(stored->document, shared);
  const bool is_accepted = context().paged.store->accept_space(*stored).ok();
  OpenSpace* const space = is_accepted ? &add(row, *stored) : nullptr;
  stored.reset();  // no other thread may destroy what counts in the shared cache
  if (space != nullptr && waking.is_for_host) ask_peers(*space);
  return is_accepted;
}

// ---- Many spaces ----

Status Waker::wake_matching(const std::string& pattern) {
  constexpr std::size_t names_per_page = 256;
  const std::string start = pattern.substr(0, pattern.find('*'));
  if (uses_.dormant.total().count == 0) return {};
  if (matches(pattern, start)) REJOIN_TRY(find(start));
  if (start == pattern) return {};
  for (std::string after = start;;) {
    REJOIN_TRY_ASSIGN(const auto names, context().paged.store->space_names(after, names_per_page));
    for (const std::string& name : names) {
      if (!name.starts_with(start)) return {};
      if (matches(pattern, name)) REJOIN_TRY(find(name));
    }
    if (names.size() < names_per_page) return {};
    after = names.back();
  }
}

void Waker::wake_shared(const Peer& device) {
  const Permissions& permissions = device.policy.permissions;
  bool has_failed = false;
  for (const auto* patterns : {&permissions.write, &permissions.read}) {
    for (const std::string& pattern : *patterns) {
      const Status woken = wake_matching(pattern);
      if (!woken) load_failed("", woken.error(), device.name);
      has_failed |= !woken;
    }
  }
  uses_.peers.edit(device).sync.awaits_dormant = has_failed;
}

}  // namespace rejoin::node
