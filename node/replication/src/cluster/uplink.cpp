#include "cluster/uplink.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace rejoin::node {
namespace {

constexpr char uplink_map[] = "uplink";
constexpr char grant_name[] = "grant";
constexpr char hubs_name[] = "hubs";

// In exchange intervals.
constexpr int first_backoff_intervals = 2;
constexpr int backoff_doublings_max = 4;
constexpr int sibling_pause_intervals = 4;

}  // namespace

// ---- The grant ----

void Uplink::restore_grant() {
  if (!is_leaf() || is_device()) return;
  if (const std::optional<Value> stored = uses_.catalog.local_value(uplink_map, hubs_name)) {
    context().hubs.restore(stored->contents());
  }
  if (const std::optional<Value> stored = uses_.catalog.local_value(uplink_map, grant_name)) {
    take_grant(Grant::decode(stored->contents(), options().name));
  }
}

void Uplink::note_grant(const Peer& hub, const std::string& encoded) {
  if (!is_leaf() || (is_device() && !context().hubs.contains(hub.name))) return;
  std::optional<Grant> grant = Grant::decode(encoded);
  if (!grant && !encoded.empty()) return malformed(hub.name, "", "a grant is invalid");
  grants_[hub.name] = encoded;
  // A hub that has just been asked may lag behind the one in use.
  if (is_device() && !hub_.empty() && hub.name != hub_) return;
  if (grant) take_hub_list(grant->hub_list);
  if (grant == context().grant) return;
  take_grant(std::move(grant));
  (void)uses_.opener.set_local(uplink_map, grant_name, Value::bytes(encoded));
}

void Uplink::take_hub_list(const HubList& list) {
  if (!context().hubs.update(list)) return;
  ++context().keys_version;
  uses_.members.review_in(Micros{0});
  (void)uses_.opener.set_local(uplink_map, hubs_name, Value::bytes(context().hubs.encoded()));
}

void Uplink::take_grant(std::optional<Grant> grant) {
  const bool was_device = is_device();
  const Grant former = std::exchange(context().grant, std::move(grant)).value_or(Grant());
  ++context().keys_version;
  for (const Peer& peer : uses_.peers.all()) uses_.peers.update_policy(peer);
  for (const Peer& peer : uses_.peers.devices()) uses_.peers.update_policy(peer);
  const bool has_same_spaces =
      was_device && is_device() && former.permissions == own_grant().permissions;
  for (const Peer& peer : uses_.peers.devices()) {
    const auto terms_in = [&](const Grant& one) {
      const auto sibling = one.siblings.find(peer.name);
      return sibling == one.siblings.end() ? std::nullopt : std::optional(sibling->second);
    };
    if (has_same_spaces && terms_in(former) == terms_in(own_grant())) continue;
    if (!uses_.peers.is_vacant(peer)) uses_.neighbours.part(peer, true);
  }
  // A sibling that was known before the grant is a device from now on.
  for (const Peer& peer : uses_.peers.all()) {
    if (!is_device() || !peer.policy.primary || !own_grant().siblings.contains(peer.name)) continue;
    uses_.neighbours.part(peer, false);
    uses_.peers.reuse(peer, "");  // so that the name can be added again;
  }
  if (!has_same_spaces) {
    for (const Peer& peer : uses_.peers.all()) uses_.links.restart_epoch(peer);
  }
  uses_.members.is_stale = true;
  uses_.members.review_in(Micros{0});
}

void Uplink::report() {
  if (!is_device() || now() < report_at_) return;
  report_at_ = now() + options().exchange_interval / 2;
  const Peer* hub = uses_.peers.find(hub_);
  if (hub != nullptr && !hub->alive) hub = nullptr;
  if (uses_.reporter.update(hub)) {
    for (const Peer& peer : uses_.peers.all()) {
      if (peer.incarnation != 0) uses_.hellos.introduce_again(peer);
    }
  }
  if (hub != nullptr) uses_.removals.return_withdrawn(*hub);
}

// ---- Links ----

void Uplink::review() {
  tend_hubs();
  tend_siblings();
}

