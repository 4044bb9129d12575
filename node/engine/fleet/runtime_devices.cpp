// The operator's commands for devices, restores and clusters.
#include "engine/fleet/enrolment.h"
#include "engine/node_stopped.h"
#include "engine/runtime.h"
#include "storage/badge_file.h"

namespace rejoin::node {
namespace {

constexpr std::chrono::seconds record_durable_within{10};

}  // namespace

Status Runtime::record(const std::string& space, const std::function<Status(Core&)>& write) {
  WaitCondition recorded{WaitCondition::Kind::durable};
  {
    const auto core = core_.move();
    if (core.is_closing()) return node_stopped();
    if (Status written = write(*core); !written) return written;
    if (!options_.directory.empty()) recorded.clock = core->document(space).clock();
    core.publish(true);
  }
  if (Status durable = wait(space, recorded, record_durable_within); !durable) return durable;
  return network_.ask([&](transport::ZmqTransport&) { return network_.update_keys(); });
}

Result<std::string> Runtime::invite_device(const std::string& name, const std::string& alias,
                                           std::chrono::milliseconds valid_for,
                                           const std::string& author) {
  if (name.size() + enrolling_prefix.size() > transport::name_bytes_max) {
    return make_error(ErrorCode::limit_exceeded,
                      "the name of a device may have at most " +
                          std::to_string(transport::name_bytes_max - enrolling_prefix.size()) +
                          " bytes");
  }
  EnrolmentToken token{name, options_.name, "", network_.public_key(),
                       transport::CurveKeys::generate()};
  const Status recorded = record(devices_space, [&](Core& core) {
    const Now now = time_now();
    if (core.options().overlay) token.hub_endpoint = core.options().overlay->endpoint;
    const auto millis = static_cast<std::uint64_t>(std::max<std::int64_t>(valid_for.count(), 0));
    return core.invite_device(
        name, {token.hub, token.keys.public_key, now.wall_millis + millis, "", alias}, author, now);
  });
  if (!recorded) return recorded.error();
  return token.to_string();
}

Status Runtime::revoke_device(const std::string& name, const std::string& author, bool removes) {
  const Status revoked = record(devices_space, [&](Core& core) -> Status {
    // A device that was enrolled after the backup can still prove that.
    const std::optional<Badge>& badge = core.badge();
    const bool may_exist = core.device_records().contains(name) || options_.keys.contains(name) ||
                           (badge && badge->restore);
    if (!may_exist && !options_.devices.empty())
      return make_error(ErrorCode::not_found, "this hub knows no such device", name);
    return removes ? core.remove_device(name, author, time_now())
                   : core.revoke_device(name, author, time_now());
  });
  if (revoked) log_.write({log_info, "device_revoked", "revoked the device " + name, "", name});
  return revoked;
}

Status Runtime::confirm_restore(bool releases_rights) {
  REJOIN_TRY(record(options_.devices.empty() ? members_space : devices_space,
                    [&](Core& core) { return core.confirm_restore(time_now(), releases_rights); }));
  // That thread owns the file of the node identity.
  return network_.ask([&](transport::ZmqTransport&) {
    const std::optional<Badge> badge = core_.read()->badge();
    return badge ? save_badge(options_.directory, *badge) : Status();
  });
}

Status Runtime::discard_local_held_write(const std::string& space, const std::string& id) {
  const auto core = core_.move();
  if (core.is_closing()) return node_stopped();
  Status discarded = core->discard_local_held_write(space, id, time_now());
  core.publish(true);
  return discarded;
}

Status Runtime::remove_member(const std::string& member, const std::string& author) {
  REJOIN_TRY(peers().remove_member(member, author));
  return record(members_space, [](Core& /*core*/) { return Status(); });
}

Status Runtime::admit_member(const std::string& member, const std::string& author) {
  return record(members_space,
                [&](Core& core) { return core.admit_member(member, author, time_now()); });
}

Status Runtime::merge_cluster(const std::string& peer, const std::string& author) {
  return record(members_space,
                [&](Core& core) { return core.merge_cluster(peer, author, time_now()); });
}

}  // namespace rejoin::node
