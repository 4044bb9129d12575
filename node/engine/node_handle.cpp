#include "rejoin/node/node_handle.h"

#include <algorithm>
#include <iterator>
#include <thread>

#include "engine/monitoring/metrics.h"
#include "engine/runtime.h"
#include "engine/shown_spaces.h"

namespace rejoin::node {
namespace {

constexpr std::size_t spaces_per_lock = 1024;

std::map<std::string, SpaceOptions> options_of(const Core& core,
                                               const std::vector<std::string>& names) {
  std::map<std::string, SpaceOptions> spaces;
  for (const std::string& name : names)
    spaces[name] = core.space_options(name).value_or(SpaceOptions());
  return spaces;
}

}  // namespace

Result<Space> NodeHandle::space(const std::string& name) const {
  if (runtime_->core().spaces().find(name)) return Space(runtime_, name);
  const auto core = runtime_->core().read();
  if (core->has_space(name)) return Space(runtime_, name);
  return space_not_open(*core, name);
}

std::map<std::string, SpaceOptions> NodeHandle::spaces() const {
  std::map<std::string, SpaceOptions> spaces;
  for (;;) {
    auto page = spaces_after(spaces.empty() ? "" : spaces.rbegin()->first, spaces_per_lock);
    const bool is_last = !page || page->size() < spaces_per_lock;
    spaces.merge(page ? *std::move(page) : awake_spaces());
    if (is_last) return spaces;
  }
}

Result<std::map<std::string, SpaceOptions>> NodeHandle::spaces_after(const std::string& after,
                                                                     std::size_t count) const {
  const auto core = runtime_->core().read();
  REJOIN_TRY_ASSIGN(const auto names, shown_spaces_after(*core, after, count));
  return options_of(*core, names);
}

std::map<std::string, SpaceOptions> NodeHandle::awake_spaces() const {
  const auto core = runtime_->core().read();
  return options_of(*core, shown_awake_spaces(*core));
}

SpaceCounts NodeHandle::space_counts() const {
  const auto core = runtime_->core().read();
  return {shown_awake_count(*core), core->dormant_count()};
}

Result<Space> NodeHandle::open_space(const std::string& name, SpaceOptions options) {
  if (auto opened = runtime_->open_space(name, options); !opened) return opened.error();
  return Space(runtime_, name);
}

Status NodeHandle::close_space(const std::string& name) { return runtime_->close_space(name); }

Status NodeHandle::drop_space(const std::string& name, const std::string& peer,
                              std::chrono::milliseconds timeout, bool discard) {
  return runtime_->drop_space(name, peer, timeout, discard);
}

Status NodeHandle::delete_space(const std::string& name, std::chrono::milliseconds timeout,
                                const std::string& author) {
  return runtime_->delete_space(name, author, timeout);
}

Status NodeHandle::repair_space(const std::string& name, const std::string& peer,
                                std::chrono::milliseconds timeout) {
  return runtime_->repair_space(name, peer, timeout);
}

std::string NodeHandle::listen_endpoint() const {
  return runtime_.without_lock().network().listen_endpoint();
}

std::vector<MemberStatus> NodeHandle::all_members() const {
  return runtime_->core().ask(&Core::members);
}

std::vector<MemberStatus> NodeHandle::members() const {
  return runtime_->options().overlay ? all_members() : std::vector<MemberStatus>();
}

std::vector<AffinityCandidate> NodeHandle::nodes_for(
    std::string_view session, const std::optional<std::string>& region) const {
  return runtime_->nodes_for(session, region);
}

Status NodeHandle::remove_member(const std::string& member, const std::string& author) {
  return runtime_->remove_member(member, author);
}

Status NodeHandle::admit_member(const std::string& member, const std::string& author) {
  return runtime_->admit_member(member, author);
}

Status NodeHandle::connect(const std::string& peer, const std::string& endpoint) {
  return runtime_->peers().connect(peer, endpoint);
}

Status NodeHandle::merge_cluster(const std::string& peer, const std::string& author) {
  return runtime_->merge_cluster(peer, author);
}

std::vector<DeviceStatus> NodeHandle::devices() const {
  const auto core = runtime_->core().read();
  return core->devices(time_now());
}

KnownHubs NodeHandle::hubs() const {
  const auto core = runtime_->core().read();
  return core->grant() != nullptr ? core->known_hubs() : KnownHubs();
}

Result<std::string> NodeHandle::invite_device(const std::string& name,
                                              std::chrono::milliseconds valid_for,
                                              const std::string& author) {
  return runtime_->invite_device(name, "", valid_for, author);
}

Result<std::string> NodeHandle::invite_device_as(const std::string& name, const std::string& alias,
                                                 std::chrono::milliseconds valid_for,
                                                 const std::string& author) {
  return runtime_->invite_device(name, alias, valid_for, author);
}

Status NodeHandle::revoke_device(const std::string& name, const std::string& author) {
  return runtime_->revoke_device(name, author, false);
}

Status NodeHandle::remove_device(const std::string& name, const std::string& author) {
  return runtime_->revoke_device(name, author, true);
}

Status NodeHandle::confirm_restore(bool releases_rights) {
  return runtime_->confirm_restore(releases_rights);
}

std::vector<HeldWrite> NodeHandle::local_held_writes(const std::string& space) const {
  return runtime_->core().ask(&Core::local_held_writes, space);
}

Status NodeHandle::discard_local_held_write(const std::string& space, const std::string& id) {
  return runtime_->discard_local_held_write(space, id);
}

void NodeHandle::set_link(const std::string& peer, bool up) {
  runtime_->network().set_link(peer, up);
}
const std::string& NodeHandle::name() const { return runtime_.without_lock().options().name; }
const std::string& NodeHandle::directory() const {
  return runtime_.without_lock().options().directory;
}
const std::string& NodeHandle::admin_socket() const {
  return runtime_.without_lock().options().admin_socket;
}

std::vector<SpaceStatus> NodeHandle::status() const {
  std::vector<SpaceStatus> all;
  for (;;) {
    auto page = status_after(all.empty() ? "" : all.back().name, spaces_per_lock);
    if (!page) return runtime_->awake_status();
    std::ranges::move(*page, std::back_inserter(all));
    if (page->size() < spaces_per_lock) return all;
  }
}

Result<std::vector<SpaceStatus>> NodeHandle::status_after(const std::string& after,
                                                          std::size_t count) const {
  return runtime_->status_after(after, count);
}

CoreCounters NodeHandle::counters() const { return runtime_->core().ask(&Core::counters); }
transport::TrafficCounters NodeHandle::traffic() const {
  return runtime_.without_lock().network().traffic();
}
std::string NodeHandle::set_aside_store() const {
  return runtime_.without_lock().set_aside_store();
}
std::string NodeHandle::storage_error() const { return runtime_.without_lock().disk().error(); }
std::string NodeHandle::metrics() const { return metrics_text(*runtime_); }
std::vector<std::string> NodeHandle::health() const { return flaws_of(*runtime_); }
bool NodeHandle::responds(std::chrono::milliseconds within) const {
  const auto begin = std::chrono::steady_clock::now();
  if (!runtime_->network().responds(within)) return false;
  while (!runtime_->core().spaces().held_before(begin).empty()) {
    if (std::chrono::steady_clock::now() - begin >= std::min(within, longest_wait)) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}
std::vector<std::string> NodeHandle::health_remarks() const { return remarks_of(*runtime_); }

bool NodeHandle::is_ready() const {
  if (!stalls_of(*runtime_).empty()) return false;
  const auto core = runtime_->core().read();
  return !core.is_closing() && !runtime_->memory().is_full() &&
         runtime_->readiness().is_ready(*core, runtime_->network().discovery(), time_now()) &&
         !runtime_->fills().delays_readiness(*core);
}

StorageStatus NodeHandle::storage_status() const { return runtime_.without_lock().disk().status(); }

NetworkStatus NodeHandle::network_status() const {
  const SharedCore& core = runtime_->core();
  const transport::KeyTroubles keys = runtime_->link_troubles().keys;
  NetworkStatus status;
  for (const ClockFlaw& clock : core.ask(&Core::wrong_clocks, time_now())) {
    status.wrong_clocks.push_back(clock.what);
  }
  status.repaired_clocks = core.ask(&Core::repaired_clocks, time_now());
  status.links_down = runtime_->network().links_down();
  status.keys_unchecked = keys.check;
  for (const auto& [reason, last] : keys.refused) status.refused.push_back(reason);
  status.spaces_elsewhere = core.ask(&Core::spaces_elsewhere);
  return status;
}

std::vector<MemberChange> NodeHandle::member_changes() const {
  return runtime_.without_lock().member_changes().last();
}

}  // namespace rejoin::node
