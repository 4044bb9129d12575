// The score of a member of a sorted set. docs/internals/kernel.md explains the representation: a
// counter cell whose totals and bases are the bits of doubles, with the assigned score below it.
#pragma once

#include <bit>
#include <cstdint>

#include "nodes/node_tree.h"
#include "writers/writers.h"

namespace rejoin {

inline double score_of_bits(std::int64_t bits) { return std::bit_cast<double>(bits); }

// What a replica's increments have added, given the bits of its total and base. Always finite.
double score_difference(std::int64_t total, std::int64_t base);

inline bool is_scored_member(const NodeTree& tree, NodeIndex index) {
  return tree.parent_type(tree.node(index)) == Type::sorted_set;
}

// Of a member that exists.
double score_of(const NodeTree& tree, const Writers& writers, NodeIndex member);

}  // namespace rejoin
