#include "fleet/local_state.h"

#include "space/commits.h"
#include "space/spaces.h"

namespace rejoin::node {

std::optional<Value> LocalState::get(std::string_view map, std::string_view name) const {
  const SpaceReplica* space = uses_.spaces.find(local_space);
  return space ? space->document.root().map(map).reg(name).get() : std::nullopt;
}

Status LocalState::set(std::string_view map, std::string_view name, const Value& value) {
  const SpaceReplica* members = uses_.spaces.find(members_space);
  const bool has_store = members != nullptr && members->durable;
  if (Status opened = uses_.spaces.open(local_space, {has_store}); !opened) return opened;
  return uses_.commits.commit(*uses_.spaces.find(local_space), "", "", [&](Transaction& t) {
    return t.root().map(map).reg(name).set(value);
  });
}

}  // namespace rejoin::node
