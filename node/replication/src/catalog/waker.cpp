#include "catalog/waker.h"

#include <optional>

#include "replica/reports.h"
#include "replica/suspension.h"
#include "replica/writer.h"

namespace rejoin::node {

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
  uses_.driver.run(*space, [](Step& step) {
    for (const Peer& peer : step.node.peers.all()) {
      const bool awaits_rights = !writer::keeps_rights(step.replica);
      const bool is_known = step.progress(peer).is(Progress::State::in_sync) ||
                            (!awaits_rights && suspension::save_peer(step, peer).copy);
      if (!is_known && step.replica.reaches(peer)) reports::send(step, peer, true);
    }
  });
  return space;
}

Result<StoredSpace> Waker::load(const DormantRow& row) const {
  REJOIN_TRY_ASSIGN(std::optional<StoredSpace> stored, context().paged.store->load_space(row.name));
  if (stored && stored->document.hash() == row.state && stored->document.clock() == row.clock)
    return *std::move(stored);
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
  uses_.dormant.remove(row);
  OpenSpace& space = uses_.catalog.add_woken(row.name, std::move(stored->document));
  uses_.driver.run(space, [&](Step& step) { resume(step, *stored, row); });
  space.use.changed_at = row.changed_at;
  ++counters().spaces_woken;
  woken_.push_back(row.name);
  return &space;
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
