// What the core does for attachments: it routes their messages and reports causal stability.
#include "core_impl.h"

namespace rejoin::node {
namespace {

bool can_exchange_attachments(const Peer* peer) {
  return peer != nullptr && peer->alive && peer->takes_attachments && !peer->is_twin;
}

}  // namespace

std::vector<AttachmentPeer> Core::attachment_peers(const std::string& space) const {
  std::vector<AttachmentPeer> peers;
  const SpaceReplica* replica = impl_->spaces.find(space);
  if (replica == nullptr) return peers;
  const auto is_usable = [&](const Peer& peer) {
    return can_exchange_attachments(&peer) && impl_->visibility.hears(peer, *replica);
  };
  for (const Peer& peer : impl_->peers.all()) {
    if (is_usable(peer)) peers.push_back({peer.name});
  }
  for (const Peer* device : replica->devices) {
    if (!is_usable(*device)) continue;
    peers.push_back({device->name, true, impl_->devices.may_write(*device, space),
                     impl_->devices.space_bytes_max(*device)});
  }
  return peers;
}

void Core::send_attachment(AttachmentMessage message, Now now) {
  impl_->set_time(now);
  const Peer* peer = impl_->peers.find(message.peer);
  if (!can_exchange_attachments(peer)) return;
  if (impl_->visibility.find_for(*peer, message.body.space) == nullptr) return;
  impl_->sender.send(*peer, std::move(message.body), 0);
}

AttachmentQueue Core::attachment_queue(const std::string& peer, Now now) {
  impl_->set_time(now);
  const Peer* found = impl_->peers.find(peer);
  return can_exchange_attachments(found) ? impl_->sender.attachment_queue(*found)
                                         : AttachmentQueue::closed;
}

std::vector<AttachmentMessage> Core::take_attachments() { return impl_->inbox.take_attachments(); }

void Core::set_stability_mark(const std::string& space, Now now) {
  impl_->set_time(now);
  if (SpaceReplica* replica = impl_->spaces.find(space)) impl_->collection.set_mark(*replica);
}

bool Core::is_mark_stable(const std::string& space) const {
  const SpaceReplica* replica = impl_->spaces.find(space);
  return replica != nullptr && impl_->collection.is_mark_stable(*replica);
}

}  // namespace rejoin::node
