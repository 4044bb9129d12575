#include "space/spaces.h"

#include <utility>

#include "parts.h"
#include "rejoin/crdt/assert.h"

namespace rejoin::node {

namespace {

Status check_space_name(const std::string& name) {
  if (transport::is_valid_name(name)) return {};
  return make_error(ErrorCode::invalid_argument,
                    "a space's name must have 1 to 255 bytes of UTF-8 without control characters",
                    name);
}

}  // namespace

SpaceReplica* Spaces::find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second;
}

SpaceReplica& Spaces::add(std::string name, bool durable, Document document) {
  const auto index = static_cast<std::uint32_t>(all_.size());
  all_.push_back(std::make_unique<SpaceReplica>(std::move(name), index, durable,
                                                std::move(document), options().recent_bytes_max));
  SpaceReplica& space = *all_.back();
  by_name_.emplace(space.name, &space);
  parts_.exchange.add(space);
  if (space.name == members_space) parts_.membership.look_again(Micros{0});
  return space;
}

Status Spaces::open(const std::string& name, const SpaceOptions& wanted) {
  if (Status status = check_space_name(name); !status.ok()) return status;
  if (wanted.history && wanted.history->is_kept() && !wanted.durable) {
    return make_error(ErrorCode::invalid_argument, "only a durable space can keep its history",
                      name);
  }
  if (SpaceReplica* open = find(name)) {
    if (open->durable == wanted.durable) {
      if (wanted.history) open->history = *wanted.history;
      return {};
    }
    return make_error(ErrorCode::invalid_argument,
                      open->durable ? "the space is already open as durable"
                                    : "the space is already open as non-durable",
                      name);
  }
  const ReplicaId id = parts_.own_ids.draw();
  SpaceReplica& space = add(name, wanted.durable, Document(id));
  if (wanted.history) space.history = *wanted.history;
  if (wanted.durable) parts_.log.add(space, SpaceRecord{name, id});
  if (name == members_space) parts_.succession.start();
  return {};
}

Result<SpaceReplica*> Spaces::load(StoredSpace& stored) {
  if (Status status = check_space_name(stored.name); !status.ok()) return std::move(status).error();
  if (find(stored.name)) {
    return make_error(ErrorCode::invalid_argument, "the space is already open", stored.name);
  }
  REJOIN_ASSERT(stored.document.self() == stored.replica);
  SpaceReplica& space = add(stored.name, true, std::move(stored.document));
  space.was_loaded();
  space.history = stored.history;
  parts_.log.was_loaded(space, stored.log_bytes);
  for (EventPtr& event : stored.recent) {
    space.recent.add(std::move(event), 0, RecentEvents::from_here, now());
  }
  space.recent.keep_only(space.document.clock());
  return &space;
}

}  // namespace rejoin::node
