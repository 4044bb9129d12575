#include "engine/peers/write_hand_over.h"

#include <algorithm>

#include "engine/monitoring/log.h"
#include "engine/runtime.h"

namespace rejoin::node {

// The core takes `peer_timeout` to notice a peer that has exited.
bool WriteHandOver::is_any_connected(const std::vector<std::string>& peers) const {
  if (peers.empty()) return false;
  const std::vector<std::string> cut = runtime_.network().links_down();
  bool is_connected = false;
  (void)runtime_.network().ask([&](transport::ZmqTransport& transport) {
    is_connected = std::ranges::any_of(peers, [&](const std::string& peer) {
      return transport.is_connected(peer) && std::ranges::count(cut, peer) == 0;
    });
    return Status();
  });
  return is_connected;
}

bool WriteHandOver::may_leave() const {
  const std::optional<OverlayConfig>& overlay = runtime_.options().overlay;
  return overlay && overlay->leave_after.count() > 0;
}

bool WriteHandOver::advance_attachments() {
  if (!may_leave()) return true;
  const Result<std::set<std::string>> spaces = runtime_.attachments().unshared_spaces();
  if (!spaces) {
    attachments_left_ = {"some spaces (" + spaces.error().to_string() + ")"};
    return false;
  }
  attachments_left_.assign(spaces->begin(), spaces->end());
  return std::ranges::none_of(attachments_left_, [&](const std::string& space) {
    return is_any_connected(runtime_.core().ask(&Core::heard, space));
  });
}

bool WriteHandOver::advance() {
  progress_ = runtime_.hand_over();
  return !progress_.awaits_members && !is_any_connected(progress_.peers);
}

void WriteHandOver::report() const {
  if (runtime_.core().ask(&Core::members).size() <= 1) return;
  const auto log = [&](const std::string& what, const std::string& space) {
    runtime_.log({may_leave() ? log_warn : log_info, "not_handed_over",
                  "stopping, but " + what + "; keep this node's data directory", space});
  };
  for (const std::string& space : progress_.spaces) {
    log("no reachable peer has confirmed all writes to " + space, space);
  }
  if (progress_.has_dormant) log("no reachable peer has confirmed all dormant spaces", "");
  for (const std::string& space : attachments_left_) {
    log("only this node holds some attachments of " + space, space);
  }
  if (progress_.awaits_members && progress_.spaces.empty() && !progress_.has_dormant) {
    log("no member that keeps running has confirmed this node's writes", "");
  }
}

}  // namespace rejoin::node
