// Lists a node's spaces in pages, in byte order of their names and without waking any.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/state/request.h"

namespace rejoin::node {

inline constexpr std::size_t default_spaces_per_page = 1000;

struct SpaceQuery {
  std::vector<std::string> patterns = {"*"};  // names, or prefixes that end in '*'
  std::string prefix = {};
  std::string after = {};
  std::size_t limit = default_spaces_per_page;
  bool is_awake_only = false;
  std::function<bool(const std::string&)> is_visible = {};  // may hide a few more
};

// The limit of a request without paging fields.
std::size_t unpaged_limit(const NodeHandle& node);
// Reads the fields of declared::space_page.
SpaceQuery space_query(const Request& request);

// Visits one page, and returns the `after` of the next one, or null. The cost depends on the
// number of results and patterns, but not on the number of other spaces.
nlohmann::json visit_spaces(const NodeHandle& node, const SpaceQuery& query,
                            const std::function<void(const SpaceStatus&)>& visit);

// Whether the node lists members_space, which is awake. Its other system spaces are never listed.
bool lists_members_space(const NodeHandle& node);
nlohmann::json totals_json(const SpaceCounts& counts);

}  // namespace rejoin::node
