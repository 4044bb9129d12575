#include "measure/cuts.h"

#include <algorithm>
#include <utility>

namespace rejoin::simulation {

namespace {

bool keeps_apart(FaultKind kind) {
  return is_of_two(kind) || kind == FaultKind::partition || kind == FaultKind::crash ||
         kind == FaultKind::disk_loss || kind == FaultKind::pause ||
         kind == FaultKind::other_version || kind == FaultKind::disk_failure ||
         kind == FaultKind::memory_pressure;
}

}  // namespace

Cuts::Cuts(const Hosts& hosts, HostServices& services, const Commits& commits, Neighbours ways)
    : hosts_(hosts),
      services_(services),
      commits_(commits),
      ways_(std::move(ways)),
      connected_since_(hosts.size() * hosts.size()) {
  look_soon();
}

void Cuts::began(std::uint64_t id, const PlannedFault& fault) {
  if (!keeps_apart(fault.kind)) return;
  Active& active = active_[id] = {cuts_.size(), {}};
  for (const std::string& name : fault.nodes) active.nodes.insert(services_.index_of.at(name));
  cuts_.push_back({fault});
  cuts_.back().fault.at = services_.queue.now();
  look_soon();
}

void Cuts::ended(std::uint64_t id) {
  const auto active = active_.extract(id);
  if (active.empty()) return;
  PlannedFault& fault = cuts_[active.mapped().cut].fault;
  fault.lasts = services_.queue.now() - fault.at;
  just_ended_.push_back(active.mapped());
  look_soon();
}

// When all has happened that happens at this time.
void Cuts::look_soon() {
  if (!std::exchange(will_look_, true)) services_.queue.after(Duration(0), [this] { look(); });
}

bool Cuts::are_apart(NodeIndex a, NodeIndex b) const {
  if (!hosts_[a]->up() || !hosts_[b]->up()) return true;
  return std::ranges::any_of(active_, [&](const auto& entry) {
    const Active& fault = entry.second;
    const std::size_t struck = fault.nodes.count(a) + fault.nodes.count(b);
    return struck == (is_of_two(cuts_[fault.cut].fault.kind) ? 2 : 1);
  });
}

std::vector<NodeIndex> Cuts::find_islands() const {
  const NodeIndex none = hosts_.size();
  std::vector<NodeIndex> island(hosts_.size(), none);
  for (NodeIndex first = 0; first < hosts_.size(); ++first) {
    if (island[first] != none) continue;
    island[first] = first;
    for (std::vector<NodeIndex> next{first}; !next.empty();) {
      const NodeIndex node = next.back();
      next.pop_back();
      for (const NodeIndex other : ways_[node]) {
        if (island[other] != none || are_apart(node, other)) continue;
        island[other] = first;
        next.push_back(other);
      }
    }
  }
  return island;
}

void Cuts::look() {
  will_look_ = false;
  island_ = find_islands();
  for (NodeIndex a = 0; a < hosts_.size(); ++a) {
    for (NodeIndex b = 0; b < hosts_.size(); ++b) {
      Duration& since = connected_since_[a * hosts_.size() + b];
      since = island_[a] == island_[b] ? std::min(since, services_.queue.now()) : Duration::max();
    }
  }
  // Whom a new fault keeps away is waited for at the end of that one.
  std::erase_if(mending_, [&](Mending& mending) {
    const auto island = common_island(mending.of);
    if (!island) {
      conclude(mending.of, Cut::Outcome::cut_again);
      return true;
    }
    const std::vector<Clock> known = known_on(*island);
    for (std::size_t i = 0; i < known.size(); ++i) mending.wanted[i].meet(known[i]);
    std::erase_if(mending.waiting, [&](NodeIndex node) { return island_[node] != island; });
    return false;
  });
  for (const Active& fault : std::exchange(just_ended_, {})) begin_mending(fault);
  for (const auto& host : hosts_) clock_moved(*host);
}

// On which both sides of the fault are.
std::optional<NodeIndex> Cuts::common_island(const Active& fault) const {
  const bool is_of_a_link = is_of_two(cuts_[fault.cut].fault.kind);
  for (const NodeIndex node : fault.nodes) {
    for (NodeIndex other = 0; other < hosts_.size(); ++other) {
      const bool is_across = other != node && fault.nodes.contains(other) == is_of_a_link;
      if (is_across && island_[other] == island_[node]) return island_[node];
    }
  }
  return std::nullopt;
}

std::vector<Clock> Cuts::known_on(NodeIndex island) const {
  std::vector<Clock> known(services_.spaces.size());
  for (const auto& host : hosts_) {
    if (island_[host->index()] != island) continue;
    for (std::size_t i = 0; i < known.size(); ++i) {
      known[i].join(host->document(services_.spaces[i].name).clock_with_retired());
    }
  }
  return known;
}

void Cuts::begin_mending(const Active& fault) {
  const auto island = common_island(fault);
  if (!island) return conclude(fault, Cut::Outcome::still_apart);
  Mending mending{fault, known_on(*island)};
  for (NodeIndex node = 0; node < hosts_.size(); ++node) {
    if (island_[node] != island) continue;
    mending.waiting.insert(node);
    cuts_[fault.cut].behind = std::max(cuts_[fault.cut].behind, lacking(node, mending));
  }
  mending_.push_back(std::move(mending));
}

std::uint64_t Cuts::lacking(NodeIndex node, const Mending& mending) const {
  std::uint64_t commits = 0;
  for (std::size_t i = 0; i < mending.wanted.size(); ++i) {
    if (!services_.spaces[i].is_at(node)) continue;
    const Document& document = hosts_[node]->document(services_.spaces[i].name);
    for (const auto& [id, last] : mending.wanted[i]) {
      const auto writer = commits_.writers().find(id);
      if (writer == commits_.writers().end()) continue;
      commits += writer->second.between(document.seen(id), last).size();
    }
  }
  return commits;
}

void Cuts::clock_moved(const Host& host) {
  std::erase_if(mending_, [&](Mending& mending) {
    if (mending.waiting.contains(host.index()) && lacking(host.index(), mending) == 0) {
      mending.waiting.erase(host.index());
    }
    if (mending.waiting.empty()) conclude(mending.of, Cut::Outcome::agreed);
    return mending.waiting.empty();
  });
}

void Cuts::conclude(const Active& fault, Cut::Outcome outcome) {
  Cut& cut = cuts_[fault.cut];
  cut.outcome = outcome;
  cut.took = services_.queue.now() - cut.fault.at - cut.fault.lasts;
}

}  // namespace rejoin::simulation
