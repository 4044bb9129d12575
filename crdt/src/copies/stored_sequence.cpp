#include "copies/stored_sequence.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "index/index_cells.h"
#include "nodes/node_paths.h"
#include "segments/segment_codec.h"

namespace rejoin {

void StoredSequence::walk(const DecodedCell& directory, IsWanted is_wanted,
                          FunctionRef<void(const SegmentEntry&)> visit,
                          std::set<std::uint64_t>& seen, int depth) const {
  constexpr int depth_max = 64;
  for (const SegmentEntry& entry : directory.segments) {
    if (!is_wanted(entry.summary)) continue;
    if (!entry.is_directory) {
      visit(entry);
    } else if (depth < depth_max && seen.insert(entry.number).second) {
      walk(read_(entry.number), is_wanted, visit, seen, depth + 1);
    } else {
      throw LoadError(make_error(ErrorCode::malformed, "the segments do not form a tree"));
    }
  }
}

void StoredSequence::for_each_segment(IsWanted is_wanted,
                                      FunctionRef<void(const SegmentEntry&)> visit) const {
  std::set<std::uint64_t> seen;
  walk(head_, is_wanted, visit, seen, 0);
}

void StoredSequence::for_each_part(IsWanted is_wanted,
                                   FunctionRef<void(const DecodedSequence&)> visit) const {
  for_each_segment(is_wanted, [&](const SegmentEntry& entry) { visit(read(entry.number)); });
  visit(head_.sequence);
}

DecodedCell StoredSequence::joined(IsWanted is_wanted) const {
  DecodedCell cell = head_;
  cell.segments.clear();
  for_each_segment(is_wanted,
                   [&](const SegmentEntry& entry) { cell.sequence.append(read(entry.number)); });
  std::ranges::sort(cell.sequence.removals, {},
                    [](const auto& of) { return std::pair(of.first, of.second.by); });
  return cell;
}

Status join_segments(StoredCells& cells) {
  std::map<std::string_view, std::string_view> segments;
  for (const auto& [key, bytes] : cells) {
    if (is_segment_key(key)) segments.emplace(key, bytes);
  }
  for (Document::StoredCell& cell : cells) {
    std::vector<Step> steps;
    if (!lists_segments(cell.bytes) || !decode_stored_key(cell.key, steps) || steps.empty() ||
        !is_sequence(steps.back().type)) {
      continue;
    }
    const Type type = steps.back().type;
    const auto parse = [&](std::string_view bytes) {
      DecodedCell parsed;
      if (!parse_stored_cell(bytes, type, Type::map, limits::clock_entries_max, parsed)) {
        throw_corrupt("a segment of " + Path(steps).to_string() +
                      " is missing or cannot be parsed");
      }
      return parsed;
    };
    REJOIN_TRY(catch_load_error([&] {
      const StoredSequence sequence(parse(cell.bytes), [&](std::uint64_t number) {
        const auto found = segments.find(segment_key(cell.key, number));
        return parse(found == segments.end() ? std::string_view() : found->second);
      });
      cell.bytes =
          encode_stored_sequence(sequence.joined([](const SegmentSummary&) { return true; }), type);
    }));
  }
  std::erase_if(cells, [](const Document::StoredCell& cell) { return is_segment_key(cell.key); });
  return {};
}

}  // namespace rejoin
