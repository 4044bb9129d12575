#include "engine/peers/known_peers.h"

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>

#include "rejoin/node/replace_file.h"
#include "wire/message.h"

namespace rejoin::node {
namespace {

constexpr std::size_t peers_max = 1000;
constexpr std::chrono::milliseconds save_interval_min = std::chrono::minutes(10);
// Replacing the file costs the flash more than the sync at the end of a window.
constexpr int sync_windows_a_save = 60;

std::string known_peers_file(const std::string& directory) { return directory + "/peers.json"; }

}  // namespace

KnownPeers::KnownPeers(const std::string& directory, std::chrono::milliseconds sync_every)
    : save_interval_ms_(std::max(save_interval_min, sync_windows_a_save * sync_every).count()) {
  if (directory.empty()) return;
  std::ifstream file(known_peers_file(directory));
  const auto kept = nlohmann::json::parse(file, nullptr, false);
  if (!kept.is_object()) return;
  for (const auto& [name, heard_at] : kept.items()) {
    if (heard_at.is_number_unsigned() && transport::is_valid_name(name)) {
      peers_[name].heard_at = heard_at;
    }
  }
}

void KnownPeers::up(const std::string& peer, std::uint64_t now) {
  const auto [found, is_new] = peers_.try_emplace(peer);
  found->second = {now, true};
  names_changed_ = names_changed_ || is_new;
  if (peers_.size() > peers_max) make_room();
}

void KnownPeers::down(const std::string& peer, std::uint64_t now) {
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return;
  found->second = {now, false};
  times_changed_ = true;
}

void KnownPeers::missed(const std::string& peer, std::uint64_t now) {
  Peer& known = peers_[peer];
  if (!known.is_up) known.heard_at = now;
  times_changed_ = true;
  if (peers_.size() > peers_max) make_room();
}

bool KnownPeers::forget(const std::string& peer) {
  const bool was_known = peers_.erase(peer) > 0;
  names_changed_ = names_changed_ || was_known;
  return was_known;
}

std::optional<std::uint64_t> KnownPeers::heard_at(const std::string& peer,
                                                  std::uint64_t now) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return std::nullopt;
  return found->second.is_up ? now : std::min(now, found->second.heard_at);
}

std::map<std::string, std::uint64_t> KnownPeers::heard_at(std::uint64_t now) const {
  std::map<std::string, std::uint64_t> all;
  for (const auto& [name, peer] : peers_) all.emplace(name, *heard_at(name, now));
  return all;
}

std::optional<std::string> KnownPeers::take_changes(std::uint64_t now, bool is_last) {
  if (!names_changed_ && !is_last && now - saved_at_ < save_interval_ms_) return std::nullopt;
  const bool any_up = std::ranges::any_of(peers_, [](const auto& one) { return one.second.is_up; });
  if (!names_changed_ && !times_changed_ && !any_up) return std::nullopt;
  names_changed_ = times_changed_ = false;
  saved_at_ = now;
  return nlohmann::json(heard_at(now)).dump() + "\n";
}

Status KnownPeers::save(const std::string& directory, const std::string& text) {
  return replace_file(known_peers_file(directory), text, Readers::owner);
}

// The one that was silent for longest goes.
void KnownPeers::make_room() {
  peers_.erase(std::ranges::min_element(peers_, {}, [](const auto& one) {
    return std::pair(one.second.is_up, one.second.heard_at);
  }));
}

}  // namespace rejoin::node
