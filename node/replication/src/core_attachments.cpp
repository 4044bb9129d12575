// What the core does for attachments: it routes their messages and reports causal stability.
#include "core_impl.h"
#include "replica/rounds.h"
#include "replica/schedule.h"

namespace rejoin::node {

namespace {
bool can_exchange_attachments(const Peer* peer) {
  return peer != nullptr && peer->alive && peer->policy.primary;
}
}  // namespace

std::vector<AttachmentPeer> Core::attachment_peers(const std::string& name) const {
  std::vector<AttachmentPeer> peers;
  const OpenSpace* space = impl_->catalog.find(name);
  if (space == nullptr) return peers;
  for (const Peer& peer : PeerTable::Audience(impl_->peers, space->replica.devices)) {
    if (!can_exchange_attachments(&peer) || !space->replica.is_shared_with(peer)) continue;
    const LinkPolicy& policy = peer.policy;
    peers.push_back({peer.name, !policy.trusted, policy.may_write(name),
                     policy.trusted ? UINT64_MAX : policy.permissions.space_bytes_max});
  }
  return peers;
}

void Core::send_attachment(AttachmentMessage message, Now now) {
  impl_->context.now = now;
  const Peer* peer = impl_->peers.find(message.peer);
  if (!can_exchange_attachments(peer) || !impl_->catalog.find_for(*peer, message.body.space))
    return;
  impl_->sender.send(*peer, std::move(message.body));
}

AttachmentQueue Core::attachment_queue(const std::string& peer, Now now) {
  impl_->context.now = now;
  const Peer* found = impl_->peers.find(peer);
  return can_exchange_attachments(found) ? impl_->sender.attachment_queue(*found)
                                         : AttachmentQueue::closed;
}

void Core::note_attachments(const std::string& name, AttachmentProgress progress) {
  if (OpenSpace* space = impl_->catalog.find(name))
    space->replica.attachments = std::move(progress);
}

Status Core::note_required_attachments(const std::string& space, const std::set<std::uint64_t>& ids,
                                       Now now) {
  if (grant() == nullptr) return {};
  return impl_->run(now, [&] { return impl_->reporter.note_attachments(space, ids); });
}

std::map<std::string, bool> Core::devices_with_attachment(const std::string& space,
                                                          std::uint64_t id) const {
  const DeviceIndex& index = impl_->devices;
  std::map<std::string, bool> devices;
  for (const auto& [name, record] : index.records) {
    if (!record.is_revoked && index.permissions_for(name).may_read(space))
      devices.emplace(name, index.has_attachment(name, id));
  }
  return devices;
}

std::vector<AttachmentMessage> Core::take_attachments() { return impl_->inbox.take_attachments(); }

void Core::set_stability_mark(const std::string& name, Now now) {
  impl_->context.now = now;
  OpenSpace* space = impl_->try_wake(name);
  if (space == nullptr) return;
  impl_->driver.run(*space, [](Step& step) {
    step.replica.garbage.mark = step.document.clock();
    schedule::collection(step);
  });
}

Result<std::vector<std::string>> Core::run_stability_round(const std::string& name,
                                                           std::chrono::microseconds since,
                                                           Now now) {
  impl_->context.now = now;
  OpenSpace* space = impl_->try_wake(name);
  if (space == nullptr) return impl_->not_open(name);
  if (!impl_->members.roster.self) {
    return make_error(ErrorCode::invalid_argument,
                      "only a member can wait for all members, and this node is not one", name);
  }
  std::vector<std::string> awaited;
  impl_->driver.run(*space, [&](Step& step) { awaited = rounds::run_since(step, since); });
  return awaited;
}

// A device waits for its hubs and siblings, and a member for the outsiders that it is linked with.
std::set<std::string> Core::awaited_for(const std::string& name, const Dot& write,
                                        const std::set<std::string>& answered, Now now) {
  impl_->context.now = now;
  std::set<std::string> names;
  OpenSpace* space = impl_->try_wake(name);
  if (space == nullptr) return names;
  impl_->driver.run(*space, [&](Step& step) {
    for (std::string& holder : step.holders.names()) names.insert(std::move(holder));
    for (const Peer& peer : impl_->listed_peers(step.replica, now)) {
      if (grant() != nullptr && !peer.policy.may_read(name)) continue;
      names.insert(peer.name);
    }
    std::erase_if(names, [&](const std::string& node) {
      return answered.contains(node) || rounds::is_known_to_lack(step, node, write);
    });
  });
  return names;
}

bool Core::is_mark_stable(const std::string& name) const {
  const OpenSpace* space = impl_->catalog.find(name);
  return space != nullptr &&
         space->replica.garbage.stable.clock().includes(space->replica.garbage.mark);
}

}  // namespace rejoin::node
