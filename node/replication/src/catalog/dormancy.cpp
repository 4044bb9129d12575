#include "catalog/dormancy.h"

#include <algorithm>
#include <memory>
#include <string>

#include "host/hosting.h"
#include "replica/suspension.h"

namespace rejoin::node {

namespace {

// As fractions of `awake_spaces_max`.
constexpr std::size_t always_awake_parts = 32;
constexpr std::size_t eviction_batch_parts = 16;
constexpr std::size_t deadlines_per_interval_parts = 4;

// One pass holds the node's lock for a few milliseconds.
constexpr std::size_t turns_per_pass = 256;
constexpr std::size_t wakes_per_pass = 32;
constexpr Micros pause_between_passes = std::chrono::milliseconds(1);
constexpr int turns_per_interval = 10;  // of one space, when there are too many

// A space that polls for something, such as the vote of a member that is down, sleeps for as long
// as it has not changed, within these bounds.
constexpr int backoff_min_intervals = 2;
constexpr int backoff_max_parts = 8;  // of `forget_after`

constexpr std::chrono::milliseconds wall_sleep_max = std::chrono::minutes(1);  // it may jump

// Whether the replica is empty, and a reachable member has writes for it.
bool awaits_first_state(const Step& step) {
  if (!step.document.clock().empty() || !step.document.retired().empty()) return false;
  return std::ranges::any_of(step.node.peers.all(), [&](const Peer& peer) {
    const Progress* progress = step.replica.find(peer);
    return peer.alive && peer.policy.trusted && progress != nullptr &&
           (progress->is(Progress::State::opaque) || !progress->applied().empty());
  });
}

}  // namespace

// Awake spaces are a cache too, so their number shrinks with the cell cache (Core::resize_cache).
std::size_t Dormancy::awake_max() const {
  const std::size_t most = options().awake_spaces_max;
  const std::size_t full_size = options().cache.bytes_max;
  const CellCache* cache = context().paged.cache.get();
  if (cache == nullptr || cache->bytes_max >= full_size) return most;
  const double share = static_cast<double>(cache->bytes_max) / static_cast<double>(full_size);
  return std::max<std::size_t>(1, static_cast<std::size_t>(share * static_cast<double>(most)));
}

// ---- Time ----

bool Dormancy::is_congested() const {
  const std::size_t most = awake_max();
  return is_enabled_ && uses_.catalog.residents.size() + draining_.size() >
                            most + std::max(turns_per_pass, most / 2);
}

Micros Dormancy::shortest_turn() const {
  return std::min(options().dormant_after,
                  std::max(Micros{1}, options().exchange_interval / turns_per_interval));
}

// When the first resident is to be examined.
Micros Dormancy::next_turn() const {
  const auto& residents = uses_.catalog.residents;
  const std::size_t most = awake_max();
  if (!is_enabled_ || residents.size() <= most / always_awake_parts) return never;
  const std::size_t slack = has_more_turns_ ? most / eviction_batch_parts : 0;
  return residents.front().since +
         (residents.size() > most - slack ? shortest_turn() : options().dormant_after);
}

Micros Dormancy::next_wake() const {
  using std::chrono::milliseconds;
  Micros due = uses_.dormant.next_due();
  if (const std::optional<std::uint64_t> wall = uses_.dormant.next_due_millis()) {
    const std::uint64_t left = *wall - std::min(*wall, wall_millis());
    due = std::min<Micros>(
        due, now() + milliseconds(std::min<std::uint64_t>(left, wall_sleep_max.count())));
  }
  return std::max(due, wake_from_);
}

Micros Dormancy::deadline() const {
  // Unless memory is short, one batch per exchange interval writes all rows.
  const bool is_urgent = has_more_turns_ || uses_.catalog.residents.size() > awake_max();
  const Micros pause = is_urgent ? pause_between_passes
                                 : std::min(options().exchange_interval, options().dormant_after);
  const Micros unpin_at = pinned_.empty() ? never : pinned_.begin()->first;
  return std::min(
      {drain_at_, next_wake(), std::max(std::min(next_turn(), unpin_at), last_pass_at_ + pause)});
}

void Dormancy::tick() {
  if (std::exchange(drain_at_, never) != never) {
    for (const SpaceId id : std::exchange(draining_, {})) examine(id);
  }
  auto& residents = uses_.catalog.residents;
  last_pass_at_ = now();
  has_more_turns_ = true;
  for (std::size_t turns = 0; has_more_turns_ && turns < turns_per_pass; ++turns) {
    if (!pinned_.empty() && pinned_.begin()->first <= now()) {
      examine(pinned_.extract(pinned_.begin()).mapped());
    } else if (next_turn() <= now()) {
      const SpaceId id = residents.front().space;
      residents.pop_front();
      examine(id);
    } else {
      has_more_turns_ = false;
    }
  }
  if (next_wake() <= now()) wake_due();
}

// ---- Suspending ----

bool Dormancy::is_writing(const OpenSpace& space) const {
  const Replica::Log& log = space.replica.log;
  return space.awaits_batch || log.in_flight || log.barrier > uses_.log.durable();
}

void Dormancy::keep_awake(OpenSpace& space) {
  if (space.replica.garbage.is_unloading) uses_.driver.run(space, suspension::cancel);
}

// Most pins are brief, so the pause between turns starts short and doubles.
void Dormancy::defer_pinned(OpenSpace& space) {
  keep_awake(space);
  Micros& since = space.use.pinned_since;
  since = std::min(since, now());
  const Micros pause = std::clamp(now() - since, shortest_turn(), options().dormant_after);
  pinned_.emplace(now() + pause, space.replica.id);
}

void Dormancy::examine(SpaceId id) {
  OpenSpace* space = uses_.catalog.find(id);
  if (space == nullptr) return;
  Driver& driver = uses_.driver;
  if (space->use.pin.use_count() > 1 || !space->replica.devices.empty()) {
    // The host pins a space until it is filled. It stays a resident, so that a walk does not open
    // spaces faster than their state arrives.
    if (!space->replica.try_take() || !driver.ask(*space, awaits_first_state))
      return defer_pinned(*space);
    keep_awake(*space);
    return uses_.catalog.residents.push_back({id, now()});
  }
  space->use.pinned_since = never;
  const auto is_busy = [&] {
    return uses_.loads.is_loading(*space) || space->replica.pending_reads > 0 ||
           !space->replica.try_take() || (space->loan && space->loan->has_deferred_work) ||
           driver.ask(*space, suspension::is_busy);
  };
  const bool is_idle = !space->use.is_recent.exchange(false) && !is_busy();
  if (is_idle && !is_writing(*space)) driver.run(*space, suspension::prepare);
  if (is_idle && is_writing(*space)) return draining_.push_back(id);
  const bool has_outputs =
      space->awaits_flush || space->has_progressed || driver.has_cluster_effects();
  if (is_idle && !has_outputs && !is_busy()) return suspend(*space);
  keep_awake(*space);
  uses_.catalog.residents.push_back({id, now()});
}

DormantRow Dormancy::make_row(Step& step, const OpenSpace& space) const {
  Replica& replica = step.replica;
  const Document& document = step.document;
  DormantRow row{.name = replica.name,
                 .digest = replica.digest(),
                 .state = document.hash(),
                 .due = replica.deadline,
                 .due_millis = space.use.wake_by_millis,
                 .changed_at = space.use.changed_at,
                 .history = replica.history,
                 .writer = document.self(),
                 .clock = document.clock(),
                 .cells = document.cell_count(),
                 .touches = document.touch_count(),
                 .links = {},
                 .memo = suspension::save(step, uses_.dormant.time_offset())};
  const bool is_due_soon = row.due <= now() + options().dormant_after;
  if (is_due_soon || suspension::is_waiting(step)) {
    const Micros backoff =
        std::max(backoff_min_intervals * options().exchange_interval,
                 std::min(now() - row.changed_at, options().forget_after / backoff_max_parts));
    row.due = std::max(is_due_soon ? row.due : now(), now() + backoff);
  }
  if (const std::optional<WallTime> expiry = replica.expiry.next) {
    const auto millis =
        static_cast<std::uint64_t>(std::max<std::int64_t>(0, expiry->time_since_epoch().count()));
    row.due_millis = std::min(row.due_millis.value_or(millis), millis);
  }
  for (const Peer& peer : uses_.peers.all()) {
    const suspension::PeerMemo memo = suspension::save_peer(step, peer);
    if (!memo.is_empty()) row.links.push_back({peer.slot, peer.epoch, memo});
  }
  return row;
}

void Dormancy::suspend(OpenSpace& space) {
  DormantIndex& dormant = uses_.dormant;
  if (!dormant.exists()) {
    std::vector<std::string> awake;
    for (const auto& open : uses_.catalog.all()) {
      if (open->is_cataloged()) awake.push_back(open->replica.name);
    }
    dormant.create(awake);
  }
  DormantRow row = uses_.driver.run(space, [&](Step& step) { return make_row(step, space); });
  dormant.add(row);
  if (may_hold_rights(space.replica.document())) dormant.note_rights();
  const auto stores_it = [](const DormantRow::Link& link) {
    return link.memo.copy && link.memo.copy != Progress::State::absent;
  };
  if (!row.clock.empty() && std::ranges::none_of(row.links, stores_it))
    last_unconfirmed_ = row.number;
  for (const Peer& peer : uses_.peers.all()) {
    if (space.replica.is_absent_at(peer))
      uses_.peers.edit(peer).sync.dormant_absent.insert(row.entry());
  }
  ++counters().spaces_suspended;
  uses_.agenda.remove(space);
  suspended_.push_back({row.name, std::make_shared<Document>(uses_.catalog.suspend(space))});
}

// ---- Waking ----

void Dormancy::wake_due() {
  const Micros interval = options().exchange_interval;
  const std::size_t per_interval =
      std::max(wakes_per_pass, awake_max() / deadlines_per_interval_parts);
  wake_from_ = now() + std::max(Micros{1}, interval * static_cast<std::int64_t>(wakes_per_pass) /
                                               static_cast<std::int64_t>(per_interval));
  if (is_congested()) return;
  const Result<std::vector<std::string>> names = uses_.dormant.take_due(wakes_per_pass);
  if (!names) return load_failed("", names.error());
  for (const std::string& name : *names) {
    Result<std::optional<DormantRow>> found = uses_.dormant.find(name);
    if (!found) return load_failed(name, found.error());
    std::optional<DormantRow>& row = *found;
    if (!row) continue;  // both of its deadlines had passed
    if (uses_.waker.wakes_later(*row)) continue;
    const Result<OpenSpace*> woken = uses_.waker.wake(*row);
    if (woken) continue;
    load_failed(name, woken.error());
    uses_.dormant.postpone(*row, now() + backoff_min_intervals * interval);
  }
}

}  // namespace rejoin::node
