#include "measure/measurements.h"

#include <algorithm>

#include "wording/amounts.h"

namespace rejoin::simulation {

void Delays::add(const Delays& other) {
  all.add(other.all);
  connected.add(other.connected);
  never += other.never;
}

Delays Measurements::delays_between(const std::set<NodeIndex>& from,
                                    const std::set<NodeIndex>& at) const {
  Delays sum;
  for (const NodeIndex writer : from) {
    for (const NodeIndex reader : at) {
      if (const auto found = delays.find({writer, reader}); found != delays.end()) {
        sum.add(found->second);
      }
    }
  }
  return sum;
}

LinkBytes Measurements::bytes_at(NodeIndex node, const std::vector<Place>& places) const {
  const auto is_here = [&](NodeIndex other) {
    return places[other].radio.value_or(other) == places[node].radio.value_or(node);
  };
  LinkBytes sum;
  for (const auto& [link, bytes] : links) {
    if (is_here(link.first) == is_here(link.second)) continue;
    for (const auto& [kind, of_kind] : bytes.kinds) sum.add(kind, of_kind);
    sum.days.resize(std::max(sum.days.size(), bytes.days.size()));
    for (std::size_t day = 0; day < bytes.days.size(); ++day) sum.days[day] += bytes.days[day];
  }
  return sum;
}

double bytes_a_day(const LinkBytes& bytes, Duration duration) {
  if (bytes.days.empty()) return 0;
  return static_cast<double>(std::ranges::max(bytes.days)) * a_day / std::min(duration, a_day);
}

}  // namespace rejoin::simulation
