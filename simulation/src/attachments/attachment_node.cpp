#include "attachments/attachment_node.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rejoin::simulation {

void AttachmentNode::start() {
  timer_at_ = Duration::max();
  (void)with_core([&](node::Core& core, node::Now now) {
    (void)core.open_space(attachment_space, {}, now);
    pin_ = core.pin(attachment_space);
    core.track_changes(attachment_space, true);
    sync_ = std::make_unique<node::attachments::Sync>(static_cast<Host&>(*this), core.options(),
                                                      std::vector{rule_});
  });
  changed(Path());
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
  if (!node::attachments::affects_catalog(path)) return;
  later({}, [this, path] { with_space([&](SpaceSync& space) { space.changed(path); }); });
}

void AttachmentNode::with_space(const std::function<void(SpaceSync&)>& work) {
  (void)sync_->with_space(attachment_space, work);
  set_timer();
}

Status AttachmentNode::transact(const std::function<Status(Transaction&)>& write) {
  Status written;
  const Status ran = with_core([&](node::Core& core, node::Now now) {
    const Result<node::Committed> committed = core.transact(attachment_space, "", "", write, now);
    written = committed;
    if (!committed || !committed->event) return;
    node::attachments::renew_references(core, attachment_space, *committed->event, now);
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
