#include "links/reporter.h"

#include <algorithm>
#include <utility>

#include "common/permissions.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin::node {

namespace {
using ProblemKind = DeviceReport::Problem::Kind;
// In local_space.
constexpr char erased_map[] = "erased";
constexpr char required_map[] = "required";
}  // namespace

Clock Reporter::erased_in(const std::string& space) const {
  const std::optional<Value> stored = uses_.catalog.local_value(erased_map, space);
  return stored ? Clock::decode(stored->contents()).value_or(Clock()) : Clock();
}

Status Reporter::note_erased(const std::string& space, const Dot& request) {
  Clock requests = erased_in(space);
  if (requests.includes(request)) return {};
  if (const OpenSpace* open = uses_.catalog.find(space))
    REJOIN_TRY(uses_.held.discard_erased(open->replica));
  requests.advance(request);
  return uses_.opener.set_local(erased_map, space, Value::bytes(requests.encoded()));
}

// They are stored, because a space may stay dormant after a restart.
Status Reporter::note_attachments(const std::string& space, const std::set<std::uint64_t>& ids) {
  std::string bytes;
  for (const std::uint64_t id : ids) Writer(bytes).fixed64(id);
  const Value stored = uses_.catalog.local_value(required_map, space).value_or(Value());
  if (!is_device() || stored.contents() == bytes) return {};
  return uses_.opener.set_local(required_map, space, Value::bytes(bytes));
}

std::vector<std::uint64_t> Reporter::stored_attachments() const {
  std::vector<std::uint64_t> ids;
  const OpenSpace* local = uses_.catalog.find(local_space);
  if (local == nullptr) return ids;
  const MapView spaces = local->replica.document().root().map(required_map);
  for (const Child& space : spaces.children()) {
    if (!uses_.catalog.has(space.name)) continue;
    const Value stored = spaces.reg(space.name).get().value_or(Value());
    for (Reader in(stored.contents()); in.remaining() >= sizeof(std::uint64_t);)
      ids.push_back(in.fixed64());
  }
  ids.resize(std::min(ids.size(), reported_attachments_max));
  std::ranges::sort(ids);
  return ids;
}

void Reporter::find_problems(const Replica& replica, const Peer* hub, DeviceReport& report) const {
  const bool is_replicated = own_grant().permissions.may_read(replica.name) &&
                             (hub == nullptr || !replica.is_absent_at(*hub));
  if (!is_replicated) {
    // A space that exists only in memory, and never was synced, is scratch data.
    const bool matters =
        replica.durable || (replica.staleness.synced_at != 0 && !replica.staleness.is_provisional);
    if (matters && !(replica.clock().empty() && replica.document().retired().empty()))
      report.problems.push_back({ProblemKind::unreplicated, replica.name});
    return;
  }
  if (replica.copy.shortage) report.problems.push_back({ProblemKind::disk_space, replica.name});
  if (context().room.is_short(replica.name))
    report.problems.push_back({ProblemKind::memory, replica.name});
  if (uses_.held.has_any(replica.name))
    report.problems.push_back({ProblemKind::held, replica.name});
  if (replica.attachments.is_missing)
    report.problems.push_back({ProblemKind::attachments, replica.name});
}

bool Reporter::update(const Peer* hub) {
  DeviceReport report{report_.version, hash_of(own_grant().permissions), {}, {}};
  report.attachments = stored_attachments();
  if (uses_.log.is_failing()) report.problems.push_back({ProblemKind::storage});
  // The clock is unverified after every restart, until a hub has confirmed it.
  const auto doubt = uses_.time.at(context().now).describe(options().name, true);
  if (doubt && doubt->is_certain) report.problems.push_back({ProblemKind::clock});
  for (const auto& [name, space] : uses_.catalog.by_name()) {
    const Replica& replica = space->replica;
    if (name.starts_with("rejoin.")) continue;
    uses_.held.discard_restored(replica);
    find_problems(replica, hub, report);
    if (Clock requests = erased_in(replica.name); !requests.empty())
      report.erased.emplace(name, std::move(requests));
  }
  report.problems.resize(std::min(report.problems.size(), DeviceReport::problems_max));
  if (report == report_) return false;
  report_ = std::move(report);
  ++report_.version;
  encoded_ = report_.encoded();
  return true;
}

}  // namespace rejoin::node
