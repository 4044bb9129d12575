#include "links/identities.h"

#include <algorithm>
#include <map>
#include <utility>

#include "members/member_space.h"

namespace rejoin::node {

namespace {

constexpr Micros alarm_interval = std::chrono::minutes(1);
constexpr Micros flaws_reported_for = std::chrono::minutes(1);
// A new cluster number travels one link per exchange interval, and must reach all nodes first.
constexpr int settle_intervals_min = 20;
constexpr char rename_advice[] = "; stop one of them, or give each its own name";
constexpr char copy_advice[] =
    " new replica ids. Start new nodes with empty directories, not with copies";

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

// The former owner may still run, or may have lost writes whose dots would be used again.
Identities::Identities(Context& context, const Uses& uses) : Part(context), uses_(uses) {
  if (!options().badge) return;
  const std::string owner = std::exchange(identity().owner, options().name);
  const bool is_own = owner.empty() || owner == options().name;
  if (identity().store == 0 || is_own) return;
  former_owner_ = owner;
  identity().store = random_nonzero();
  notice(Notice::Kind::disk_copied, "", owner,
         "this node's data directory belonged to, or was copied from, '" + owner +
             "'. This node is switching to" + copy_advice);
}

// ---- Introductions ----

// Two settled clusters do not belong together, because they would have met long ago.
bool Identities::admits(const Peer& peer, std::uint64_t process,
                        const transport::Introduction& theirs) {
  const std::optional<Badge>& own = options().badge;
  Peer::Identity& state = uses_.peers.edit(peer).identity;
  state.cluster = theirs.cluster;
  state.cluster_refused_at = never;
  if (!own || theirs.cluster == own->cluster || !theirs.settled || !own->settled ||
      uses_.hellos.is_merged(theirs.cluster)) {
    return true;
  }
  state.cluster_refused_at = now();
  uses_.hellos.reject(
      peer.name, process, ErrorCode::invalid_argument,
      "'" + peer.name + "' and '" + options().name +
          "' belong to two different clusters that are both named '" + options().cluster +
          "'; correct the peer address that connects them, or run `rejoin members --merge " +
          peer.name + "` on '" + options().name + "'");
  return false;
}

void Identities::note_store(const Peer& peer, const transport::Introduction& theirs,
                            bool is_of_peer) {
  if (is_of_peer) {
    uses_.peers.edit(peer).identity.store = theirs.store;
    uses_.peers.edit(peer).identity.owns_ids = theirs.owns_ids;
  }
  // Reported at once, because the peer may change its store number before it is confirmed.
  if (!options().badge || theirs.store == 0 || theirs.store != identity().store ||
      !uses_.hellos.owns_all_ids() || !limit("copied " + peer.name, alarm_interval)) {
    return;
  }
  notice(Notice::Kind::disk_copied, "", peer.name,
         "'" + peer.name + "' uses this node's data directory or a copy of it, and will switch to" +
             copy_advice);
}

void Identities::meet(const Peer& peer, const transport::Introduction& theirs) {
  follow_cluster(theirs);
  Peer::Identity& state = uses_.peers.edit(peer).identity;
  // It may have answered a hello from before this node adopted another cluster number. Each would
  // then settle with its own, and they would refuse each other for ever.
  const std::uint64_t own = identity().cluster;
  if (own != 0 && theirs.cluster != 0 && theirs.cluster != own &&
      !uses_.hellos.is_merged(theirs.cluster)) {
    state.is_introduced = false;
  }
  look_for_copies(peer, theirs);
  const bool was_reported = std::exchange(state.reports_our_name, theirs.name_in_use);
  // The report may have been overtaken by its withdrawal. The answer to a new challenge is current.
  if (theirs.name_in_use && !was_reported) uses_.hellos.introduce_again(peer);
  if (theirs.name_in_use && limit("own name doubled", alarm_interval)) {
    notice(Notice::Kind::name_doubled, "", options().name,
           describe_own_duplicate(peer, options().name));
  }
}

// The node that is in doubt about its ids gives them up, so that the other keeps its escrow rights.
// If both or neither are in doubt, both do.
void Identities::look_for_copies(const Peer& peer, const transport::Introduction& theirs) {
  const std::uint64_t own = identity().store;
  const bool is_reported = theirs.copied == own;
  const bool yields =
      is_reported || (theirs.store == own && (!uses_.hellos.owns_all_ids() || theirs.owns_ids));
  if (own == 0 || !yields) return;
  identity().store = random_nonzero();
  uses_.hellos.introduce_again();
  notice(Notice::Kind::disk_copied, "", peer.name,
         "'" + peer.name + (is_reported ? "' reports another node that uses" : "' uses") +
             " this node's data directory or a copy of it. This node is switching to" +
             copy_advice);
  uses_.succession.start_new_lineage("another node uses a copy of the data directory");
}

// ---- Clusters ----

// Nodes converge on one cluster number: a settled one wins, and otherwise the smaller one.
void Identities::follow_cluster(const transport::Introduction& theirs) {
  Badge& own = identity();
  const bool follows = theirs.cluster == own.cluster
                           ? theirs.settled && !own.settled
                           : theirs.settled || (!own.settled && theirs.cluster < own.cluster);
  if (theirs.cluster == 0 || !follows) return;
  own.cluster = theirs.cluster;
  own.settled = theirs.settled;
  uses_.hellos.introduce_again();
}

void Identities::settle_cluster() {
  const Micros since = uses_.peers.connected_since;
  if (!options().badge || identity().settled || since == never ||
      now() - since <
          std::max(options().settle_after, settle_intervals_min * options().exchange_interval)) {
    return;
  }
  identity().settled = true;
  uses_.hellos.introduce_again();
}

Status Identities::merge_cluster(const std::string& name, const std::string& author) {
  const Peer* peer = uses_.peers.find(name);
  OpenSpace* members = uses_.catalog.member_list();
  if (peer == nullptr || members == nullptr || peer->identity.cluster_refused_at == never) {
    return make_error(ErrorCode::not_found,
                      "this node has not refused a cluster at this peer; run the command on the "
                      "node whose `rejoin health` names it",
                      name);
  }
  const auto written =
      uses_.driver.write(*members, author, "merges a cluster", [&](Transaction& transaction) {
        MapRef merged = transaction.root().map(merged_clusters_map);
        Status done = merged.flag(std::to_string(identity().cluster)).set(true);
        return done ? merged.flag(std::to_string(peer->identity.cluster)).set(true) : done;
      });
  if (written) uses_.peers.edit(*peer).identity.cluster_refused_at = never;
  return written;
}

// ---- Twins ----

void Identities::note_twins(const Peer& twin, bool was_added) {
  // The first twin and the last one change what all the others must be told.
  const std::size_t processes = uses_.peers.processes_named_as(twin);
  const bool is_news_to_all = processes <= 2;
  for (const Peer& peer : twin.policy.trusted ? uses_.peers.all() : uses_.peers.devices()) {
    if (peer.name != twin.name || peer.incarnation == 0) continue;
    if (!is_news_to_all && peer.slot != twin.slot) continue;
    uses_.hellos.introduce_again(peer);
    uses_.hellos.challenge(peer);
  }
  if (!was_added || !limit("doubled " + twin.name, alarm_interval)) return;
  notice(Notice::Kind::name_doubled, "", twin.name,
         describe_duplicate(std::max<std::size_t>(processes, 2), twin.name));
}

// ---- Diagnostics ----

std::vector<std::string> Identities::refused_clusters(Now at) const {
  std::vector<std::string> texts;
  for (const Peer& peer : uses_.peers.all()) {
    const Peer::Identity& state = peer.identity;
    if (state.cluster_refused_at == never || uses_.hellos.is_merged(state.cluster) ||
        at.monotonic - state.cluster_refused_at > flaws_reported_for) {
      continue;
    }
    texts.push_back("refused '" + peer.name +
                    "', which belongs to another cluster that is named '" + options().cluster +
                    "'; if the two should be one, run `rejoin members --merge " + peer.name + "`");
  }
  return texts;
}

std::vector<std::string> Identities::refused_members() const {
  std::vector<std::string> texts;
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.last_message <= peer.last_heard || now() - peer.last_message > flaws_reported_for ||
        !uses_.hellos.is_removed(peer.name)) {
      continue;
    }
    texts.push_back("refused '" + peer.name + "', which was removed from the cluster; stop it, " +
                    "or let it in again with `rejoin members --admit " + peer.name + "`");
  }
  return texts;
}

std::vector<std::string> Identities::duplicate_names() const {
  std::map<std::string, std::string> by_name;
  for (const Peer& peer : uses_.peers.all()) {
    if (!peer.alive) continue;
    if (peer.identity.reports_our_name)
      by_name[options().name] = describe_own_duplicate(peer, options().name);
    if (peer.policy.primary || by_name.contains(peer.name)) continue;
    if (const std::size_t count = uses_.peers.processes_named_as(peer); count > 1) {
      by_name[peer.name] = describe_duplicate(count, peer.name);
    }
  }
  std::vector<std::string> texts;
  texts.reserve(by_name.size());
  for (auto& [name, text] : by_name) texts.push_back(std::move(text));
  return texts;
}

std::string Identities::trouble_with(const Peer& peer, Now at) const {
  if (!peer.flaw.empty() && at.monotonic - peer.flaw_at < flaws_reported_for) return peer.flaw;
  if (const std::size_t count = uses_.peers.processes_named_as(peer); count > 1) {
    return describe_duplicate(count, peer.name);
  }
  if (peer.alive && peer.identity.reports_our_name)
    return describe_own_duplicate(peer, options().name);
  return peer.alive ? "" : peer.refusal;
}

}  // namespace rejoin::node
