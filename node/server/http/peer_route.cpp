#include "server/http/peer_route.h"

#include <algorithm>

#include "platform/tcp_socket.h"
#include "websocket/frames.h"

namespace rejoin::node {
namespace {

// Longer than any wss.ping_interval_ms, so the peer is gone.
constexpr auto peer_silence_max = 2 * transport::ping_interval_max;

bool asks_for_websocket(const HttpExchange& exchange) {
  const auto lists = [&](std::string_view header, std::string_view token) {
    const std::string value = exchange.header(header);
    return std::ranges::any_of(list_members(value),
                               [&](std::string_view one) { return equals_any_case(one, token); });
  };
  return exchange.method() == "GET" && lists("Connection", "upgrade") &&
         lists("Upgrade", "websocket") && lists("Sec-WebSocket-Version", "13") &&
         !exchange.header("Sec-WebSocket-Key").empty();
}

// Input is moved only to an empty output, so each end's backpressure reaches the other.
Task<> relay_peer(Connection& peer, Connection& transport) {
  websocket::Framing framing(websocket::Framing::Role::server);
  bool has_transport_answered = false;
  Deadline deadline = steady_now() + peer_silence_max;
  while (!peer.is_closed() && steady_now() < deadline) {
    if (!peer.input().empty() && transport.try_flush()) {
      deadline = steady_now() + peer_silence_max;
      if (!framing.read(peer.input(), transport.output())) break;
      transport.try_flush();
    }
    const bool has_transport_ended = transport.has_input_ended() || transport.is_closed();
    if (peer.try_flush() || has_transport_ended) {
      has_transport_answered = has_transport_answered || !transport.input().empty();
      framing.answer_ping(peer.output());
      framing.write(transport.input(), peer.output());
      transport.input().clear();
    }
    if (has_transport_ended || peer.has_input_ended()) break;
    if (!peer.is_closed()) co_await peer.next_event_with(transport, deadline);
  }
  const bool is_refused = has_transport_answered && transport.has_input_ended();
  framing.close(is_refused ? websocket::closed_by_transport : websocket::going_away, peer.output());
  co_return {};
}

}  // namespace

bool is_peer_link(const HttpExchange& exchange) { return exchange.path() == websocket::peer_path; }

Task<> serve_peer_link(ServerState& server, HttpExchange& exchange) {
  Connection& peer = exchange.connection();
  if (!server.options().wss.accept) {
    exchange.refuse(404, "not_found", "this node accepts no peers here; set wss.accept = true");
    co_return {};
  }
  if (!asks_for_websocket(exchange)) {
    exchange.add_header("Upgrade", "websocket");
    exchange.add_header("Sec-WebSocket-Version", "13");
    exchange.refuse(426, "invalid_argument", "this URL is for peers, which use a WebSocket");
    co_return {};
  }
  // Linux connects to the loopback interface if the address is that of all interfaces.
  const std::string endpoint = server.node().listen_endpoint();
  const std::string address = endpoint.substr(endpoint.rfind('/') + 1);
  const std::shared_ptr<Connection> transport =
      peer.may_wait_long() ? peer.open_beside(start_connecting(address)) : nullptr;
  if (!transport) {
    exchange.refuse(503, "busy", "this node has no room for another connection; retry later");
    co_return {};
  }
  peer.set_working(true);
  peer.set_streaming();
  exchange.add_header("Sec-WebSocket-Accept",
                      websocket::accept_value(exchange.header("Sec-WebSocket-Key")));
  exchange.switch_protocols("websocket");
  co_await relay_peer(peer, *transport);
  co_return {};
}

}  // namespace rejoin::node
