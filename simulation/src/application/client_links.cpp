#include "application/client_links.h"

#include <array>
#include <utility>

#include "application/application.h"

namespace rejoin::simulation {
namespace {

constexpr std::uint64_t client_delay_micros = 500;
constexpr std::uint32_t client_delay_spread_ppm = 1'000'000;
constexpr std::chrono::milliseconds client_retransmit_interval{200};

}  // namespace

struct ClientLinks::Link {
  std::uint64_t id;
  NodeIndex node;
  ClientProtocol protocol;
  std::array<std::deque<Packet>, 2> in_flight = {};  // by Direction
  std::weak_ptr<ServerConnection> server = {};
};

void ClientLinks::connect(std::uint64_t id, std::size_t node, ClientProtocol protocol) {
  const LinkPtr link = open_[id] = std::make_shared<Link>(Link{id, node, protocol});
  transmit(link, to_node, {Packet::Kind::connect});
}

void ClientLinks::send(std::uint64_t id, std::string bytes) {
  if (const auto link = open_.find(id); link != open_.end())
    transmit(link->second, to_node, {Packet::Kind::data, std::move(bytes)});
}

void ClientLinks::close(std::uint64_t id) {
  if (const auto link = open_.extract(id)) transmit(link.mapped(), to_node, {Packet::Kind::closed});
}

void ClientLinks::close_all() {
  while (!open_.empty()) close(open_.begin()->first);
}

void ClientLinks::transmit(const LinkPtr& link, Direction direction, Packet packet) {
  std::deque<Packet>& queue = link->in_flight[direction];
  queue.push_back(std::move(packet));
  if (queue.size() > 1) return;  // it arrives with the earlier ones
  Cluster& cluster = application_.cluster();
  const std::uint64_t micros =
      luck_.at(cluster.now()).lognormal(client_delay_micros, client_delay_spread_ppm);
  cluster.after(Duration(static_cast<std::int64_t>(micros)),
                [this, link, direction] { arrive(link, direction); });
}

void ClientLinks::arrive(const LinkPtr& link, Direction direction) {
  if (application_.has_client_fault(link->node, FaultKind::client_cut)) {
    return application_.cluster().after(client_retransmit_interval,
                                        [this, link, direction] { arrive(link, direction); });
  }
  for (Packet& packet : std::exchange(link->in_flight[direction], {}))
    direction == to_node ? arrive_at_node(link, std::move(packet)) : arrive_at_client(link, packet);
}

void ClientLinks::arrive_at_node(const LinkPtr& link, Packet packet) {
  using Kind = Packet::Kind;
  if (packet.kind != Kind::connect) {
    if (const auto server = link->server.lock()) {
      server->receive(packet.kind == Kind::data ? std::optional(std::move(packet.bytes))
                                                : std::nullopt);
    }
    return;
  }
  NodeProcess* const process = application_.process_of(link->node);
  transmit(link, to_client, {process != nullptr ? Kind::connected : Kind::refused});
  if (process == nullptr) return;
  link->server = ServerConnection::accept(
      *process, link->protocol, [this, link](std::optional<std::string> bytes) {
        transmit(link, to_client,
                 bytes ? Packet{Kind::data, *std::move(bytes)} : Packet{Kind::closed});
      });
}

void ClientLinks::arrive_at_client(const LinkPtr& link, const Packet& packet) {
  using Kind = Packet::Kind;
  if (!open_.contains(link->id)) return;
  const bool is_lost = packet.kind == Kind::data &&
                       application_.has_client_fault(link->node, FaultKind::lost_replies);
  if (is_lost) application_.cluster().count("replies lost");
  if (is_lost || packet.kind == Kind::closed || packet.kind == Kind::refused) close(link->id);
  deliver_(link->id, is_lost ? Packet{Kind::closed} : packet);
}

}  // namespace rejoin::simulation
