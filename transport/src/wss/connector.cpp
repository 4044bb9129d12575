#include "wss/connector.h"

#include <algorithm>
#include <array>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <climits>
#include <utility>

#include "platform/tcp_socket.h"
#include "rejoin/crdt/base64.h"
#include "websocket/frames.h"

namespace rejoin::transport {
namespace {

namespace http = boost::beast::http;

constexpr std::uint32_t response_head_bytes_max = 32U << 10;
// As on tcp:// links without heartbeats.
constexpr std::chrono::seconds undelivered_max{8};

Error hop_failed(const std::string& hop, const std::string& reason) {
  return make_error(ErrorCode::io, hop + ": " + reason);
}

std::string upgrade_hint(unsigned status) {
  switch (status) {
    case 404:
      return "; check the endpoint's path, and that the node has wss.accept = true";
    case 426:
      return "; the reverse proxy must use HTTP/1.1 and pass on Upgrade and Connection";
    case 502:
    case 503:
    case 504:
      return "; the node is down, stopping or full";
    default:
      return "";
  }
}

}  // namespace

void StoppableWaits::stop() {
  is_stopped_ = true;
  wakeup_->raise();
}

bool StoppableWaits::wait(Time deadline, pollfd* first, pollfd* second) {
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
  if (is_stopped_ || left.count() <= 0) return false;
  constexpr pollfd nothing{-1, 0, 0};
  std::array items{pollfd{wakeup_->fd(), POLLIN, 0}, first != nullptr ? *first : nothing,
                   second != nullptr ? *second : nothing};
  ::poll(items.data(), items.size(),
         static_cast<int>(std::min<std::int64_t>(left.count(), INT_MAX)));
  if (items[0].revents != 0) wakeup_->lower();
  if (first != nullptr) *first = items[1];
  if (second != nullptr) *second = items[2];
  return !is_stopped_;
}

struct Connector::Response {
  unsigned status;
  std::string accept;  // Sec-WebSocket-Accept