Micros Uplink::backoff() const {
  return options().exchange_interval *
         (first_backoff_intervals << std::min(failures_, backoff_doublings_max));
}

// Each attempt asks the next hub. The wait for its answer doubles, and so does the range of the
// random pause before it, so that devices which lose a hub together do not arrive together.
void Uplink::tend_hubs() {
  Neighbours& neighbours = uses_.neighbours;
  const std::vector<std::string> hubs = context().hubs.names();
  neighbours.give_up_overdue();
  std::vector<const Peer*> accepted, asked;
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.overlay.standing == Standing::none) continue;
    if (std::ranges::count(hubs, peer.name) == 0) {
      neighbours.part(peer, true);
    } else if (peer.fills_place()) {
      (peer.overlay.standing == Standing::neighbour ? accepted : asked).push_back(&peer);
    }
  }
  if (!accepted.empty()) return keep_only(*accepted[context().random.below(accepted.size())]);
  if (hubs.empty()) return;

  const auto random_pause = [&] { return Micros(context().random.below(backoff().count() + 1)); };
  if (!try_at_) {
    next_hub_ = context().random.below(hubs.size());
    try_at_ = now();
    attempt_ends_at_ = now() + backoff();  // it may have asked all hubs as a plain leaf
  }
  if (!asked.empty() && now() < attempt_ends_at_) {
    return uses_.members.review_in(attempt_ends_at_ - now());
  }
  for (const Peer* peer : asked) neighbours.mark_overdue(*peer);
  if (*try_at_ == never) {
    if (std::exchange(hub_, "").empty()) ++failures_;
    try_at_ = now() + random_pause();
  }
  if (now() < *try_at_) return uses_.members.review_in(*try_at_ - now());
  try_at_ = never;
  attempt_ends_at_ = now() + backoff();
  // Only this device may be able to reach a configured address, and a hub may have left it.
  if (failures_ > 0 && static_cast<std::size_t>(failures_) % hubs.size() == 0)
    prefers_advertised_ = !prefers_advertised_;
  const std::string& hub = hubs[next_hub_++ % hubs.size()];
  neighbours.make_candidate(hub, context().hubs.endpoint_of(hub, prefers_advertised_));
}

// An idle connection to a second hub would double the cost of keep-alives.
void Uplink::keep_only(const Peer& hub) {
  const std::vector<std::string> hubs = context().hubs.names();
  const bool is_new = std::exchange(hub_, hub.name) != hub.name;
  failures_ = 0;
  try_at_ = never;
  next_hub_ = static_cast<std::size_t>(std::ranges::find(hubs, hub.name) - hubs.begin()) + 1;
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.name == hub.name || peer.overlay.standing == Standing::none) continue;
    uses_.neighbours.part(peer, true);
    uses_.neighbours.hang_up(peer.name);
  }
  for (const std::string& other : hubs) {
    if (is_new && other != hub.name) uses_.neighbours.hang_up(other);
  }
  // While no hub was in use, one that lags may have had the last word.
  const std::string grant = is_new ? grants_[hub.name] : "";
  if (!grant.empty()) note_grant(hub, grant);
}

void Uplink::tend_siblings() {
  const auto& siblings = own_grant().siblings;
  std::erase_if(sibling_turns_, [&](const auto& turn) { return !siblings.contains(turn.first); });
  for (const auto& [name, sibling] : siblings) {
    const Peer* peer = uses_.peers.find(name);
    const Standing standing = peer ? peer->overlay.standing : Standing::none;
    if (name == options().name || standing == Standing::neighbour) continue;
    Micros& turn = sibling_turns_[name];
    if (turn <= now()) {
      const Micros pause = sibling_pause_intervals * options().exchange_interval;
      turn = now() + pause / 2 + Micros(context().random.below(pause.count() + 1));
      if (standing == Standing::candidate) {
        uses_.neighbours.part(*peer, false);
      } else {
        uses_.neighbours.make_candidate(name, sibling.contact);
      }
    }
    uses_.members.review_in(turn - now());
  }
}

}  // namespace rejoin::node
