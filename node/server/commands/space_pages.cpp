#include "server/commands/space_pages.h"

#include <algorithm>

#include "host/paging.h"
#include "rejoin/node/space_names.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

// Returns false to end the scan.
using SpaceSink = std::function<bool(const SpaceStatus&)>;

// One name, or all names that start with it.
struct NameRange {
  std::string start;
  bool is_prefix = true;

  bool contains(const std::string& name) const {
    return is_prefix ? name.starts_with(start) : name == start;
  }
  // A cursor just before the range. No name contains the byte 0xff.
  std::string cursor() const {
    std::string before = start;
    if (before.empty()) return before;
    const auto last = static_cast<unsigned char>(before.back());
    before.pop_back();
    return last == 0 ? before : before + static_cast<char>(last - 1) + '\xff';
  }
};

// Sorted. Any two are disjoint, or one contains the other.
std::vector<NameRange> name_ranges(const SpaceQuery& query) {
  std::vector<NameRange> ranges;
  for (const std::string& pattern : query.patterns) {
    NameRange range{pattern, pattern.ends_with('*')};
    if (range.is_prefix) range.start.pop_back();
    if (range.start.starts_with(query.prefix)) {
      ranges.push_back(std::move(range));
    } else if (range.contains(query.prefix)) {
      ranges.push_back({query.prefix});
    }
  }
  std::ranges::sort(ranges, {}, &NameRange::start);
  return ranges;
}

// Batches start small, because most ranges are, and stay small enough to hold the node's lock for.
void scan_spaces(const NodeHandle& node, const SpaceQuery& query, const SpaceSink& take) {
  constexpr std::size_t batch_max = 256;
  std::string cursor = query.after;
  for (const NameRange& range : name_ranges(query)) {
    cursor = std::max(cursor, range.cursor());
    for (std::size_t count = 2, taken = 0;; count = std::min(2 * count, batch_max), taken = 0) {
      for (const SpaceStatus& space : require(node.status_after(cursor, count))) {
        if (!range.contains(space.name)) break;
        if (!take(space)) return;
        cursor = space.name;
        ++taken;
      }
      if (taken < count) break;
    }
  }
}

void scan_awake_spaces(const NodeHandle& node, const SpaceQuery& query, const SpaceSink& take) {
  const std::vector<NameRange> ranges = name_ranges(query);
  for (const auto& entry : node.awake_spaces()) {
    const std::string& name = entry.first;
    const auto has_name = [&](const NameRange& range) { return range.contains(name); };
    if (name <= query.after || std::ranges::none_of(ranges, has_name)) continue;
    const Result<Space> space = node.space(name);
    if (space && !take(space->status())) return;
  }
}

}  // namespace

std::size_t unpaged_limit(const NodeHandle& node) {
  constexpr std::size_t unpaged_spaces_max = 100'000;
  const SpaceCounts counts = node.space_counts();
  const std::size_t own = lists_members_space(node) ? 1 : 0;
  const bool fits = counts.awake + counts.dormant <= unpaged_spaces_max + own;
  return fits ? SIZE_MAX : default_spaces_per_page;
}

SpaceQuery space_query(const Request& request) {
  constexpr std::int64_t spaces_per_page_max = 10'000;
  const Fields& fields = request.fields;
  if (fields.integer("limit") < 1 || fields.integer("limit") > spaces_per_page_max) {
    refuse(ErrorCode::out_of_range,
           "\"limit\" must be between 1 and " + std::to_string(spaces_per_page_max));
  }
  const bool is_paged =
      fields.has("prefix") || fields.has("after") || fields.has("limit") || fields.has("awake");
  return {.prefix = fields.text("prefix"),
          .after = fields.optional<std::string>("after").value_or(""),
          .limit = is_paged ? fields.position("limit") : unpaged_limit(request.node()),
          .is_awake_only = fields.boolean("awake")};
}

json visit_spaces(const NodeHandle& node, const SpaceQuery& query,
                  const std::function<void(const SpaceStatus&)>& visit) {
  std::size_t visited = 0;
  std::string last;
  bool has_more = false;
  const auto scan = query.is_awake_only ? scan_awake_spaces : scan_spaces;
  scan(node, query, [&](const SpaceStatus& space) {
    if (query.is_visible && !query.is_visible(space.name)) return true;
    has_more = visited++ == query.limit;
    if (has_more) return false;
    last = space.name;
    visit(space);
    return true;
  });
  return has_more ? json(last) : json();
}

bool lists_members_space(const NodeHandle& node) {
  return require(node.spaces_after(NameRange{members_space}.cursor(), 1)).contains(members_space);
}

json totals_json(const SpaceCounts& counts) {
  return {{"awake", counts.awake}, {"dormant", counts.dormant}};
}

}  // namespace rejoin::node
