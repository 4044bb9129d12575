#include "catalog/local_held_writes.h"

#include <algorithm>
#include <utility>

#include "host/repair.h"

namespace rejoin::node {

namespace {
constexpr int intervals_between_reviews = 5;
}  // namespace

void LocalHeldWrites::restore() {
  for (const HeldWrite& write : held_writes(catalog_.find(local_space)->replica.document()))
    spaces_.try_emplace(std::string(write.path.steps().front().key.contents()));
}

std::vector<HeldWrite> LocalHeldWrites::list(const std::string& space) const {
  if (!has_any(space)) return {};
  std::vector<HeldWrite> writes = held_writes(catalog_.find(local_space)->replica.document());
  std::erase_if(writes, [&](const HeldWrite& write) {
    return write.path.steps().front().key.contents() != space;
  });
  for (HeldWrite& write : writes)
    write.path = Path({write.path.steps().begin() + 1, write.path.steps().end()});
  return writes;
}

void LocalHeldWrites::add(const std::string& space, const cluster_effect::HoldLocally& held) {
  if (held.entries.empty()) return;
  const Status added = opener_.write_local([&](Transaction& transaction) -> Status {
    for (const auto& [path, json] : held.entries) {
      Path below = Path().map(space);
      for (const rejoin::Step& step : path.steps()) below = below.child(step.type, step.key);
      REJOIN_TRY(hold_value(transaction, below, held.reason, options().name, json));
    }
    return {};
  });
  if (!added) return load_failed(space, added.error());
  spaces_[space] = {};
}

Status LocalHeldWrites::discard(const std::string& space, const std::string& id) {
  if (std::ranges::count(list(space), id, &HeldWrite::id) == 0)
    return make_error(ErrorCode::not_found, "no held write has this id", id);
  return discard_if(space, [&](const HeldWrite& write) { return write.id == id; });
}

Status LocalHeldWrites::discard_all(const std::string& space) {
  return has_any(space) ? discard_if(space, [](const HeldWrite&) { return true; }) : Status();
}

Status LocalHeldWrites::discard_erased(const Replica& replica) {
  if (!has_any(replica.name)) return {};
  std::vector<HiddenPlace> erased;
  REJOIN_TRY(catch_load_error([&] { erased = erased_places(replica.document()); }));
  return discard_if(replica.name,
                    [&](const HeldWrite& write) { return is_erased(write.path, erased); });
}

void LocalHeldWrites::discard_restored(const Replica& replica) {
  const auto found = spaces_.find(replica.name);
  if (found == spaces_.end() || found->second == replica.document().hash() ||
      !limit("held " + replica.name, intervals_between_reviews * options().exchange_interval)) {
    return;
  }
  found->second = replica.document().hash();
  // After a failure, the next change of the space starts another review.
  (void)discard_if(replica.name,
                   [&](const HeldWrite& write) { return has_value_of(replica.document(), write); });
}

Status LocalHeldWrites::discard_if(const std::string& space,
                                   const std::function<bool(const HeldWrite&)>& is_due) {
  std::size_t kept = 0;
  const std::vector<HeldWrite> writes = list(space);
  REJOIN_TRY(opener_.write_local([&](Transaction& transaction) -> Status {
    for (const HeldWrite& write : writes) {
      if (is_due(write)) {
        REJOIN_TRY(discard_held_write(transaction, write.id));
      } else {
        ++kept;
      }
    }
    return {};
  }));
  if (kept == 0) spaces_.erase(space);
  return {};
}

}  // namespace rejoin::node
