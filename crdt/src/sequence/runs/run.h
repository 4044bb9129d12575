// Elements that one replica typed on, and what they are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/value.h"
#include "writers/element_id.h"
#include "writers/writers.h"

namespace rejoin {

// What a sequence needs to know of its document.
struct SequenceContext {
  const KnownWriter* writers;  // by replica index
  StateHash path;              // of the cell
  // True when a comes before b by replica id, then sequence: indexes say nothing about order.
  bool less(ElementId a, ElementId b) const;
  // What it adds to the state hash that one element holds another.
  StateHash hold_hash(ElementId holder, ElementId element, std::uint64_t stamp) const;
};

// Consecutive ids in order: each element but the first was inserted just after the one before it,
// all with the same right origin, and all of them in the same state: live, removed, or away (see
// list_sequence.h); holders or no holders. Of settled elements the origins are forgotten, and
// `left` is the root of their block (docs/internals/sequence.md).
struct Run {
  Sequence first = 0;
  ElementId left;  // origins of the first element
  ElementId right;
  std::uint32_t replica = 0;
  std::uint32_t length : 28 = 0;
  bool live : 1 = false;
  bool away : 1 = false;  // not live, and not removed: it is seen where a holder of it stands
  bool holder : 1 = false;
  bool settled : 1 = false;
  bool is_like(const Run& other) const {
    return live == other.live && away == other.away && holder == other.holder &&
           settled == other.settled;
  }
  ElementId id(std::uint64_t offset = 0) const { return {replica, first + offset}; }
  ElementId last() const { return id(length - 1); }
  ElementId left_of(std::uint64_t offset) const {
    return offset == 0 || settled ? left : id(offset - 1);
  }
  bool is_within(const std::vector<Sequence>& clock) const {
    return last().sequence <= clock[replica];
  }
};
static_assert(sizeof(Run) == 48);

// The elements of one run, at most.
inline constexpr std::uint32_t run_length_max = (std::uint32_t{1} << 28) - 1;

// The contents of a run: values, or the bytes of UTF-8 text, in which each code point is an
// element.
template <class Buffer>
struct SequenceContent;
template <>
struct SequenceContent<std::vector<Value>> {
  using Slice = std::span<const Value>;
};
template <>
struct SequenceContent<std::string> {
  using Slice = std::string_view;
};

}  // namespace rejoin
