// What a core offers its host about dormant spaces.
#include <algorithm>
#include <iterator>
#include <ranges>

#include "core_impl.h"

namespace rejoin::node {

// ---- Starting ----

Status Core::Impl::open_catalog(bool is_in_doubt) {
  CellStore* store = context.paged.store.get();
  if (store == nullptr || !store->loads_on_demand()) return {};
  // A leaf renews the record of each space whenever it agrees with a hub.
  if (!node.is_leaf()) dormancy.enable();
  // A storage that has returned all spaces has no valid catalog.
  if (!catalog.residents.empty()) return {};
  REJOIN_TRY_ASSIGN(const std::vector<std::string> awake, dormant.open());
  if (!dormant.exists()) return {};
  timekeeper.note_stored_write(dormant.last_time());
  timekeeper.update();
  context.clock.restore(dormant.last_time());
  if (is_in_doubt) dormant.note_doubt();
  if (!identities.former_owner().empty()) dormant.note_new_lineage();
  for (const std::string& name : awake) {
    REJOIN_TRY_ASSIGN(std::optional<StoredSpace> stored, store->load_space(name));
    if (!stored) {
      return make_error(ErrorCode::corrupt, "the catalog lists a space that is not stored", name);
    }
    REJOIN_TRY(load(*stored));
    cache.trim();
  }
  if (catalog.member_list() != nullptr) removals.review_soon();
  if (!node.is_leaf()) return {};
  REJOIN_TRY(waker.wake_matching("*"));
  opener.restore_sync_times();
  return {};
}

Status Core::open_catalog(bool is_in_doubt, Now now) {
  return impl_->run(now, [&] { return impl_->open_catalog(is_in_doubt); });
}

// ---- Waking ----

// The effects are routed at once, so that a write that follows can use inherited rights.
Result<OpenSpace*> Core::Impl::wake(const std::string& name) {
  REJOIN_TRY_ASSIGN(OpenSpace* const space, waker.find_for_host(name));
  if (space == nullptr) return not_open(name);
  router.route_all();
  return space;
}

OpenSpace* Core::Impl::try_wake(const std::string& name) {
  const Result<OpenSpace*> space = waker.find(name);
  if (!space) node.load_failed(name, space.error());
  router.route_all();
  return space ? *space : nullptr;
}

Status Core::wake(const std::string& space, Now now) {
  return impl_->run(now, [&]() -> Status { return impl_->wake(space); });
}

bool Core::is_awake(const std::string& space) const {
  return impl_->catalog.find(space) != nullptr;
}

bool Core::note_use(const std::string& name) const {
  OpenSpace* space = impl_->catalog.find(name);
  if (space != nullptr) space->note_use();
  return space != nullptr;
}

SpacePin Core::pin(const std::string& name) const {
  OpenSpace* space = impl_->catalog.find(name);
  if (space == nullptr) return nullptr;
  space->note_use();
  return space->use.pin;
}

void Core::wake_by(const std::string& name, std::uint64_t wall_millis) {
  OpenSpace* space = impl_->catalog.find(name);
  if (space == nullptr) return;
  std::optional<std::uint64_t>& earliest = space->use.wake_by_millis;
  earliest = std::min(earliest.value_or(wall_millis), wall_millis);
}

std::vector<SuspendedSpace> Core::take_suspended() { return impl_->dormancy.take(); }

std::vector<std::string> Core::take_woken() { return impl_->waker.take(); }

// ---- Listing ----

std::vector<std::string> Core::awake_spaces() const {
  const auto names = std::views::keys(impl_->catalog.by_name());
  return {names.begin(), names.end()};
}

std::size_t Core::awake_count() const { return impl_->catalog.all().size(); }

std::size_t Core::dormant_count() const { return impl_->dormant.total().count; }

bool Core::is_comparing_spaces() const {
  return std::ranges::any_of(impl_->peers.all(), [](const Peer& peer) {
    return peer.alive && !peer.facts.is_leaf && RangeWalk::is_possible_with(peer) &&
           !peer.sync.has_walked;
  });
}

Result<std::vector<std::string>> Core::space_names(const std::string& after,
                                                   std::size_t count) const {
  const Catalog& catalog = impl_->catalog;
  std::vector<std::string> stored;
  for (std::string last = after; dormant_count() > 0 && stored.size() < count;) {
    REJOIN_TRY_ASSIGN(auto page,
                      impl_->context.paged.store->space_names(last, count - stored.size()));
    if (page.empty()) break;
    last = page.back();
    std::erase_if(page, [&](const std::string& name) { return catalog.was_removed(name); });
    std::ranges::move(page, std::back_inserter(stored));
  }
  std::vector<std::string> awake;
  for (auto at = catalog.by_name().upper_bound(after);
       at != catalog.by_name().end() && awake.size() < count; ++at) {
    awake.emplace_back(at->first);
  }
  std::vector<std::string> names;
  std::ranges::set_union(stored, awake, std::back_inserter(names));
  names.resize(std::min(names.size(), count));
  return names;
}

std::vector<std::string> Core::spaces() const {
  Result<std::vector<std::string>> names = space_names("", SIZE_MAX);
  return names ? *std::move(names) : awake_spaces();
}

// ---- Status ----

SpaceStatus Core::Impl::dormant_status(const std::string& name, Now now) const {
  SpaceStatus status;
  status.name = name;
  const Result<std::optional<DormantRow>> found = dormant.find(name);
  if (!found) return status;
  const std::optional<DormantRow>& row = *found;
  if (!row) return status;
  status.durable = status.dormant = true;
  status.replica = row->writer;
  status.clock = status.durable_clock = row->clock;
  status.hash = row->state;
  status.cells = row->cells;
  status.touches = row->touches;
  const std::vector<ClockFlaw> flaws = clocks.wrong(now);
  for (const Peer& peer : peers.all()) {
    if (!is_listed(peer, now)) continue;
    PeerStatus& link = status.peers.emplace_back(link_status(peer, flaws, now));
    const suspension::PeerMemo memo = dormant.memo_of(*row, peer);
    link.carries = memo.copy != Progress::State::absent;
    if (memo.copy && link.carries) {
      link.applied = link.durable = row->clock;
    } else if (memo.partial && link.carries) {
      link.applied = memo.partial->applied;
      link.durable = memo.partial->durable;
    }
    link.lag = row->clock.distance_beyond(link.applied);
  }
  return status;
}

}  // namespace rejoin::node
