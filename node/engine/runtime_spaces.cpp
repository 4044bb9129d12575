// The lifecycle of a space: waking, closing, repairing, dropping and deleting it.
#include "engine/node_stopped.h"
#include "engine/runtime.h"

namespace rejoin::node {

Status Runtime::close_space(const std::string& name) {
  const auto core = core_.move(name);
  if (core.is_closing()) return node_stopped();
  Status closed = core->close_space(name);
  core.publish(false);
  return closed;
}

Status Runtime::repair_space(const std::string& name, const std::string& peer,
                             std::chrono::milliseconds timeout) {
  REJOIN_TRY(require_real("repairing a space"));
  {
    const auto core = core_.move();
    if (core.is_closing()) return node_stopped();
    if (Status begun = core->repair_space(name, peer, time_now()); !begun) return begun;
    core.publish(true);
  }
  const auto is_repaired = [&](const Core& core) {
    return core.has_space(name) && !core.is_repairing(name);
  };
  return wait_or_explain(name, is_repaired, timeout, [&] {
    return "the copy from '" + peer + "' is not complete; it continues in the background";
  });
}

Status Runtime::drop_space(const std::string& name, const std::string& peer,
                           std::chrono::milliseconds timeout, bool discard) {
  REJOIN_TRY(require_real("dropping a space"));
  {
    const auto core = core_.move();
    if (core.is_closing()) return node_stopped();
    REJOIN_TRY(core->drop_space(name, peer, time_now(), {.discards = discard, .is_held = true}));
    core.publish(true);
  }
  // The space takes no writes now, so no attachment can be added after this check.
  Status is_safe = discard ? Status() : attachments_.check_drop(name, peer);
  {
    const auto core = core_.move();
    if (core.is_closing()) return node_stopped();
    if (!is_safe) {
      core->cancel_drop(name);
      return is_safe;
    }
    core->release_drop(name, time_now());
    core.publish(true);
  }
  // The wait is filed under the member list, because those of a space end when it is removed.
  const auto is_gone = [&](const Core& core) {
    return !core.has_space(name) && !still_stored_.contains(name);
  };
  Status waited = wait_or_explain(members_space, is_gone, timeout, [&]() -> std::string {
    const auto core = core_.move();
    if (!core->has_space(name)) return "the space is dropped, but the disk has not confirmed it";
    return core->cancel_drop(name) + "; nothing was dropped";
  });
  if (waited) return {};
  return make_error(waited.error().code, waited.error().message, name);
}

Status Runtime::delete_space(const std::string& name, const std::string& author,
                             std::chrono::milliseconds timeout) {
  REJOIN_TRY(require_real("deleting a space"));
  WaitCondition recorded{WaitCondition::Kind::durable};
  {
    const auto core = core_.move();
    if (core.is_closing()) return node_stopped();
    const bool is_known = core->has_space(name) || !core->check_available(name) ||
                          core->spaces_elsewhere().contains(name);
    if (!is_known) return space_not_open(*core, name);
    if (Status deleted = core->delete_space(name, author, time_now()); !deleted) return deleted;
    recorded.clock = core->document(members_space).clock();
    core.publish(true);
  }
  return wait(members_space, recorded, timeout);
}

void Runtime::note_removed(const SharedCore::Mover& core,
                           const std::vector<RemovedSpace>& removed) {
  for (const RemovedSpace& space : removed) {
    if (space.was_durable) still_stored_.insert(space.name);
    // The hub counts a device without the space as one that has carried out its erasures.
    const Grant* grant = core->grant();
    if (space.was_durable && grant != nullptr && !grant->permissions.may_read(space.name))
      disk_.scrub_after_next();
    if (space.is_deleted) {
      log_.write({log_info, "space_deleted", "deleted the space " + space.name, space.name});
    } else {
      log_.write({log_info, "space_dropped", "dropped the local copy of the space " + space.name,
                  space.name});
    }
    core.forget_lease(space.name);
    memory_.note_removal(space.name);
    fills_.removed(space.name);
    attachments_.removed(space.name);
    watches_.changed(space.name, {Path()});
    observed_.erase(space.name);
    if (observer_) observer_->removed(space.name);
    waits_.check(*core, space.name);
    waits_.check(*core, members_space);
  }
}

void Runtime::note_dormancy(const SharedCore::Mover& core,
                            const std::vector<SuspendedSpace>& suspended,
                            const std::vector<std::string>& woken) {
  for (const SuspendedSpace& space : suspended) {
    core.forget_lease(space.name);
    histories_.release(*core, space.name);
    waits_.forget(space.name);
    fills_.removed(space.name);
    attachments_.suspended(space.name);
    if (observed_.erase(space.name) > 0) observer_->suspended(space.name, *space.document);
  }
  for (const std::string& space : woken) {
    histories_.woken(*core, space);
    fills_.woken(*core, space);
    if (has_started_) attachments_.loaded(*core, space);
    if (has_started_ && observer_) observer_->loaded(*core, space);
  }
}

void Runtime::note_written(const SharedCore::Mover& core) {
  if (deleting_.empty()) return;
  for (const std::string& space : std::exchange(deleting_, {})) still_stored_.erase(space);
  waits_.check(*core, members_space);
}

}  // namespace rejoin::node
