#include "measure/races.h"

#include <algorithm>

#include "rejoin/crdt/history.h"

namespace rejoin::simulation {

void Races::committed(NodeIndex node, const std::string& space, const Event& event,
                      const Document& document, Duration now, Measurements& into) {
  auto& registers = standing_[space];
  const auto is_seen = [&](const Write& write) {
    return document.seen(write.dot.replica) >= write.dot.sequence;
  };
  for (const Written& written : writes_of(event)) {
    const bool is_register = written.path.type() == Type::reg;
    if (!is_register && written.kind != Written::Kind::remove_below) continue;
    for (auto below = registers.lower_bound(written.path);
         below != registers.end() && below->first.starts_with(written.path);) {
      std::erase_if(below->second, is_seen);
      below = below->second.empty() ? registers.erase(below) : std::next(below);
    }
    if (written.kind != Written::Kind::put) continue;
    std::vector<Write>& rivals = registers[written.path];
    ++into.register_writes;
    if (!rivals.empty()) ++into.concurrent_writes;
    const auto best = std::ranges::max_element(rivals, {}, &Write::time);
    if (best != rivals.end() && best->time.millis() > event.time().millis()) {
      const ClockWins first{0, space + ' ' + written.path.to_string(), best->at, now};
      ++into.clock_wins.try_emplace({best->node, node}, first).first->second.count;
    }
    rivals.push_back({node, written.first, event.time(), now});
  }
}

void Races::forget_lost(const Commits& commits) {
  const auto is_lost = [&](const Write& write) {
    const auto from_then = commits.writers().at(write.dot.replica).after(write.dot.sequence - 1);
    return from_then.empty() || from_then.front().crash != 0;
  };
  for (auto& [space, registers] : standing_) {
    for (auto& [path, writes] : registers) std::erase_if(writes, is_lost);
  }
}

}  // namespace rejoin::simulation
