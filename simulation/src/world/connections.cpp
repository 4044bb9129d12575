#include "world/connections.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <variant>

#include "wire/message.h"

namespace rejoin::simulation {

namespace {
// A process rejects another at most once per second of its own clock.
constexpr Duration rejection_pause_min = std::chrono::milliseconds(500);
}  // namespace

void Connections::send(Host& from, node::Send message) {
  const auto named = world_.services().index_of.find(message.to);
  if (named == world_.services().index_of.end()) {
    return world_.fail(Promise::invariants,
                       from.name() + " sends to " + message.to + ", which is not a known node");
  }
  const bool is_rejection = std::string_view(message.kind) == "reject";
  if (is_rejection) note_refused_leaf(from, message);
  shake_hands(from, message.to);
  const std::optional<NodeIndex> to = route(from, named->second, message);
  if (!to) return observer_.unroutable(from, named->second, message);
  observer_.sending(from, *to, message);
  if (is_rejection) check_rejection(from.index(), message.to);
  world_.network().send(from.index(), *to, std::move(message.bytes), message.kind);
}

void Connections::dial(const Host& from, const node::Dial& dial) {
  auto& dialled = hosts_[from.index()].dialled;
  if (dial.hang_up) {
    dialled.erase(dial.peer);
  } else if (dialled.try_emplace(dial.peer).second) {
    shake_hands(from, dial.peer);
  }
}

bool Connections::can_reach(const Host& from, const std::string& peer) const {
  const auto named = world_.services().index_of.find(peer);
  if (named == world_.services().index_of.end()) return false;
  const Host& owner = *world_.hosts()[named->second];
  return owner.up() && owner.listens() && owner.member_name() == peer &&
         !world_.network().blocked(from.index(), owner.index()) &&
         !world_.network().blocked(owner.index(), from.index());
}

bool Connections::has_connected(const Host& from, const std::string& peer) const {
  if (!from.core_options().overlay) return true;
  const auto& dialled = hosts_[from.index()].dialled;
  const auto found = dialled.find(peer);
  return found != dialled.end() && found->second.is_open;
}

// ZeroMQ retries a failed handshake on a timer. Here the next message does, which saves events.
void Connections::shake_hands(const Host& from, const std::string& peer) {
  const auto found = hosts_[from.index()].dialled.find(peer);
  if (found == hosts_[from.index()].dialled.end()) return;
  if (found->second.is_open || found->second.handshake != 0 || !can_reach(from, peer)) return;
  found->second.handshake = ++handshakes_;
  const Duration takes =
      world_.network().handshake_time(from.index(), world_.services().index_of.at(peer));
  world_.services().queue.after(takes, [this, node = from.index(), peer, number = handshakes_] {
    const auto entry = hosts_[node].dialled.find(peer);
    if (entry == hosts_[node].dialled.end() || entry->second.handshake != number) return;
    Host& host = *world_.hosts()[node];
    entry->second = {.is_open = can_reach(host, peer)};
    if (entry->second.is_open) host.doubt(peer);
  });
}

std::optional<NodeIndex> Connections::route(Host& from, NodeIndex named,
                                            const node::Send& message) {
  Table& table = hosts_[from.index()];
  const transport::Routes::Route route = table.routes.find(message.to, message.process);
  // The address that is configured or advertised for the name.
  const Host& owner = *world_.hosts()[named];
  const bool can_dial = route.try_outgoing && owner.listens() &&
                        owner.member_name() == message.to && has_connected(from, message.to);
  if (can_dial &&
      (!route.incoming || (owner.up() && !world_.network().blocked(from.index(), owner.index())))) {
    return owner.index();
  }
  if (!route.incoming) return std::nullopt;
  const NodeIndex to = *route.incoming;
  if (to >= hosts_.size()) {
    const std::string_view kind = message.kind;
    if (kind != "reject" && (kind != "hello" || message.process != transport::any_process)) {
      world_.fail(Promise::good_faith, from.name() + " sent a message for " + message.to + " (" +
                                           message.kind + ") to a connection that it had refused");
    }
    return std::nullopt;
  }
  if (table.numbers.at(to) == world_.network().connection(to, from.index()) &&
      has_connected(*world_.hosts()[to], from.member_name())) {
    return to;
  }
  table.routes.close(to);
  return std::nullopt;
}

bool Connections::may_reject(const Host& host, const std::string& peer) const {
  return is_impersonating_ || may_reject_.contains(std::minmax(host.member_name(), peer)) ||
         members_.was_taken_out(host.member_name()) || members_.was_taken_out(peer);
}

void Connections::note_refused_leaf(const Host& from, const node::Send& rejection) {
  const auto decoded = transport::decode(rejection.bytes);
  if (std::get<transport::Reject>(decoded->body).code != ErrorCode::limit_exceeded) return;
  may_reject_.insert(std::minmax(from.member_name(), rejection.to));
  world_.count("leaves refused", 1);
}

// Otherwise two nodes that reject each other's rejections would never stop.
void Connections::check_rejection(NodeIndex from, const std::string& to) {
  const auto [last, is_first] = rejected_at_.try_emplace({from, to}, world_.now());
  const Duration pause = world_.now() - std::exchange(last->second, world_.now());
  if (is_first || pause >= rejection_pause_min) return;
  world_.fail(Promise::good_faith, world_.node_name(from) + " notified " + to + " twice within " +
                                       std::to_string(pause.count() / 1'000) +
                                       " ms that it rejects its messages");
}

void Connections::process_ended(NodeIndex node) {
  hosts_[node] = {};
  std::erase_if(rejected_at_, [&](const auto& entry) { return entry.first.first == node; });
}

bool Connections::deliver(NodeIndex from, NodeIndex to, std::uint64_t connection,
                          std::string bytes) {
  const Host& sender = *world_.hosts()[from];
  Host& receiver = *world_.hosts()[to];
  if (!receiver.up()) return false;
  bool must_reject = false;
  if (sender.other_version() != receiver.other_version()) {
    may_reject_.insert(std::minmax(sender.member_name(), receiver.member_name()));
    // Each of the two sees a version that is not its own.
    const auto message = transport::decode(bytes);
    if (message.ok()) bytes = transport::encode(*message, transport::protocol_version + 1);
    must_reject = message.ok() && !receiver.paused();
  }
  // A late message from a connection that has ended does not make it a route again. Neither does
  // an answer on a connection that the receiver has dialled.
  if (connection == world_.network().connection(from, to) &&
      has_connected(sender, receiver.member_name())) {
    Table& table = hosts_[to];
    if (std::exchange(table.numbers[from], connection) != connection) table.routes.close(from);
    const bool is_authorized = receiver.accepts_key_of(sender) && sender.accepts_key_of(receiver);
    if (!table.routes.admit(from, sender.member_name(), is_authorized, bytes)) {
      world_.count("connections refused", 1);
      return false;
    }
  } else if (!receiver.accepts_key_of(sender) || !sender.accepts_key_of(receiver)) {
    return false;
  }
  const std::uint64_t rejected = receiver.core().counters().messages_rejected;
  const bool received = receiver.receive(sender.member_name(), std::move(bytes));
  if (must_reject && receiver.core().counters().messages_rejected == rejected) {
    world_.fail(Promise::good_faith, receiver.name() + " accepted a message from " + sender.name() +
                                         ", which uses another protocol version");
  }
  return received;
}

void Connections::impersonate(NodeIndex victim, Impostor kind, std::uint64_t device) {
  const std::string name = world_.hosts()[victim]->member_name();
  is_impersonating_ = true;
  for (const auto& host : world_.hosts()) {
    if (!host->up() || host->paused() || !host->listens() || host->member_name() == name) continue;
    const std::string& cluster = host->core_options().cluster;
    const std::string hello =
        transport::encode({kind == Impostor::other_cluster ? cluster + "2" : cluster, name,
                           device + 1, 0, transport::Hello{.challenge = 1}});
    const std::uint64_t rejected = host->core().counters().messages_rejected;
    const bool is_admitted = hosts_[host->index()].routes.admit(hosts_.size() + device, name,
                                                                kind != Impostor::wrong_key, hello);
    if (is_admitted) host->receive(name, hello);
    if (!is_admitted || host->core().counters().messages_rejected > rejected) {
      world_.count("connections refused", 1);
    }
  }
  is_impersonating_ = false;
}

bool Connections::is_listening(NodeIndex node) const { return world_.hosts()[node]->up(); }

bool Connections::considers_reachable(NodeIndex node, NodeIndex peer) const {
  const Host& host = *world_.hosts()[node];
  const auto& spaces = world_.services().spaces;  // the member list is last, if there is one
  return host.up() && !spaces.empty() &&
         std::ranges::count(host.core().heard(spaces.back().name),
                            world_.hosts()[peer]->member_name()) > 0;
}

void Connections::lost_connection(NodeIndex node, NodeIndex peer) {
  world_.hosts()[node]->doubt(world_.hosts()[peer]->member_name());
}

}  // namespace rejoin::simulation
