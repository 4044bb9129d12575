#include "catalog/succession.h"

#include <algorithm>
#include <utility>

#include "host/hosting.h"
#include "members/member_space.h"
#include "replica/writer.h"

namespace rejoin::node {

OpenSpace* Succession::members() const {
  OpenSpace* space = uses_.catalog.member_list();
  return space != nullptr && space->replica.durable ? space : nullptr;
}

std::vector<Dot> Succession::claims() const {
  std::vector<Dot> dots;
  for (const Sibling& claim :
       members()->replica.document().root().map(claims_map).reg(key_).siblings()) {
    dots.push_back(claim.dot);
  }
  return dots;
}

void Succession::start() {
  const OpenSpace* space = members();
  if (space == nullptr) return;
  constexpr std::size_t lineage_digits_from = 16;
  key_ = space->replica.document().self().to_string().substr(lineage_digits_from);
  known_ = claims();
  claim_.reset();
  confirmed_by_.clear();
  first_confirmed_at_ = due_ = never;
  is_requested_ = is_won_ = false;
  review_all_soon();
}

void Succession::start_new_lineage(const std::string& reason, const OpenSpace* except) {
  for (const auto& space : uses_.catalog.all()) {
    const Replica& replica = space->replica;
    if (space.get() == except || !replica.durable || replica.kind == Replica::Kind::local) continue;
    uses_.driver.run(*space, writer::replace_id, reason, writer::Heir::no);
  }
  uses_.dormant.note_new_lineage();
  start();
}

bool Succession::is_relearning_claims() const {
  const Badge::Restore* restored = restore_record();
  return restored != nullptr && !restored->knows_claims;
}

void Succession::finish_relearning() {
  if (!is_relearning_claims() || claim_from_ == never || uses_.restore.awaits_members()) return;
  restore_record()->knows_claims = true;
  if (!key_.empty()) known_ = claims();
  on_witnesses_changed();
}

void Succession::look_for_rivals() {
  if (key_.empty() || !options().confirm_replica_ids || is_relearning_claims()) return;
  const ReplicaId& self = members()->replica.document().self();
  const std::vector<Dot> present = claims();
  const bool has_rival = std::ranges::any_of(present, [&](const Dot& dot) {
    return dot.replica != self && std::ranges::count(known_, dot) == 0;
  });
  if (!has_rival) return;
  // A claim that is concurrent with one that has won will fail. One that replaces it will succeed.
  if (is_won_ && claim_ && std::ranges::count(present, *claim_) > 0) {
    known_ = present;
    return;
  }
  notice(Notice::Kind::disk_copied, "", "",
         "another process has started from a copy of this node's data directory, and keeps its "
         "escrow rights. This node is switching to new replica ids. Start new nodes with empty "
         "directories, not with copies");
  start_new_lineage("another process has claimed the rights of the old id");
}

void Succession::confirm(const Peer& peer, const Clock& durable) {
  if (claim_from_ == never) {
    // The peer gets time to find a running original, which would lose its rights to a claim.
    claim_from_ = now() + uses_.peers.relay_wait(peer);
    on_witnesses_changed();
    finish_relearning();
  }
  if (is_won_ || !claim_ || !durable.includes(*claim_)) return;
  first_confirmed_at_ = std::min(first_confirmed_at_, now());
  if (confirmed_by_.insert(peer.name).second) on_witnesses_changed();
}

// No node can arbitrate for one without witnesses, or whose witnesses keep no member list.
bool Succession::needs_claim() const {
  const OpenSpace* space = members();
  if (space == nullptr || !options().confirm_replica_ids || is_device()) return false;
  return std::ranges::any_of(uses_.members.witnesses(), [&](const std::string& member) {
    const Peer* peer = uses_.peers.find(member);
    return member != options().name && !(peer && space->replica.is_absent_at(*peer));
  });
}

void Succession::request_claim() {
  if (!std::exchange(is_requested_, true)) on_witnesses_changed();
}

void Succession::review(OpenSpace& space) {
  if (!space.replica.writer.awaits_rights) return;
  if (may_hold_rights(space.replica.document())) request_claim();
  review_at_ =
      std::min(review_at_, uses_.driver.run(space, writer::review, is_won_ || !needs_claim()));
}

void Succession::tick() {
  if (review_at_ <= now()) {
    review_at_ = never;
    finish_relearning();
    for (const auto& space : uses_.catalog.all()) {
      if (space->replica.writer.awaits_rights && space->replica.take_or_defer()) review(*space);
    }
    if (uses_.dormant.has_stored_rights()) request_claim();
  }
  if (due_ > now()) return;
  due_ = never;
  if (needs_claim() && !is_relearning_claims()) advance_claim();
}

void Succession::advance_claim() {
  if (claim_from_ > now()) {
    due_ = claim_from_;
    return;
  }
  if (!claim_) return write_claim();
  // A node that has reached no witness never inherits, however long it waits.
  if (confirmed_by_.empty()) return;
  const Micros confirmed_at =
      uses_.driver.ask(*members(), writer::confirmed_at, confirmed_by_, first_confirmed_at_);
  if (confirmed_at > now()) {
    due_ = confirmed_at;
    return;
  }
  is_won_ = true;
  review_all_soon();
}

void Succession::write_claim() {
  const auto written =
      uses_.driver.write(*members(), options().name, "restarts", [&](Transaction& transaction) {
        return transaction.root().map(claims_map).reg(key_).set(Value(options().name));
      });
  if (!written.ok()) {  // the disk is slow
    due_ = now() + options().exchange_interval;
    return;
  }
  known_ = claims();
  claim_ = written->event->id();
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.alive) uses_.peers.sync_by(peer, now() + uses_.peers.relay_wait(peer));
  }
}

}  // namespace rejoin::node
