#include "engine/peers/contacts.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "engine/monitoring/log.h"

namespace rejoin::node {
namespace {

// Of so many reasons at a time for which somebody is refused, each is logged.
constexpr std::size_t refusals_logged_max = 10;

std::string key_remedy(const NodeOptions& options) {
  if (!options.key_file.empty()) return "correct [keys] on the misconfigured node and reload";
  return "give both nodes the same key_file, which `rejoin keys FILE` creates";
}

}  // namespace

Contacts::Contacts(const NodeOptions& options, LogQueue& log)
    : options_(options), log_(log), known_(options.directory, options.sync_every) {}

void Contacts::note(const std::map<std::string, std::string>& not_found,
                    const transport::KeyTroubles& keys) {
  for (const auto& [peer, reason] : not_found) {
    if (not_found_.contains(peer)) continue;
    log_.write({log_warn, "peer_not_found",
                "cannot connect to peer " + peer + ", will keep retrying: " + reason, "", peer});
  }
  if (keys.check != keys_.check) {
    log_.write(
        keys.check.empty()
            ? LogEntry{log_info, "keys_checked", "key verification is working again"}
            : LogEntry{log_error, "keys_unchecked",
                       "cannot verify keys; rejecting all incoming connections: " + keys.check});
  }
  for (const auto& [peer, trouble] : keys.peers) {
    if (keys_.peers.contains(peer)) continue;
    log_.write({log_warn, "wrong_key",
                "no connection to peer " + peer + ": " + trouble + "; " + key_remedy(options_), "",
                peer});
  }
  for (const auto& [reason, last] : keys.refused) {
    if (keys_.refused.contains(reason)) continue;
    if (keys.refused.size() > refusals_logged_max) break;
    log_.write({log_warn, "refused",
                "refused a connection: " + reason + "; if that node belongs to this cluster, " +
                    key_remedy(options_)});
  }
  not_found_ = not_found;
  keys_ = keys;
}

LinkTroubles Contacts::troubles(const Core& core) const {
  LinkTroubles troubles{keys_, {}};
  for (const auto& [name, key] : options_.keys) troubles.missing.insert(name);
  for (const auto& [name, endpoint] : options_.peers) troubles.missing.insert(name);
  const KnownHubs hubs = core.grant() ? core.known_hubs() : KnownHubs();
  for (const auto& [name, hub] : hubs) troubles.missing.insert(name);
  for (const std::string& name : core.neighbours()) troubles.missing.insert(name);
  for (const MemberStatus& member : core.members()) {
    if (member.is_watched && member.life == transport::Life::alive) {
      troubles.missing.erase(member.name);
    } else if (known_.heard_at(member.name, 0)) {
      troubles.missing.insert(member.name);
    }
  }
  std::erase_if(troubles.missing, [&](const std::string& name) {
    const bool has_hub = core.grant() && !core.neighbours().empty() && !keys_.peers.contains(name);
    const bool was_withdrawn = core.grant() && options_.peers.contains(name) && !hubs.contains(name);
    return has_hub || was_withdrawn || permissions_of(core.options().devices, name).has_value();
  });
  troubles.missing.erase(options_.name);
  troubles.missing.erase(transport::any_node);
  return troubles;
}

std::vector<PeerStatus> Contacts::absent(const Core& core, Now now) const {
  std::vector<PeerStatus> absent;
  for (const MemberStatus& member : core.members()) {
    const std::optional<std::uint64_t> heard_at = known_.heard_at(member.name, now.wall_millis);
    const bool is_missed =
        member.is_watched ? member.life == transport::Life::dead : heard_at.has_value();
    if (!is_missed) continue;
    PeerStatus& peer = absent.emplace_back();
    peer.name = member.name;
    if (heard_at) peer.silent_millis = std::max<std::uint64_t>(1, now.wall_millis - *heard_at);
  }
  return absent;
}

SpaceStatus Contacts::status_with(const Core& core, const std::string& space, Now now,
                                  const std::vector<PeerStatus>& absent) const {
  SpaceStatus status = core.status(space, now);
  for (PeerStatus& peer : status.peers) {
    if (peer.alive) continue;
    const auto seed = options_.peers.find(peer.name);
    if (options_.overlay && seed != options_.peers.end() && peer.trouble.empty() &&
        !peer.was_heard()) {
      peer.trouble = "no response from " + seed->second + "; start that node, or correct [peers]";
    }
    for (const auto* reasons : {&not_found_, &keys_.peers}) {
      if (const auto found = reasons->find(peer.name); found != reasons->end()) {
        peer.trouble = found->second;
      }
    }
  }
  for (const PeerStatus& gone : absent) {
    const auto listed = std::ranges::find(status.peers, gone.name, &PeerStatus::name);
    if (listed == status.peers.end()) {
      status.peers.push_back(gone);
      status.peers.back().lag = status.clock.distance_beyond(Clock());
    } else if (!listed->was_heard()) {
      listed->silent_millis = gone.silent_millis;
    }
  }
  return status;
}

SpaceStatus Contacts::status(const Core& core, const std::string& space, Now now) const {
  return status_with(core, space, now, absent(core, now));
}

std::vector<SpaceStatus> Contacts::status(const Core& core, const std::vector<std::string>& spaces,
                                          Now now) const {
  const std::vector<PeerStatus> gone = absent(core, now);
  std::vector<SpaceStatus> all;
  all.reserve(spaces.size());
  for (const std::string& name : spaces) all.push_back(status_with(core, name, now, gone));
  return all;
}

}  // namespace rejoin::node
