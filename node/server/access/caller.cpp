#include "server/access/caller.h"

#include <algorithm>

#include "rejoin/crdt/chain.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/revert.h"
#include "rejoin/node/space_names.h"

namespace rejoin::node {

Caller::Caller(AccessRule rule) : rule_(std::move(rule)) {
  for (const std::string& path : rule_.paths) paths_.push_back(*Path::parse(path));
}

bool Caller::reaches_space(std::string_view space) const {
  // Who writes there says who gets all the others.
  if (is_system_space(space)) return runs_the_node();
  return std::ranges::any_of(rule_.spaces, [&](std::string_view his) {
    return his.ends_with('*') ? space.starts_with(his.substr(0, his.size() - 1)) : space == his;
  });
}

bool Caller::runs_the_node() const {
  return rule_.may == Permission::operate && std::ranges::count(rule_.spaces, "*") > 0 &&
         reaches(Path());
}

bool Caller::reaches(const Path& path) const {
  return std::ranges::any_of(paths_, [&](const Path& his) {
    return his.is_root() || (path.depth() >= his.depth() && path.starts_with(his.parent()) &&
                             path.steps()[his.depth() - 1].key == his.steps().back().key);
  });
}

// An erased write has the path above the erased one, and only hashes of the rest of its own.
bool Caller::reaches_erased(const Written& write) const {
  if (reaches(write.path)) return true;
  for (const Path& allowed : paths_) {
    for (const Path& typed : with_every_type(allowed)) {
      if (std::ranges::count(write.places, place_hash(typed)) > 0) return true;
    }
  }
  return false;
}

std::string Caller::objection_to_event() {
  return "the event wrote outside the token's rule, or is not known on this node";
}

Objection Caller::objection_to(const Event& event) const {
  if (reaches_all_paths()) return {};
  const std::vector<Path> places = places_to_revert(event);
  if (places.empty() && !event.is_redacted()) return objection_to_event();
  for (const Path& place : places) {
    const std::span<const Step> steps = place.steps();
    const auto meant = steps.subspan(is_hidden(steps) ? std::min(mirror_depth, steps.size()) : 0);
    if (!reaches(Path({meant.begin(), meant.end()}))) return objection_to_event();
  }
  if (!event.is_redacted()) return {};
  for (const Written& write : writes_of(event)) {
    const bool is_erased = write.kind == Written::Kind::destroyed && !is_hidden(write.path.steps());
    if (is_erased && !reaches_erased(write)) return objection_to_event();
  }
  return {};
}

}  // namespace rejoin::node
