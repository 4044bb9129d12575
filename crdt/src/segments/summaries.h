// Computes the summaries of segments.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "formats/cell_codec.h"

namespace rejoin {

// Estimates of memory.
inline constexpr std::size_t run_bytes = 72;
inline constexpr std::size_t removal_bytes = sizeof(SequenceRemoval);
inline std::size_t size_in_memory(std::string_view text) { return text.size(); }
std::size_t size_in_memory(std::span<const Value> values);

// Summarizes consecutive parts of a sequence, which are added from left to right.
class Summarizer {
 public:
  void add(const DecodedSequence& segment);
  void add(const SegmentSummary& segment);
  SegmentSummary finish() &&;

 private:
  void add(const Outline& next);
  SegmentSummary::Writes& writes_of(std::uint32_t replica);

  SegmentSummary all_;
};

}  // namespace rejoin
