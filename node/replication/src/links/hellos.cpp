#include "links/hellos.h"

#include <algorithm>
#include <utility>

#include "members/member_space.h"

namespace rejoin::node {

// ---- What this node says ----

bool Hellos::owns_all_ids() const {
  return std::ranges::none_of(uses_.catalog.all(),
                              [](const auto& space) { return space->replica.writer.in_doubt; });
}

bool Hellos::is_merged(std::uint64_t cluster) const {
  const OpenSpace* members = uses_.catalog.member_list();
  if (members == nullptr || cluster == identity().cluster) return false;
  const MapView merged = members->replica.document().root().map(merged_clusters_map);
  return merged.flag(std::to_string(cluster)).get() &&
         merged.flag(std::to_string(identity().cluster)).get();
}

bool Hellos::is_removed(const std::string& name) const {
  const OpenSpace* members = uses_.catalog.member_list();
  return members != nullptr &&
         is_removal(removal_version(*this, members->replica.document(), name));
}

std::string Hellos::describe_removal(const std::string& name) const {
  return "'" + name + "' was removed from the cluster; to let it in again, run `rejoin members " +
         "--admit " + name + "` on '" + options().name + "'";
}

transport::Terms Hellos::terms_for(const Peer& peer) const {
  if (!options().overlay) return {};
  if (is_leaf()) {
    return {.is_leaf = true,
            .contact = overlay().site_contact,
            .report = is_device() && peer.policy.trusted ? uses_.reporter.encoded() : ""};
  }
  const auto patience = std::chrono::ceil<std::chrono::milliseconds>(options().member_away_after);
  return {.patience_millis = static_cast<std::uint64_t>(patience.count()),
          .grant = peer.policy.dependent ? uses_.devices.grant_for(peer.name).encoded() : ""};
}

transport::Introduction Hellos::introduction_to(const Peer& peer) const {
  transport::Introduction self{.clock = wall_millis(),
                               .name_in_use = uses_.peers.processes_named_as(peer) > 1,
                               .terms = terms_for(peer)};
  if (!peer.policy.trusted) return self;
  const Peer::Identity& theirs = peer.identity;
  self.store = identity().store;
  self.cluster =
      is_merged(theirs.cluster) ? theirs.cluster : identity().cluster;  // it may not know yet
  self.settled = identity().settled;
  self.owns_ids = owns_all_ids();
  // Two nodes on copies of one disk may never meet each other.
  const bool is_copied = std::ranges::any_of(uses_.peers.all(), [&](const Peer& other) {
    return other.slot != peer.slot && other.identity.store == theirs.store &&
           (other.identity.owns_ids || !theirs.owns_ids);
  });
  if (is_copied) self.copied = theirs.store;
  return self;
}

void Hellos::send(const Peer& peer, std::uint64_t process, transport::Hello hello) {
  if (options().badge) hello.self = introduction_to(peer);
  hello.takes_copies = context().paged.store != nullptr;
  uses_.sender.send_to_stranger(peer.name, process, std::move(hello));
}

// ---- Challenges ----

std::uint64_t Hellos::open_challenge(const Peer& peer) {
  Peer& link = uses_.peers.edit(peer);
  if (link.challenge == 0) {
    link.challenged_at = now();
    link.challenge = random_nonzero();
  }
  return link.challenge;
}

void Hellos::challenge(const Peer& peer, std::uint64_t process) {
  if (!is_removed(peer.name)) {
    send(peer, peer.policy.primary ? process : peer.incarnation,
         {.challenge = open_challenge(peer)});
  } else if (now() - peer.last_message < options().peer_timeout &&
             limit("reject " + peer.name, notice_interval)) {  // a hello would keep its link alive
    uses_.sender.send_to_stranger(
        peer.name, process,
        transport::Reject{ErrorCode::invalid_argument, describe_removal(peer.name)});
  }
  uses_.peers.edit(peer).challenged_at = now();
}

void Hellos::challenge_if_due(const Peer& peer, std::uint64_t process) {
  if (peer.policy.dependent && uses_.devices.may_lack_revocations) return;  // it contains a grant
  if (peer.challenged_at < Micros{0} ||
      now() - peer.challenged_at >= uses_.peers.resend_after(peer)) {
    challenge(peer, process);
  }
}

void Hellos::answer(const Peer& peer, std::uint64_t process, std::uint64_t challenge) {
  send(peer, process,
       {.challenge = process == peer.incarnation ? 0 : open_challenge(peer), .answer = challenge});
}

void Hellos::introduce_again() {
  for (const Peer& peer : uses_.peers.all()) introduce_again(peer);
  for (const Peer& peer : uses_.peers.devices()) introduce_again(peer);
}

void Hellos::introduce_again(const Peer& peer) {
  uses_.peers.wake(peer);
  Peer& link = uses_.peers.edit(peer);
  link.identity.is_introduced = false;
  // The answer to an open challenge would not prove that it has the news. A device must get its
  // current grant, even if its handshake has to be repeated for that.
  if (peer.incarnation != 0 || !peer.policy.trusted) link.challenge = 0;
}

// ---- Refusals ----

void Hellos::reject(const std::string& to, std::uint64_t process, ErrorCode code,
                    std::string reason) {
  if (reason.size() > transport::reject_reason_bytes_max) {
    reason.resize(transport::reject_reason_bytes_max);
    while (!is_valid_utf8(reason)) reason.pop_back();
  }
  ++counters().messages_rejected;
  if (!limit("reject " + to, notice_interval)) return;
  notice(Notice::Kind::rejected, "", to, reason);
  note_refusal(to, reason);
  uses_.sender.send_to_stranger(to, process, transport::Reject{code, std::move(reason)});
}

void Hellos::note_refusal(const std::string& name, const std::string& why) {
  const Peer* peer = uses_.peers.find(name);
  if (peer && !peer->alive) uses_.peers.edit(*peer).refusal = why;
}

}  // namespace rejoin::node
