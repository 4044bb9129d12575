#include "catalog/opener.h"

#include <algorithm>
#include <utility>

#include "host/hosting.h"
#include "host/paging.h"
#include "rejoin/crdt/types/map.h"
#include "rejoin/crdt/types/register.h"
#include "replica/currency.h"
#include "replica/machine.h"
#include "replica/writer.h"

namespace rejoin::node {

namespace {
// Bounds on what peers can cause.
constexpr std::size_t offers_per_peer_max = 10'000;
constexpr std::size_t writable_per_device_max = 64;
}  // namespace

OpenSpace& Opener::add(std::string name, bool durable, Document document) {
  OpenSpace& space = uses_.catalog.add(std::move(name), durable, std::move(document));
  if (!is_leaf()) return space;
  restore_sync_time(space);
  if (space.replica.kind == Replica::Kind::local) restore_sync_times();
  return space;
}

void Opener::restore_sync_times() {
  for (const auto& space : uses_.catalog.all()) {
    if (space->replica.staleness.synced_at == 0) restore_sync_time(*space);
  }
}

void Opener::restore_sync_time(OpenSpace& space) {
  const std::optional<Value> stored = uses_.catalog.local_value(sync_times_map, space.replica.name);
  if (stored && stored->is_integer())
    uses_.driver.run(space, currency::restore, stored->as_integer());
}

Result<OpenSpace*> Opener::open(const std::string& name, const SpaceOptions& wanted) {
  if (Status status = Catalog::check_name(name); !status.ok()) return status.error();
  if (Status status = uses_.catalog.check_available(name); !status.ok()) return status.error();
  if (wanted.history && wanted.history->is_kept() && !wanted.durable) {
    return make_error(ErrorCode::invalid_argument, "only a durable space can keep its history",
                      name);
  }
  REJOIN_TRY_ASSIGN(OpenSpace * space, uses_.waker.find_for_host(name));
  if (space != nullptr && space->replica.durable != wanted.durable) {
    return make_error(ErrorCode::invalid_argument,
                      wanted.durable ? "the space is already open as non-durable"
                                     : "the space is already open as durable",
                      name);
  }
  if (space == nullptr) {
    const PagedStorage& paged = context().paged;
    const bool pages = wanted.durable && !is_system_space(name);
    if (pages && !paged.store) {
      return make_error(ErrorCode::invalid_argument,
                        "a durable space requires a store; set the node's directory", name);
    }
    space = &add(name, wanted.durable, Document(writer::draw_id(*this)));
    if (pages) start_paging(space->replica.document(), {paged.store->cells_of(name), paged.cache});
    uses_.driver.run(*space, writer::on_create);
  }
  if (wanted.history) space->replica.history = *wanted.history;
  return space;
}

Result<OpenSpace*> Opener::load(StoredSpace& stored) {
  if (Status status = Catalog::check_name(stored.name); !status.ok()) return status.error();
  if (uses_.catalog.find(stored.name)) {
    return make_error(ErrorCode::invalid_argument, "the space is already open", stored.name);
  }
  REJOIN_ASSERT(stored.document.self() == stored.replica);
  OpenSpace& space = add(stored.name, true, std::move(stored.document));
  context().clock.restore(stored.last_time);
  uses_.driver.run(space, machine::on_load, stored);
  return &space;
}

Status Opener::set_local(std::string_view map, std::string_view name, const Value& value) {
  return write_local(
      [&](Transaction& transaction) { return transaction.root().map(map).reg(name).set(value); });
}

Status Opener::write_local(const commits::Write& write) {
  const OpenSpace* members = uses_.catalog.member_list();
  const Result<OpenSpace*> local =
      open(local_space, {members != nullptr && members->replica.durable});
  if (!local) return local.error();
  return uses_.driver.run(**local, commits::commit, "", "", write);
}

// ---- Offers ----

bool Opener::may_offer(const Peer& peer, const std::string& name) const {
  const auto is_writable = [&](SpaceId id) {
    return peer.policy.may_write(uses_.catalog.find(id)->replica.name);
  };
  return peer.policy.may_write(name) &&
         std::cmp_less(std::ranges::count_if(peer.device.spaces, is_writable),
                       writable_per_device_max);
}

OpenSpace* Opener::on_offer(const Peer& peer, const std::string& name) {
  // A device does not get the member list, which records the deletions.
  if (peer.policy.dependent && peer.policy.may_read(name) && uses_.catalog.is_deleted(name)) {
    uses_.sender.send(peer, transport::Copy{name, transport::Copy::Kind::deletion});
  }
  if (uses_.catalog.has(name)) return nullptr;
  const bool is_allowed = may_offer(peer, name);
  if (OpenSpace* opened = is_allowed ? carry(name, peer.name) : nullptr) return opened;
  // A node that is not a member yet may become one.
  const bool is_noted = peer.policy.trusted && (is_allowed || peer.policy.is_within_cluster());
  if (is_noted && peer.sync.offered.size() < offers_per_peer_max)
    uses_.peers.edit(peer).sync.offered.insert(name);
  return nullptr;
}

OpenSpace* Opener::decline_unless_carried(const Peer& peer, const std::string& name) {
  if (on_offer(peer, name)) return uses_.catalog.find_for(peer, name);
  if (peer.limit("absent " + name, now(), options().exchange_interval))
    uses_.sender.send(peer, transport::Digests{{transport::SpaceDigest{name, {}, {}}}});
  return nullptr;
}

OpenSpace* Opener::carry(const std::string& name, const std::string& member) {
  const auto& patterns = options().carried;
  const auto wanted = std::ranges::find_if(
      patterns, [&](const SpacePattern& one) { return matches(one.pattern, name); });
  if (wanted == patterns.end() || name.starts_with("rejoin.") || uses_.catalog.has(name))
    return nullptr;
  const Result<OpenSpace*> opened =
      open(name, {.durable = wanted->durable, .history = wanted->history});
  if (!opened) return nullptr;
  std::string detail = std::string("the peer has this space, and it matches the ") +
                       (options().devices.empty() ? "[[carry]]" : "[[carry]] or [[devices]]") +
                       " pattern '" + wanted->pattern + "'";
  // notice() drops the excess of a burst, but the host begins the space's history on this one.
  context().notices.push_back({Notice::Kind::space_opened, name, member, std::move(detail), {}});
  return *opened;
}

std::map<std::string, std::vector<std::string>> Opener::offers() const {
  std::map<std::string, std::vector<std::string>> offers;
  for (const Peer& peer : uses_.peers.all()) {
    if (!peer.alive) continue;
    for (const std::string& name : peer.sync.offered) {
      if (may_offer(peer, name) && !uses_.catalog.find(name)) offers[name].push_back(peer.name);
    }
  }
  return offers;
}

}  // namespace rejoin::node
