#include "peers/identities.h"

#include <algorithm>
#include <map>
#include <utility>

#include "idle/idle_links.h"
#include "peers/peers.h"
#include "sending/sender.h"
#include "space/commits.h"
#include "space/own_ids.h"
#include "space/spaces.h"

namespace rejoin::node {

namespace {
constexpr Micros alarm_interval = std::chrono::minutes(1);
constexpr Micros flaws_told_for = std::chrono::minutes(1);
// A new cluster number travels one link per exchange interval, and must reach all nodes first.
constexpr int settle_intervals_min = 20;
// A map in the member list, with a flag for each cluster number that was merged into one cluster.
constexpr char merged_clusters_map[] = "merged_clusters";
constexpr char rename_advice[] = "; stop one of them, or give each its own name";

std::string describe_duplicate(std::size_t processes, const std::string& name) {
  return std::to_string(processes) + " processes are running under the name '" + name + "'" +
         rename_advice;
}

std::string describe_own_duplicate(const Peer& reporter, const std::string& own_name) {
  return "'" + reporter.name +
         "' reports that another process is running under this node's name '" + own_name + "'" +
         rename_advice;
}
}  // namespace

transport::Introduction Identities::introduction_to(const Peer& peer) const {
  if (peer.is_device) {
    return {.clock = context_.now.wall_millis,
            .name_in_use = uses_.peers.processes_named_as(peer) > 1};
  }
  const Badge& own = *options().badge;
  transport::Introduction self{own.store,   own.cluster,
                               own.settled, uses_.own_ids.are_all_certain(),
                               0,           context_.now.wall_millis};
  // The two may never hear each other.
  const State& state = peers_[peer];
  const bool is_elsewhere = std::ranges::any_of(uses_.peers.all(), [&](const Peer& other) {
    const State& there = peers_[other];
    return other.slot != peer.slot && there.store == state.store &&
           (there.owns_ids || !state.owns_ids);
  });
  if (is_elsewhere) self.copied = state.store;
  if (is_merged(state.cluster)) self.cluster = state.cluster;  // it may not know of the merge yet
  self.name_in_use = uses_.peers.processes_named_as(peer) > 1;
  return self;
}

void Identities::introduce_anew() {
  for (const Peer& peer : uses_.peers.all()) introduce_anew(peer);
  for (const Peer& peer : uses_.peers.devices()) introduce_anew(peer);
}

void Identities::introduce_anew(const Peer& peer) {
  uses_.idle.stir(peer);
  peers_[peer].introduced = false;
  uses_.peers.void_challenge(peer);  // its answer would not say that it has heard
}

void Identities::note_store(const Peer& peer, const transport::Introduction& theirs,
                            bool is_of_peer) {
  if (is_of_peer) {
    peers_[peer].store = theirs.store;
    peers_[peer].owns_ids = theirs.owns_ids;
  }
  // Said at once: the other one may have changed before it is listened to.
  if (!options().badge || theirs.store == 0 || theirs.store != options().badge->store ||
      !uses_.own_ids.are_all_certain() || !limit("copied " + peer.name, alarm_interval)) {
    return;
  }
  notice(Notice::Kind::disk_copied, "", peer.name,
         "'" + peer.name +
             "' uses this node's data directory or a copy of it, and will switch to new replica "
             "ids. Start new nodes with empty directories, not with copies");
}

// Two that are settled do not belong together: they would have met long ago.
bool Identities::admits(const Peer& peer, std::uint64_t process,
                        const transport::Introduction& theirs) {
  const std::optional<Badge>& own = options().badge;
  State& state = peers_[peer];
  state.cluster = theirs.cluster;
  state.cluster_refused_at = never;
  if (!own || theirs.cluster == own->cluster || !theirs.settled || !own->settled ||
      is_merged(theirs.cluster)) {
    return true;
  }
  state.cluster_refused_at = now();
  reject(peer.name, process, ErrorCode::invalid_argument,
         "'" + peer.name + "' and '" + options().name +
             "' belong to two different clusters that are both named '" + options().cluster +
             "'; correct the peer address that connects them, or run `rejoin members --merge " +
             peer.name + "` on '" + options().name + "'");
  return false;
}

void Identities::meet(const Peer& peer, const transport::Introduction& theirs) {
  follow_cluster(theirs);
  // It may have answered a hello from before this node followed another. Left at that, each of the
  // two would settle with a number of its own, and they would refuse each other for ever.
  const std::uint64_t own = options().badge->cluster;
  if (own != 0 && theirs.cluster != 0 && theirs.cluster != own && !is_merged(theirs.cluster)) {
    peers_[peer].introduced = false;
  }
  look_for_copies(peer, theirs);
  const bool was_reported = std::exchange(peers_[peer].reports_our_name, theirs.name_in_use);
  // The report may have been overtaken by its withdrawal. The answer to a new challenge is current.
  if (theirs.name_in_use && !was_reported) introduce_anew(peer);
  if (theirs.name_in_use && limit("own name doubled", alarm_interval)) {
    notice(Notice::Kind::name_doubled, "", options().name,
           describe_own_duplicate(peer, options().name));
  }
}

// ---- Clusters ----

// Of two that meet one follows the other, until all that belong together say the same: whoever is
// settled is followed, and otherwise the lesser number.
void Identities::follow_cluster(const transport::Introduction& theirs) {
  Badge& own = *context_.options.badge;
  const bool is_same = theirs.cluster == own.cluster;
  const bool follows = is_same ? theirs.settled && !own.settled
                               : theirs.settled || (!own.settled && theirs.cluster < own.cluster);
  if (theirs.cluster == 0 || !follows) return;
  own.cluster = theirs.cluster;
  own.settled = theirs.settled;
  introduce_anew();
}

void Identities::settle_cluster() {
  const Micros since = uses_.peers.together_since();
  if (!options().badge || options().badge->settled || since == never ||
      now() - since <
          std::max(options().settle_after, settle_intervals_min * options().exchange_interval)) {
    return;
  }
  context_.options.badge->settled = true;
  introduce_anew();
}

bool Identities::is_merged(std::uint64_t cluster) const {
  const SpaceReplica* members = uses_.spaces.find(members_space);
  if (members == nullptr || cluster == options().badge->cluster) return false;
  const MapView merged = members->document.root().map(merged_clusters_map);
  return merged.flag(std::to_string(cluster)).get() &&
         merged.flag(std::to_string(options().badge->cluster)).get();
}

Status Identities::merge_cluster(const std::string& name, const std::string& author) {
  const Peer* peer = uses_.peers.find(name);
  SpaceReplica* members = uses_.spaces.find(members_space);
  if (peer == nullptr || members == nullptr || peers_[*peer].cluster_refused_at == never) {
    return make_error(ErrorCode::not_found,
                      "this node has not refused a cluster at this peer; run the command on the "
                      "node whose `rejoin health` names it",
                      name);
  }
  const auto written =
      uses_.commits.transact(*members, author, "merges a cluster", [&](Transaction& transaction) {
        MapRef merged = transaction.root().map(merged_clusters_map);
        Status done = merged.flag(std::to_string(options().badge->cluster)).set(true);
        return done ? merged.flag(std::to_string(peers_[*peer].cluster)).set(true) : done;
      });
  if (written) peers_[*peer].cluster_refused_at = never;
  return written;
}

std::vector<std::string> Identities::refused_clusters(Now at) const {
  std::vector<std::string> texts;
  for (const Peer& peer : uses_.peers.all()) {
    const State& state = peers_[peer];
    if (state.cluster_refused_at == never || is_merged(state.cluster) ||
        at.monotonic - state.cluster_refused_at > flaws_told_for) {
      continue;
    }
    texts.push_back("refused '" + peer.name +
                    "', which belongs to another cluster that is named '" + options().cluster +
                    "'; if the two should be one, run `rejoin members --merge " + peer.name + "`");
  }
  return texts;
}

// ---- Copied disks ----

// The other one may go on with its own, or may have lost it with writes that nobody heard of: their
// dots would be used again.
void Identities::claim_disk() {
  Badge& badge = *context_.options.badge;
  const std::string owner = std::exchange(badge.owner, options().name);
  const bool is_own = owner.empty() || owner == options().name;
  if (badge.store == 0 || is_own) return;
  former_owner_ = owner;
  badge.store = 0;
  while (badge.store == 0) badge.store = context_.random.next();
  notice(Notice::Kind::disk_copied, "", owner,
         "this node's data directory belonged to, or was copied from, '" + owner +
             "'. This node is switching to new replica ids. Start new nodes with empty "
             "directories, not with copies");
}

// Whoever does not know yet whether its ids are its own gives them up; the other one, whose rights
// in bounded counters would be lost with them, need not. Where both know it, or neither, both do.
void Identities::look_for_copies(const Peer& peer, const transport::Introduction& theirs) {
  const std::uint64_t own = options().badge->store;
  if (own == 0) return;
  if (theirs.copied == own) {
    take_own_disk(peer,
                  "'" + peer.name + "' reports another node that uses this node's data directory");
  } else if (theirs.store == own && (!uses_.own_ids.are_all_certain() || theirs.owns_ids)) {
    take_own_disk(peer, "'" + peer.name + "' uses this node's data directory");
  }
}

void Identities::take_own_disk(const Peer& peer, const std::string& reason) {
  Badge& badge = *context_.options.badge;
  badge.store = 0;
  while (badge.store == 0) badge.store = context_.random.next();
  introduce_anew();
  notice(Notice::Kind::disk_copied, "", peer.name,
         reason +
             " or a copy of it. This node is switching to new replica ids. Start new nodes with "
             "empty directories, not with copies");
  uses_.own_ids.start_new_lineage("another node uses a copy of the data directory");
}

// ---- Two processes of one name ----

void Identities::note_twins(const Peer& twin, bool was_added) {
  // The first twin and the last one change what all the others must be told.
  const std::size_t processes = uses_.peers.processes_named_as(twin);
  const bool is_news_to_all = processes <= 2;
  for (const Peer& peer : twin.is_device ? uses_.peers.devices() : uses_.peers.all()) {
    if (peer.name != twin.name || peer.incarnation == 0) continue;
    if (!is_news_to_all && peer.slot != twin.slot) continue;
    introduce_anew(peer);
    uses_.peers.challenge(peer);
  }
  if (!was_added || !limit("doubled " + twin.name, alarm_interval)) return;
  notice(Notice::Kind::name_doubled, "", twin.name,
         describe_duplicate(std::max<std::size_t>(processes, 2), twin.name));
}

std::vector<std::string> Identities::duplicate_names() const {
  std::map<std::string, std::string> by_name;
  for (const Peer& peer : uses_.peers.all()) {
    if (!peer.alive) continue;
    if (peers_[peer].reports_our_name) {
      by_name[options().name] = describe_own_duplicate(peer, options().name);
    }
    if (!peer.is_twin || by_name.contains(peer.name)) continue;
    if (const std::size_t count = uses_.peers.processes_named_as(peer); count > 1) {
      by_name[peer.name] = describe_duplicate(count, peer.name);
    }
  }
  std::vector<std::string> texts;
  for (auto& [name, text] : by_name) texts.push_back(std::move(text));
  return texts;
}

// ---- What is told of a peer ----

void Identities::reject(const std::string& to, std::uint64_t process, ErrorCode code,
                        std::string reason) {
  if (reason.size() > transport::reject_reason_bytes_max) {
    reason.resize(transport::reject_reason_bytes_max);
    while (!is_valid_utf8(reason)) reason.pop_back();
  }
  ++counters().messages_rejected;
  if (!limit("reject " + to, notice_interval)) return;
  notice(Notice::Kind::rejected, "", to, reason);
  note_refusal(to, reason);
  uses_.sender.send_to_stranger(to, process, transport::Reject{code, reason});
}

void Identities::note_refusal(const std::string& name, const std::string& why) {
  const Peer* peer = uses_.peers.find(name);
  if (peer && (why.empty() || !peer->alive)) peers_[*peer].refusal = why;
}

void Identities::note_flaw(const Peer& peer, const std::string& what) {
  peers_[peer].flaw = what;
  peers_[peer].flaw_at = now();
}

std::string Identities::trouble_with(const Peer& peer, Now at) const {
  const State& state = peers_[peer];
  if (!state.flaw.empty() && at.monotonic - state.flaw_at < flaws_told_for) return state.flaw;
  if (const std::size_t count = uses_.peers.processes_named_as(peer); count > 1) {
    return describe_duplicate(count, peer.name);
  }
  if (peer.alive && state.reports_our_name) return describe_own_duplicate(peer, options().name);
  return peer.alive ? "" : state.refusal;
}

}  // namespace rejoin::node