  // The server's own phrase is not shown, because it could contain anything.
  std::string status_text() const {
    return "HTTP " + std::to_string(status) + ' ' +
           std::string(http::obsolete_reason(http::int_to_status(status)));
  }
};

Connector::Connector(Url target, const ZmqOptions& options, StoppableWaits& waits)
    : target_(std::move(target)),
      options_(options.wss),
      step_timeout_(options.redial_after_ms),
      waits_(waits),
      host_names_(options.look_up, options.ipv6, waits.wakeup()) {}

Result<OpenWebSocket> Connector::connect() {
  const Result<std::optional<Url>> chosen = proxy_for(target_, options_.proxy);
  if (!chosen) return chosen.error();
  const std::optional<Url>& proxy = *chosen;
  Result<TlsSocket> socket = proxy ? connect_tcp(*proxy, "the proxy ") : connect_tcp(target_, "");
  if (!socket) return socket.error();
  OpenWebSocket link{*std::move(socket)};
  if (proxy) REJOIN_TRY(request_tunnel(link.socket, *proxy));
  REJOIN_TRY(shake_hands(link.socket));
  REJOIN_TRY(upgrade(link));
  return link;
}

Result<TlsSocket> Connector::connect_tcp(const Url& to, const std::string& description) {
  std::vector<std::string> addresses{to.host};
  if (!is_address_and_port(to.address())) {
    host_names_.ask(to.host, {});
    const auto deadline = step_deadline();
    while (!host_names_.update() && waits_.wait(deadline)) continue;
    addresses = host_names_.addresses(to.host);
    const std::string& reason = host_names_.failure(to.host);
    if (addresses.empty()) {
      return hop_failed("cannot resolve " + description + to.host,
                        reason.empty() ? "no name server answers" : reason);
    }
  }
  std::string reason;
  for (const std::string& address : addresses) {
    Descriptor socket = start_connecting(address + ':' + to.port);
    std::error_code failure(errno, std::generic_category());
    if (socket.get() >= 0) {
      pollfd item{socket.get(), POLLOUT, 0};
      const auto deadline = step_deadline();
      while (item.revents == 0 && waits_.wait(deadline, &item)) continue;
      failure = item.revents != 0 ? take_socket_error(socket.get())
                                  : std::make_error_code(std::errc::timed_out);
      limit_retransmission(socket.get(), undelivered_max);
      if (!failure) return TlsSocket(std::move(socket));
    }
    reason = failure.message();
  }
  return hop_failed("cannot connect to " + description + to.address(), reason);
}

Status Connector::request_tunnel(TlsSocket& socket, const Url& proxy) {
  std::string request =
      "CONNECT " + target_.address() + " HTTP/1.1\r\nHost: " + target_.address() + "\r\n";
  if (!proxy.login.empty()) {
    request += "Proxy-Authorization: Basic " + base64_encode(proxy.login) + "\r\n";
  }
  std::string received;
  const Result<Response> response = exchange(socket, request + "\r\n", received);
  if (response && response->status / 100 == 2) return {};
  const std::string hop =
      "the proxy " + proxy.address() + " does not connect to " + target_.address();
  if (!response) return hop_failed(hop, response.error().message);
  const char* hint = "";
  if (response->status == 403) hint = "; allow this host and port in the proxy";
  if (response->status == 407) hint = "; check the user and password in the proxy's URL";
  return hop_failed(hop, response->status_text() + hint);
}

Status Connector::shake_hands(TlsSocket& socket) {
  REJOIN_TRY(socket.start_tls(target_.bare_host(), options_.ca_file));
  const std::string hop = "the TLS handshake with " + target_.address() + " failed";
  for (const auto deadline = step_deadline();;) {
    const Result<bool> is_done = socket.continue_handshake();
    if (!is_done) {
      const bool is_rejected = is_done.error().code == ErrorCode::invalid_argument;
      return hop_failed(is_rejected ? "the certificate of " + target_.host + " is not valid" : hop,
                        is_done.error().message);
    }
    if (*is_done) return {};
    if (Status ready = wait_for(socket, deadline); !ready) {
      return hop_failed(hop, ready.error().message);
    }
  }
}

Status Connector::upgrade(OpenWebSocket& link) {
  const std::string host = target_.port == "443" ? target_.host : target_.address();
  const std::string path = target_.path + std::string(websocket::peer_path);
  const std::string key = websocket::make_key();
  const Result<Response> response =
      exchange(link.socket,
               "GET " + path + " HTTP/1.1\r\nHost: " + host +
                   "\r\nUser-Agent: rejoin\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                   "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: " +
                   key + "\r\n\r\n",
               link.received);
  const std::string hop = "the WebSocket upgrade at " + host + path + " failed";
  if (!response) return hop_failed(hop, response.error().message);
  if (response->status != 101) {
    return hop_failed(hop, response->status_text() + upgrade_hint(response->status));
  }
  if (response->accept == websocket::accept_value(key)) return {};
  return hop_failed(hop, "the response has a wrong Sec-WebSocket-Accept");
}

Result<Connector::Response> Connector::exchange(TlsSocket& socket, std::string request,
                                                std::string& received) {
  http::response_parser<http::empty_body> parser;
  parser.header_limit(response_head_bytes_max);
  parser.skip(true);
  for (const auto deadline = step_deadline(); !parser.is_header_done();) {
    REJOIN_TRY(socket.send(request));
    REJOIN_TRY(wait_for(socket, deadline));
    const Status is_open = socket.receive(received);  // the head may come with the stream's end
    boost::beast::error_code failed;
    if (!received.empty()) received.erase(0, parser.put(boost::asio::buffer(received), failed));
    if (failed && failed != http::error::need_more) {
      return make_error(ErrorCode::malformed, "the response is not valid HTTP/1.1");
    }
    if (!parser.is_header_done()) REJOIN_TRY(is_open);
  }
  return Response{parser.get().result_int(), std::string(parser.get()["Sec-WebSocket-Accept"])};
}

Status Connector::wait_for(const TlsSocket& socket, StoppableWaits::Time deadline) {
  pollfd item{socket.descriptor(), POLLIN, 0};
  if (socket.needs_to_write()) item.events |= POLLOUT;
  if (waits_.wait(deadline, &item)) return {};
  return make_error(ErrorCode::timeout, "no response");
}

StoppableWaits::Time Connector::step_deadline() const {
  return std::chrono::steady_clock::now() + step_timeout_;
}

}  // namespace rejoin::transport
