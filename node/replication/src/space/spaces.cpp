#include "space/spaces.h"

#include <utility>

#include "rejoin/crdt/assert.h"
#include "space/log.h"
#include "space/own_ids.h"
#include "space/removals.h"
#include "space/succession.h"

namespace rejoin::node {

bool Spaces::is_deleted(const std::string& name) const {
  const SpaceReplica* members = find(members_space);
  return members != nullptr && name != members_space && is_deleted_in(members->document, name);
}

Status Spaces::check_available(const std::string& name) const {
  if (is_deleted(name)) {
    return make_error(ErrorCode::not_found,
                      "the space was deleted, and its name cannot be used again", name);
  }
  if (!was_removed(name)) return {};
  // Peers keep what they know about this process's replica, and would take it for the new one.
  return make_error(ErrorCode::not_found,
                    "the space was dropped from this node; restart the node to open it again",
                    name);
}

Status Spaces::check_name(const std::string& name) {
  if (transport::is_valid_name(name)) return {};
  return make_error(ErrorCode::invalid_argument,
                    "a space's name must have 1 to 255 bytes of UTF-8 without control characters",
                    name);
}

SpaceReplica* Spaces::find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second;
}

SpaceReplica& Spaces::add(std::string name, bool durable, Document document) {
  const auto index = static_cast<std::uint32_t>(by_index_.size());
  all_.push_back(std::make_unique<SpaceReplica>(std::move(name), index, durable,
                                                std::move(document), options().recent_bytes_max,
                                                recent_pool_));
  SpaceReplica& space = *all_.back();
  by_name_.emplace(space.name, &space);
  by_index_.push_back(&space);
  context_.lifecycle.open(space);
  return space;
}

void Spaces::remove(const SpaceReplica& space) {
  context_.lifecycle.close(space);
  by_index_[space.index] = nullptr;
  by_name_.erase(*removed_.insert(space.name).first);
  std::erase_if(all_, [&](const auto& open) { return open.get() == &space; });
}

Status Spaces::open(const std::string& name, const SpaceOptions& wanted) {
  if (Status status = check_name(name); !status.ok()) return status;
  if (Status status = check_available(name); !status.ok()) return status;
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
  const ReplicaId id = uses_.own_ids.draw();
  SpaceReplica& space = add(name, wanted.durable, Document(id));
  if (wanted.history) space.history = *wanted.history;
  if (wanted.durable && context_.paged.store && !is_system_space(name)) {
    start_paging(space.document, {context_.paged.store->cells_of(name), context_.paged.cache});
  }
  if (wanted.durable) uses_.log.add(space, SpaceRecord{name, id});
  if (name == members_space) uses_.succession.start();
  return {};
}

Result<SpaceReplica*> Spaces::load(StoredSpace& stored) {
  if (Status status = check_name(stored.name); !status.ok()) return std::move(status).error();
  if (find(stored.name)) {
    return make_error(ErrorCode::invalid_argument, "the space is already open", stored.name);
  }
  REJOIN_ASSERT(stored.document.self() == stored.replica);
  SpaceReplica& space = add(stored.name, true, std::move(stored.document));
  space.was_loaded();
  space.history = stored.history;
  uses_.log.was_loaded(space, stored.log_bytes);
  for (EventPtr& event : stored.recent) {
    space.recent.add(std::move(event), 0, RecentEvents::from_here, now());
  }
  space.recent.keep_only(space.document.clock());
  return &space;
}

}  // namespace rejoin::node
