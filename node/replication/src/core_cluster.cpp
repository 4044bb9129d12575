// What a core reports about itself, its peers and the cluster.
#include <algorithm>
#include <iterator>
#include <set>

#include "core_impl.h"
#include "host/hosting.h"
#include "replica/catch_up_status.h"
#include "replica/collection.h"

namespace rejoin::node {

namespace {

// The members that have held up garbage collection or expiry for `member_away_after`.
std::vector<std::string> blocking_members(const Part& node, const NodeView& view,
                                          const MemberList& members, const ReplicaSet& holders,
                                          const Catalog& catalog, const Driver& driver) {
  std::vector<std::string> names;
  for (const std::string& member : holders.names()) {
    const Peer* peer = view.peers.find(member);
    const bool is_missed = members.has_overlay() && members.life_of(member) != Life::alive;
    const bool is_away =
        is_missed ? node.now() - members.liveness.since(member) >= node.options().member_away_after
                  : !members.has_overlay() && view.peers.is_away(peer);
    if (member == node.options().name || !is_away || view.peers.awaits_upgrade(member)) continue;
    const auto waits_for_it = [&](const auto& space) {
      return space->replica.kind == Replica::Kind::user &&
             (driver.ask(*space, collection::is_held_up_by, member) ||
              ((is_missed || peer) && has_due_expiries(space->replica.document())));
    };
    if (std::ranges::any_of(catalog.all(), waits_for_it)) names.push_back(member);
  }
  return names;
}

// Empty unless a node has been refused for its protocol version within the last minute.
std::string describe_other_protocols(const Part& node, const PeerTable& peers) {
  constexpr std::size_t names_max = 5;
  std::string names;
  std::size_t count = 0;
  for (const auto& [name, refused_at] : peers.other_protocols) {
    if (node.now() - refused_at > std::chrono::minutes(1) || ++count > names_max) continue;
    names.append(count > 1 ? ", '" : "'").append(name).append("'");
  }
  if (count == 0) return {};
  if (count > names_max) names += " and " + std::to_string(count - names_max) + " more";
  return "refused " + names + " for another protocol version than " +
         std::to_string(transport::protocol_version) +
         "; writes on both sides will merge when all nodes run the same release";
}

bool has_unsent_writes(const Replica& replica, const PeerTable& peers) {
  const Document& document = replica.document();
  const auto is_own = [&](const auto& entry) { return entry.first.is_kin_of(document.self()); };
  return std::ranges::any_of(peers.all(), [&](const Peer& hub) {
    const Progress* progress = replica.find(hub);
    return hub.alive && progress && !progress->writer.is_nil() &&
           std::ranges::any_of(progress->applied().lacks_of(document.clock()), is_own);
  });
}

}  // namespace

const CoreCounters& Core::counters() const { return impl_->context.counters; }
const CoreOptions& Core::options() const { return impl_->context.options; }
const std::optional<Badge>& Core::badge() const { return options().badge; }

// ---- Peers and members ----

bool Core::is_in_doubt(const std::string& name) const {
  const Peer* peer = impl_->peers.find(name);
  return peer && PeerTable::is_in_doubt(*peer);
}

bool Core::is_metered(const std::string& name) const {
  const Peer* peer = impl_->peers.find(name);
  return peer && peer->idle.is_metered();
}

std::vector<MemberStatus> Core::members() const {
  const MemberList& list = impl_->members;
  std::vector<MemberStatus> members;
  for (const auto& [name, text] : list.entries) {
    const MemberEntry entry(text);
    const Peer* peer = impl_->peers.find(name);
    members.push_back({name, std::string(entry.endpoint), std::string(entry.region), entry.leaf,
                       peer && peer->is(Standing::neighbour), list.life_of(name)});
    if (list.has_overlay() || name == options().name) continue;
    MemberStatus& member = members.back();
    member.neighbour = member.is_watched =
        peer && (peer->alive || peer->configured || peer->belongs);
    if (member.is_watched && !peer->alive) member.life = Life::dead;
  }
  for (std::string& name : impl_->absences.absent_leaves()) {
    const auto place = std::ranges::lower_bound(members, name, {}, &MemberStatus::name);
    members.insert(place, {std::move(name), "", "", true, false, Life::dead});
  }
  return members;
}

std::vector<AffinityCandidate> Core::affinity_candidates() const {
  std::vector<AffinityCandidate> candidates;
  if (impl_->members.has_overlay()) {
    for (const auto& [name, text] : impl_->members.entries) {
      const MemberEntry entry(text);
      if (!entry.leaf)
        candidates.push_back(
            {name, std::string(entry.region), impl_->members.life_of(name) == Life::alive});
    }
    return candidates;
  }
  candidates.push_back({options().name, "", true});
  for (const Peer& peer : impl_->peers.all()) {
    if (peer.policy.primary) candidates.push_back({peer.name, "", peer.alive});
  }
  return candidates;
}

std::vector<std::string> Core::neighbours() const {
  std::vector<std::string> names;
  for (const Peer& peer : impl_->peers.all()) {
    if (peer.configured && peer.policy.primary && peer.is(Standing::neighbour))
      names.push_back(peer.name);
  }
  return names;
}

// ---- Clocks ----

std::vector<ClockFlaw> Core::wrong_clocks(Now now) const { return impl_->clocks.wrong(now); }

std::vector<std::string> Core::repaired_clocks(Now now) const {
  return impl_->clocks.repaired(now);
}

std::uint64_t Core::trusted_millis(Now now) const { return impl_->timekeeper.at(now).millis(); }

std::optional<ClockFlaw> Core::doubted_clock(Now now) const {
  return impl_->timekeeper.at(now).describe(options().name, impl_->timekeeper.has_peers());
}

// ---- Problems ----

std::vector<std::string> Core::peer_problems(Now now) const {
  std::vector<std::string> problems = impl_->identities.duplicate_names();
  // Every anti-entropy round finds a divergence again, until it is repaired.
  constexpr int alarm_intervals = 30;
  if (const std::optional<Micros>& at = impl_->context.diverged_at;
      at && now.monotonic - *at < alarm_intervals * options().exchange_interval) {
    problems.emplace_back(
        "the state diverged from a peer with an equal clock; see the log for the space and peer");
  }
  if (std::string limit = impl_->neighbours.leaf_limit_problem(now); !limit.empty())
    problems.push_back(std::move(limit));
  std::ranges::move(impl_->identities.refused_clusters(now), std::back_inserter(problems));
  if (impl_->devices.may_lack_revocations)
    problems.push_back(std::string("this hub ") + unconfirmed_restore_text);
  std::ranges::move(impl_->debt_ledger.problems(), std::back_inserter(problems));
  for (const std::string& member :
       blocking_members(impl_->node, impl_->view, impl_->members, impl_->all_members,
                        impl_->catalog, impl_->driver)) {
    std::string& text =
        problems.emplace_back("garbage collection and expiry have been blocked by '" + member);
    text +=
        "' for longer than member_away_after_ms; start it, or remove it with `rejoin members "
        "--remove " +
        member + "`";
  }
  for (const auto& space : impl_->catalog.all()) {
    const Replica& replica = space->replica;
    if (const auto catch_up = copy_status(replica, now.monotonic);
        catch_up && catch_up->phase == CatchUpStatus::Phase::waiting_for_disk) {
      problems.push_back("'" + replica.name + "' cannot catch up with '" + catch_up->peer +
                         "', and is " + catch_up->to_string());
    }
    if (impl_->local_held.has_any(replica.name)) {
      problems.push_back("values of '" + replica.name +
                         "' that the hubs do not have are held here; see `rejoin held list`");
    }
    if (!impl_->node.is_read_only(replica.name) || !has_unsent_writes(replica, impl_->peers))
      continue;
    problems.push_back(
        "the space '" + replica.name +
        "' is read-only on this device, but has local writes from before that; allow "
        "them in the hub's rule, or discard them with `rejoin space drop --discard`");
  }
  return problems;
}

std::vector<std::string> Core::remarks() const {
  std::vector<std::string> texts = impl_->recovery.remarks();
  if (std::string refused = describe_other_protocols(impl_->node, impl_->peers); !refused.empty())
    texts.push_back(std::move(refused));
  std::ranges::move(impl_->identities.refused_members(), std::back_inserter(texts));
  for (const std::string& name : impl_->devices.known_names()) {
    const Status site = impl_->devices.check_site(options().devices, name);
    if (site) continue;
    texts.push_back("devices with ambiguous names are refused, such as '" + name +
                    "': " + site.error().message);
    break;
  }
  if (counters().divergences > 0) {
    texts.emplace_back(
        "a state has diverged since this node started; `rejoin held list` shows the values that "
        "a repair has replaced");
  }
  for (const std::string& hub : impl_->membership.hubs_with_other_rules()) {
    texts.push_back("the hub '" + hub +
                    "' has other [[devices]] rules or another member_away_after_ms than this one; "
                    "make them equal, and restart the hub that you have changed");
  }
  return texts;
}

// A hub's devices could not answer before, so by default it continues to wait for them.
Status Core::confirm_restore(Now now, bool releases_rights) {
  return impl_->run(now, [&]() -> Status {
    Status confirmed = impl_->recovery.confirm(releases_rights || options().devices.empty());
    return impl_->devices.may_lack_revocations ? impl_->registry.confirm_revocations() : confirmed;
  });
}

}  // namespace rejoin::node
