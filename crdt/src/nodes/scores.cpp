#include "nodes/scores.h"

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <cmath>
#include <utility>

#include "cells/latest.h"

namespace rejoin {

namespace {

// Sums terms so that the result does not depend on their order, and so that a term and its negation
// cancel without rounding.
class ScoreSum {
 public:
  void add(double term) {
    if (!std::isfinite(term)) return;  // no honest writer produces such a total
    const auto opposite = std::ranges::find(terms_, -term);
    if (opposite == terms_.end()) {
      terms_.push_back(term);
    } else {
      terms_.erase(opposite);
    }
  }

  double total() {
    // Large terms first, because they mostly cancel.
    std::ranges::sort(terms_, std::greater(),
                      [](double term) { return std::pair(std::abs(term), term); });
    double sum = 0;
    for (const double term : terms_) sum += term;
    return sum;
  }

 private:
  boost::container::small_vector<double, 8> terms_;
};

}  // namespace

double score_difference(std::int64_t total, std::int64_t base) {
  const double difference = score_of_bits(total) - score_of_bits(base);
  return std::isfinite(difference) ? difference : 0;
}

double score_of(const NodeTree& tree, const Writers& writers, NodeIndex member) {
  const NodeIndex below = tree.find_child(member, Type::reg, Value(set_to));
  const Entry* assignment =
      below == no_node ? nullptr : latest(writers, std::get<Entries>(tree.node(below).cell));
  const bool is_assigned = assignment != nullptr && assignment->value.is_real();
  const double assigned = is_assigned ? assignment->value.as_real() : 0;
  const Node& node = tree.node(member);
  if (!tree.is_live(node) || std::isinf(assigned)) return assigned;

  ScoreSum sum;
  sum.add(assigned);
  for (const CounterEntry& part : std::get<CounterEntries>(node.cell)) {
    if (!part.live()) continue;
    sum.add(score_of_bits(part.total));
    sum.add(-score_of_bits(part.base));
  }
  return sum.total();
}

}  // namespace rejoin
