// Splits a hole behind events that a peer lacks, so that lost events do not block later ones.
#include <algorithm>
#include <map>
#include <optional>

#include "history/archive/archived_space.h"
#include "history/archive/file/archive_file.h"

namespace rejoin::node::history {
namespace {

using GapsByWriter = std::map<ReplicaId, Gap>;

GapsByWriter by_writer(const std::vector<Gap>& gaps) {
  GapsByWriter indexed;
  for (const Gap& gap : gaps) indexed.emplace(gap.writer, gap);
  return indexed;
}

// The last sequence of the front for each of its writers, if it is a beginning of `hole`.
std::optional<Clock> end_of_front(const GapsByWriter& hole, const std::vector<Gap>& front) {
  Clock end;
  for (const Gap& part : front) {
    const auto gap = hole.find(part.writer);
    if (gap == hole.end() || part.first != gap->second.first || part.last > gap->second.last)
      return std::nullopt;
    end.advance(part.end());
  }
  return end;
}

Status rewrite_gap(ArchiveFile& file, const ArchivedSpace& space, const Gap& gap,
                   Sequence front_end, ChunkId front, ChunkId rest) {
  ArchivedWriter writer = space.writers.at(gap.writer);
  REJOIN_TRY(file.drop_gap(space, gap));
  if (front_end >= gap.first)
    REJOIN_TRY(file.write_gap(space, writer, {{gap.writer, gap.first, front_end}}, front));
  if (front_end == gap.last) return {};
  const Gap later{gap.writer, std::max(gap.first, front_end + 1), gap.last};
  return file.write_gap(space, writer, {later}, rest);
}

}  // namespace

Result<std::vector<Gap>> Archive::first_lacking(const std::string& space,
                                                const std::vector<Gap>& missing) const {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return std::vector<Gap>();
  // The order of events that have left the window is unknown, as is that of an unplaced gap.
  if (known->has_trimmed_any(missing) || !known->new_gaps.empty()) return std::vector<Gap>();
  REJOIN_TRY_ASSIGN(const std::vector<PlacedGap> gaps, file_->placed_gaps(*known));
  const GapsByWriter wanted = by_writer(missing);
  std::map<ChunkId, std::vector<Gap>> holes;
  for (const auto& [gap, chunk] : gaps) {
    const auto found = wanted.find(gap.writer);
    if (found == wanted.end()) continue;
    const Gap common{gap.writer, std::max(gap.first, found->second.first),
                     std::min(gap.last, found->second.last)};
    if (common.first > common.last) continue;
    if (!chunk) return std::vector<Gap>();
    holes[*chunk].push_back(common);
  }
  return holes.empty() ? std::vector<Gap>() : holes.begin()->second;
}

Result<bool> Archive::split(const std::string& space, ChunkId hole, const std::vector<Gap>& front) {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr || front.empty()) return false;
  REJOIN_TRY_ASSIGN(const std::vector<PlacedGap> placed, file_->placed_gaps(*known));
  GapsByWriter gaps;
  for (const auto& [gap, chunk] : placed) {
    if (chunk == hole) gaps.emplace(gap.writer, gap);
  }
  const std::optional<Clock> end = end_of_front(gaps, front);
  const auto is_in_front = [&](const auto& entry) { return end->includes(entry.second.end()); };
  if (!end || std::ranges::all_of(gaps, is_in_front)) return false;

  // A chunk has at least one write, so the front needs no more chunks than it has writes. Both
  // holes must fit into the numbers that were reserved for the original one.
  Sequence in_front = 0;
  Sequence in_all = 0;
  for (const auto& [writer, gap] : gaps) {
    in_all += std::min<Sequence>(gap.last - gap.first + 1, chunks_reserved);
    in_front += std::max(end->get(writer), gap.first - 1) - (gap.first - 1);
  }
  if (in_all >= static_cast<Sequence>(chunks_reserved / 2)) return false;
  const ChunkId rest = hole + static_cast<ChunkId>(in_front);
  REJOIN_TRY(file_->in_transaction([&]() -> Status {
    for (const auto& [writer, gap] : gaps)
      REJOIN_TRY(rewrite_gap(*file_, *known, gap, end->get(writer), hole, rest));
    return {};
  }));
  return true;
}

}  // namespace rejoin::node::history
