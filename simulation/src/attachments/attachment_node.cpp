#include "attachments/attachment_node.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rejoin::simulation {

void AttachmentNode::start() {
  timer_at_ = Duration::max();
  (void)with_core([&](node::Core& core, node::Now now) {
    if (!core.has_space(attachment_space)) (void)core.open_space(attachment_space, {}, now);
    sync_ = std::make_unique<node::attachments::Sync>(static_cast<Host&>(*this), core.options(),
                                                      std::vector{rule_}, limits_);
  });
  followed_.reset();
  poll_dormancy();
}

// Does what the runtime does when the core reports that the space has woken or become dormant.
void AttachmentNode::follow_dormancy() {
  if (!followed_.expired()) return;
  node::Core& core = machine_.core();
  if (!core.is_awake(attachment_space)) {
    sync_->close_if_dormant(attachment_space);
    return;
  }
  const node::SpacePin pin = core.pin(attachment_space);
  followed_ = pin;
  core.track_changes(attachment_space, true);
  (void)sync_->with_space(attachment_space, [](SpaceSync& space) { space.changed(Path()); });
  set_timer();
}

// It looks so often that the space cannot wake and become dormant again in between.
void AttachmentNode::poll_dormancy() {
  if (!machine_.paused()) follow_dormancy();
  const node::CoreOptions& options = machine_.core().options();
  const bool may_sleep = options.dormant_after > Duration(0);
  if (!may_sleep && !followed_.expired()) return;
  const Duration pause = std::min(options.dormant_after, options.exchange_interval / 10) / 2;
  cluster_.after(std::max<Duration>(pause, std::chrono::milliseconds(1)), [this, life = life_] {
    if (life == life_) poll_dormancy();
  });
}

void AttachmentNode::crash(bool keeps_disk, Random& random) {
  ++life_;
  sync_.reset();
  keeps_disk ? files_->lose_power(random) : files_->clear();
}

void AttachmentNode::receive(const node::AttachmentMessage& message) {
  later({}, [this, message] { sync_->receive(message); });
}

void AttachmentNode::changed(const Path& path) {
  node::attachments::schedule_scan(machine_.core(), attachment_space, machine_.local_now());
  if (!node::attachments::affects_catalog(path)) return;
  later({}, [this, path, pin = machine_.core().pin(attachment_space)] {
    with_space([&](SpaceSync& space) { space.changed(path); });
  });
}

void AttachmentNode::with_space(const std::function<void(SpaceSync&)>& work) {
  follow_dormancy();
  (void)sync_->with_space(attachment_space, work);
  set_timer();
}

Status AttachmentNode::transact(const std::function<Status(Transaction&)>& write) {
  Status written;
  const Status ran = with_core([&](node::Core& core, node::Now now) {
    const Result<node::Committed> committed = core.transact(attachment_space, "", "", write, now);
    written = committed;
    if (!committed || !committed->event) return;
    node::attachments::renew_references(*committed->event, [&](const auto& renew) {
      (void)core.transact(attachment_space, "", "", renew, now);
    });
  });
  return ran ? written : ran;
}

Status AttachmentNode::with_core(const std::function<void(node::Core&, node::Now)>& work) {
  Status ran;
  machine_.operate(
      [&](node::Core& core) { ran = catch_load_error([&] { work(core, machine_.local_now()); }); });
  return ran;
}

void AttachmentNode::later(Duration delay, std::function<void()> action) {
  cluster_.after(delay, [this, life = life_, action = std::move(action)] {
    if (life != life_ || sync_ == nullptr) return;
    if (machine_.paused()) return later(std::chrono::milliseconds(50), action);
    follow_dormancy();
    action();
    set_timer();
  });
}

void AttachmentNode::set_timer() {
  const Duration due = std::max(sync_->deadline(), now() + Duration(1));
  if (due >= timer_at_) return;
  timer_at_ = due;
  later(due - now(), [this, due] {
    if (timer_at_ != due) return;
    timer_at_ = Duration::max();
    sync_->tick();
  });
}

}  // namespace rejoin::simulation
