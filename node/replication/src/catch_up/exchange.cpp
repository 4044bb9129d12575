#include "catch_up/exchange.h"

#include <algorithm>
#include <utility>

#include "catch_up/report_queue.h"
#include "catch_up/reports.h"
#include "changes.h"
#include "fleet/devices.h"
#include "fleet/rebases.h"
#include "garbage/census.h"
#include "garbage/collection.h"
#include "idle/idle_links.h"
#include "membership/interest.h"
#include "membership/membership.h"
#include "membership/neighbours.h"
#include "peers/holdings.h"
#include "peers/identities.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "rejoin/crdt/codec.h"
#include "sending/sender.h"
#include "space/log.h"
#include "space/own_ids.h"
#include "space/room.h"
#include "space/spaces.h"
#include "space/sync_window.h"
#include "transfers/copies.h"

namespace rejoin::node {

namespace {

// After so many differing summaries in a row all spaces are compared, also those that were the same
// when they were last compared: without a space that is known to differ, and with one.
constexpr int differing_summaries_max = 3;
constexpr int differing_summaries_busy_max = 30;

StateHash hash_of(const StateHash& a, const StateHash& b, std::string_view name = {}) {
  std::string bytes;
  Writer out(bytes);
  out.fixed64(a.low);
  out.fixed64(a.high);
  out.fixed64(b.low);
  out.fixed64(b.high);
  out.raw(name);
  return hash_bytes(bytes);
}

}  // namespace

// ---- Spaces ----

void Exchange::on_open(const SpaceReplica& space) {
  stale_.push_back(space.index);
  if (space.name == local_space) return;
  uses_.idle.stir_all();
  for (const Peer& peer : uses_.peers.all()) {
    if (!peers_[peer].all_unagreed) peers_[peer].unagreed.push_back(space.index);
  }
}

void Exchange::on_close(const SpaceReplica& space) {
  summary_of_all_ -= spaces_[space].part;
  std::erase(stale_, space.index);
  for (const Peer& peer : uses_.peers.of(space)) {
    std::erase(peers_[peer].unagreed, space.index);
    std::erase(peers_[peer].lacking, space.index);
  }
  uses_.idle.stir_all();
}

void Exchange::changed(const SpaceReplica& space) {
  if (std::exchange(spaces_[space].is_stale, true)) return;
  stale_.push_back(space.index);
  uses_.idle.stir(space);
}

std::optional<StateHash> Exchange::current_digest(const SpaceReplica& space) const {
  const Digest& digest = spaces_[space];
  return digest.is_stale ? std::nullopt : std::optional(digest.clock);
}

void Exchange::refresh(const SpaceReplica& space) {
  Digest& digest = spaces_[space];
  if (!std::exchange(digest.is_stale, false)) return;
  summary_of_all_ -= digest.part;
  // Of what is here and what is durable, whatever of it is left out. So equal summaries prove that
  // all is durable there, and a lost acknowledgement costs nothing.
  StateHash durable = space.durable_part().fingerprint();
  durable += space.document.retired_hash();
  digest.clock = hash_of(space.document.fingerprint(), durable);
  digest.part = hash_of(digest.clock, space.document.hash(), space.name);
  summary_of_all_ += digest.part;
  for (const Peer& peer : uses_.peers.of(space)) {
    Link* link = links_.find(space, peer);
    if (link && std::exchange(link->agreed, false)) peers_[peer].unagreed.push_back(space.index);
  }
}

// ---- When ----

void Exchange::greet(const Peer& peer) {
  send_summary(peer);
  put_off(peer);
}

void Exchange::hurry_others(const SpaceReplica& space, Micros when, const Peer& except) {
  for (const Peer& peer : uses_.peers.of(space)) {
    if (peer.alive && peer.slot != except.slot) hurry(peer, when);
  }
}

void Exchange::tick(const Peer& peer) {
  State& state = peers_[peer];
  if (state.next > now()) return;
  // A pause can last for minutes. If it outlived the congestion, the peer would hear nothing.
  state.paused_until = std::min(state.paused_until, now() + uses_.sender.pause_on_thin_link(peer));
  if (!peer.alive || state.paused_until <= now()) return exchange(peer);
  state.next = std::min(state.paused_until, now() + options().exchange_interval);
}

void Exchange::exchange(const Peer& peer) {
  State& state = peers_[peer];
  const Micros interval = options().exchange_interval;
  state.next =
      now() + std::max(Micros{1}, interval - interval / 10 +
                                      Micros(context_.random.below(interval.count() / 5 + 1)));
  if (peer.alive) {
    state.paused_until = now() + uses_.sender.pause_on_thin_link(peer);
    uses_.identities.settle_cluster();
    if (options().badge && !uses_.identities.is_introduced(peer)) uses_.peers.challenge(peer);
    return send_summary(peer);
  }
  if (!peer.is_device && uses_.peers.is_away(&peer)) {
    for (const auto& space : uses_.spaces.all()) uses_.collection.look_soon(*space);
  }
  if (!peer.configured) {
    state.next = never;
    return;
  }
  if (uses_.neighbours.standing(peer) == Standing::candidate) {  // it may not be connected yet
    state.next = now() + options().exchange_interval / 5;
  }
  uses_.peers.challenge(peer);
}

void Exchange::on_reset(const Peer& peer) {
  State& state = peers_[peer];
  const Micros next = state.next;
  state = State{};
  state.next = next;
}

void Exchange::begin_anew(const Peer& peer) {
  uses_.peers.forget(peer);
  if (peer.incarnation == 0) return;
  for (const auto& space : uses_.spaces.all()) uses_.holdings.expect_takeover(*space, peer);
}

// ---- Summaries ----

transport::Summary Exchange::summary_for(const Peer& peer) {
  const Spaces& spaces = uses_.spaces;
  for (const std::uint32_t index : std::exchange(stale_, {})) refresh(spaces.at(index));
  if (peer.is_device || is_device()) {  // it says nothing of the members
    transport::Summary shared;
    for (const SpaceReplica* space : uses_.peers.spaces_of(peer)) {
      if (!uses_.visibility.hears(peer, *space)) continue;
      shared.of_all += spaces_[*space].part;
      ++shared.spaces;
    }
    return shared;
  }
  const std::vector<std::uint32_t>& lacking = peers_[peer].lacking;
  transport::Summary summary{{}, 0, 0, uses_.membership.beliefs()};
  if (uses_.membership.is_member(peer)) {
    summary.of_all = summary_of_all_;
    for (const std::uint32_t index : lacking) summary.of_all -= spaces_[spaces.at(index)].part;
    summary.spaces = static_cast<std::uint32_t>(spaces.all().size() - lacking.size());
    if (const SpaceReplica* local = spaces.find(local_space)) {
      summary.of_all -= spaces_[*local].part;
      --summary.spaces;
    }
  } else if (const SpaceReplica* members = uses_.spaces.find(members_space);
             members && uses_.visibility.hears(peer, *members)) {
    summary.of_all = spaces_[*members].part;
    summary.spaces = 1;
  }
  return summary;
}

void Exchange::send_summary(const Peer& peer) {
  if (uses_.window.puts_off(peer, uses_.log.last_gate())) {
    return uses_.sender.send(peer, transport::Digests{}, 0);  // of no space: a sign of life
  }
  transport::Summary summary = summary_for(peer);
  summary.pause = uses_.idle.offer(peer);
  uses_.sender.send(peer, summary, uses_.log.last_gate());
}

void Exchange::on_summary(const Peer& peer, const transport::Summary& message) {
  const transport::Summary ours = summary_for(peer);
  if (message.life != ours.life) uses_.membership.tell_beliefs(peer);
  State& state = peers_[peer];
  if (ours.of_all != message.of_all || ours.spaces != message.spaces) {
    uses_.idle.stir(peer);
    ++state.differing_summaries;
    return send_digests(peer);
  }
  // Equal in every space: also in those of which we did not know it yet.
  state.differing_summaries = 0;
  const auto agree_in = [&](SpaceReplica& space) {
    if (uses_.visibility.hears(peer, space)) agree(space, peer);
  };
  if (std::exchange(state.all_unagreed, false)) {
    for (SpaceReplica* space : uses_.peers.spaces_of(peer)) agree_in(*space);
  } else {
    // A copy, because an agreement may open a space.
    for (const std::uint32_t index : std::vector(state.unagreed)) agree_in(uses_.spaces.at(index));
  }
  state.unagreed.clear();
  uses_.rebases.note_equal_summary(peer);
  if (message.life != ours.life) return uses_.idle.stir(peer);
  uses_.idle.on_equal_summary(peer, message.pause);
}

// ---- Digests ----

// Mostly of those spaces only that changed since they last agreed: one busy space among ten
// thousand must not have all of them listed again and again.
std::vector<std::uint32_t> Exchange::list_unagreed(const Peer& peer) {
  State& state = peers_[peer];
  const Spaces& spaces = uses_.spaces;
  const bool all = state.all_unagreed ||
                   state.differing_summaries >= differing_summaries_busy_max ||
                   (state.unagreed.empty() && state.differing_summaries >= differing_summaries_max);
  if (all) {
    const std::vector<SpaceReplica*> shared = uses_.peers.spaces_of(peer);
    std::vector<std::uint32_t> listed;
    for (const SpaceReplica* space : shared) listed.push_back(space->index);
    state.differing_summaries = 0;
    state.all_unagreed = false;
    state.unagreed.clear();
    for (const SpaceReplica* space : shared) {
      if (uses_.visibility.hears(peer, *space) && !links_.at(*space, peer).agreed) {
        state.unagreed.push_back(space->index);
      }
    }
    return listed;
  }
  std::ranges::sort(state.unagreed);
  state.unagreed.erase(std::unique(state.unagreed.begin(), state.unagreed.end()),
                       state.unagreed.end());
  std::erase_if(state.unagreed, [&](std::uint32_t index) {
    return links_.at(spaces.at(index), peer).agreed ||
           !uses_.visibility.hears(peer, spaces.at(index));
  });
  return state.unagreed;
}

void Exchange::send_digests(const Peer& peer) {
  if (uses_.window.puts_off(peer, uses_.log.last_gate())) return;
  State& state = peers_[peer];
  const Micros pause = std::max(std::min(options().resend_after, options().exchange_interval / 2),
                                uses_.sender.pause_on_thin_link(peer));
  if (state.digests_sent_at >= Micros{0} && now() - state.digests_sent_at < pause) return;
  const std::vector<std::uint32_t> listed = list_unagreed(peer);
  if (listed.empty()) return;
  state.digests_sent_at = now();
  const Position gate = uses_.log.last_gate();
  transport::Digests page;
  for (const std::uint32_t index : listed) {
    SpaceReplica& space = uses_.spaces.at(index);
    if (!uses_.visibility.hears(peer, space)) continue;
    uses_.rebases.keep_current(space, peer);
    refresh(space);
    page.digests.push_back(
        transport::SpaceDigest{space.name, spaces_[space].clock, space.document.hash()});
    if (page.digests.size() < options().digests_per_message) continue;
    uses_.sender.send(peer, std::exchange(page, {}), gate);
  }
  if (!page.digests.empty()) uses_.sender.send(peer, std::move(page), gate);
}

void Exchange::on_digests(const Peer& peer, const transport::Digests& message) {
  transport::Digests absent;
  for (const transport::SpaceDigest& digest : message.digests) {
    SpaceReplica* space = uses_.visibility.find_for(peer, digest.space);
    const bool none = digest.clock == StateHash{} && digest.state == StateHash{};
    if (!space && !none) space = uses_.interest.carry(peer, digest.space);
    if (!space) {
      if (none) {
        uses_.interest.note_absent(peer, digest.space);
      } else {
        absent.digests.push_back(transport::SpaceDigest{digest.space, {}, {}});
      }
      continue;
    }
    set_lacks(*space, peer, none);
    if (none) continue;
    refresh(*space);
    if (digest.clock != spaces_[*space].clock) {
      // One that only reads has nothing to give, and asks by itself.
      const bool may_give = !uses_.devices.only_reads(peer, space->name);
      if (may_give && uses_.reports.may_come_to_match(*space, peer))
        uses_.report_queue.add(*space, peer);
    } else if (digest.state != space->document.hash()) {
      ++counters().certificate_checks;
      uses_.reports.note_divergence(*space, peer, digest.state);
    } else {
      ++counters().certificate_checks;
      agree(*space, peer);
    }
  }
  if (!absent.digests.empty()) uses_.sender.send(peer, std::move(absent), 0);
}

// ---- What is the same ----

void Exchange::agree(SpaceReplica& space, const Peer& peer) {
  refresh(space);
  links_.at(space, peer).agreed = true;
  uses_.reports.note_agreement(space, peer);
  uses_.report_queue.remove(space, peer);
  uses_.room.note_agreement(space);
  uses_.copies.note_agreement(space, peer);
  const Clock& clock_here = space.document.clock();
  const Clock& durable = space.durable_part();
  Holding& holding = uses_.holdings.at(space, peer);
  holding.set_known();
  holding.set_may_lack_retired(false);
  holding.learn(clock_here, space.document);
  holding.learn_durable(durable, space.document);
  uses_.collection.note_kept(space, peer, durable);
  uses_.holdings.share_clocks(space, peer);
  if (!holding.writes_as().is_kin_of(space.document.self())) {
    uses_.own_ids.confirm(space, peer, durable);
  }
  uses_.rebases.note_agreement(space, peer);
  uses_.changes.progressed(space);
}

void Exchange::doubt(const SpaceReplica& space, const Peer& peer) {
  Link* link = links_.find(space, peer);
  if (!link || !link->agreed) return;
  uses_.idle.stir(peer);
  link->agreed = false;
  peers_[peer].unagreed.push_back(space.index);
}

void Exchange::set_lacks(SpaceReplica& space, const Peer& peer, bool lacks) {
  Holding& holding = uses_.holdings.at(space, peer);
  if (holding.lacks() == lacks) return;
  holding.set_lacks(lacks);
  links_.at(space, peer).agreed = false;
  State& state = peers_[peer];
  if (lacks) {
    state.lacking.push_back(space.index);
    if (peer.is_device) return;
    uses_.interest.note_rare(space);
    uses_.census.note_lacks(space, peer);
    if (space.name == members_space) uses_.own_ids.review_soon();
    uses_.own_ids.review(space);
  } else {
    std::erase(state.lacking, space.index);
    state.unagreed.push_back(space.index);
  }
}

}  // namespace rejoin::node
