#include "doors/http/exchange.h"

#include <algorithm>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <limits>

#include "doors/admin_commands.h"

namespace rejoin::node {
namespace {

namespace beast = boost::beast;

constexpr std::uint32_t head_bytes_max = 48'000;  // a causal token grows with the writers
constexpr int idle_patiences = 12;  // longer than common clients and proxies keep a connection

std::string_view view_of(beast::string_view text) { return {text.data(), text.size()}; }

}  // namespace

struct HttpExchange::Parser : beast::http::request_parser<beast::http::string_body> {
  Parser() {
    header_limit(head_bytes_max);
    body_limit(std::numeric_limits<std::uint64_t>::max());  // read_body() knows it
  }
  bool wants_no_body() const { return get().method() == beast::http::verb::head; }
  bool is_http_1_0() const { return get().version() < 11; }

  // Beast adds the trailer fields of a chunked body to the header fields, so these are copied
  // first.
  std::optional<beast::http::fields> before_trailers;
  const beast::http::fields& headers() const {
    if (before_trailers) return *before_trailers;
    return get();
  }
};

HttpExchange::HttpExchange(Visit& visit, const TlsContext& tls, std::chrono::milliseconds patience)
    : visit_(visit), channel_(visit, tls), patience_(patience) {}
HttpExchange::~HttpExchange() = default;

void HttpExchange::serve(Visit& visit, const TlsContext& tls, std::chrono::milliseconds patience,
                         const std::function<void(HttpExchange&)>& answer) {
  HttpExchange exchange(visit, tls, patience);
  for (auto idle_max = patience; exchange.goes_on_ && exchange.read_head(idle_max);
       idle_max = idle_patiences * patience) {
    answer(exchange);
    visit.end_work();
  }
  exchange.channel_.finish(exchange.deadline());
}

std::string HttpExchange::busy_answer() {
  const std::string body =
      admin_refusal("busy", "all connections of this node are in use; retry later");
  return "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nConnection: close\r\n"
         "Content-Type: application/json\r\nContent-Length: " +
         std::to_string(body.size()) + "\r\n\r\n" + body;
}

// ---- The request ----

bool HttpExchange::read_head(std::chrono::milliseconds idle_max) {
  parser_ = std::make_unique<Parser>();
  headers_.clear();
  if (!skip_empty_lines(Visit::Time::now() + idle_max)) return false;
  if (!parse_until([&] { return parser_->is_header_done(); }) || !check_framing()) return false;
  if (parser_->chunked()) parser_->before_trailers.emplace(parser_->headers());
  auto target = parse_target(view_of(parser_->get().target()));
  if (!target) return give_up(400, "malformed", "the request target must be a path or an HTTP URL");
  target_ = *std::move(target);
  return true;
}

// Returns true once the first byte of a request has arrived.
bool HttpExchange::skip_empty_lines(Channel::Deadline due) {
  for (;;) {
    received_.erase(0, received_.find_first_not_of("\r\n"));
    if (!received_.empty()) return true;
    if (Visit::Time::now() >= due || !channel_.read(received_, due)) return false;
  }
}

// RFC 9112, sections 6.1 and 6.3.
bool HttpExchange::check_framing() {
  if (parser_->headers().count("Transfer-Encoding") == 0) return true;
  constexpr std::string_view message =
      "the only supported Transfer-Encoding is chunked, in HTTP/1.1";
  if (!parser_->chunked() || parser_->is_http_1_0()) return give_up(400, "malformed", message);
  const std::string codings = header("Transfer-Encoding");
  return list_members(codings).size() == 1 || give_up(501, "malformed", message);
}

bool HttpExchange::parse_until(const std::function<bool()>& is_enough) {
  const auto pieces = [&] { return parser_->get().body().size() / Channel::piece_bytes; };
  Channel::Deadline due = deadline();
  while (!is_enough()) {
    const std::size_t before = pieces();
    beast::error_code failed = beast::http::error::need_more;
    if (!received_.empty())
      received_.erase(0, parser_->put(boost::asio::buffer(received_), failed));
    if (pieces() > before) due = deadline();
    const bool needs_more = failed == beast::http::error::need_more;
    if (failed == beast::http::error::header_limit ||
        (needs_more && received_.size() > head_bytes_max)) {
      const bool is_in_target =
          parser_->get().target().empty() && received_.find('\n') >= head_bytes_max;
      return give_up(is_in_target ? 414 : 431, "limit_exceeded",
                     std::string(is_in_target ? "the URL is" : "the request headers are") +
                         " too long; the limit is " + std::to_string(head_bytes_max) + " bytes");
    }
    if (failed && !needs_more)
      return give_up(400, "malformed", "the request is not valid HTTP/1.1: " + failed.message());
    if (!needs_more || (Visit::Time::now() < due && channel_.read(received_, due))) continue;
    return Visit::Time::now() < due
               ? give_up(400, "malformed", "the request is truncated")
               : give_up(408, "timeout", "timed out waiting for the rest of the request");
  }
  return true;
}

bool HttpExchange::give_up(unsigned status, std::string_view code, std::string_view message) {
  goes_on_ = false;
  refuse(status, code, message);
  return false;
}

std::string_view HttpExchange::method() const {
  return parser_->wants_no_body() ? "GET" : view_of(parser_->get().method_string());
}

bool HttpExchange::has_known_method() const {
  return parser_->get().method() != beast::http::verb::unknown;
}

std::optional<std::string> HttpExchange::host() const {
  if (!target_.authority.empty()) return target_.authority;
  if (parser_->headers().count("Host") == 0) return {};
  return header("Host");
}

bool HttpExchange::has_valid_host_header() const {
  const std::size_t count = parser_->headers().count("Host");
  return count == 0 ? parser_->is_http_1_0() : count == 1 && is_valid_host(header("Host"));
}

std::string HttpExchange::header(std::string_view name) const {
  std::string all;
  for (auto [one, end] = parser_->headers().equal_range({name.data(), name.size()}); one != end;
       ++one) {
    all.append(all.empty() ? "" : ",").append(view_of(one->value()));
  }
  return all;
}

std::optional<std::string> HttpExchange::read_body(std::size_t bytes_max) {
  std::string& body = parser_->get().body();
  const auto is_too_long = [&] {
    return parser_->content_length().value_or(body.size()) > bytes_max;
  };
  const std::string expectations = header("Expect");
  const bool expects_continue = std::ranges::any_of(list_members(expectations), [](auto one) {
    return beast::iequals({one.data(), one.size()}, "100-continue");
  });
  if (expects_continue && !parser_->is_http_1_0() && !is_too_long() && !parser_->is_done()) {
    send("HTTP/1.1 100 Continue\r\n\r\n");
  }
  if (!parse_until([&] { return parser_->is_done() || is_too_long(); })) return {};
  if (!is_too_long()) return std::move(body);
  give_up(413, "limit_exceeded",
          "the request body is too large; the limit is " + std::to_string(bytes_max) + " bytes");
  return {};
}

// ---- The answer ----

void HttpExchange::add_header(std::string_view name, std::string_view value) {
  headers_.append(name).append(": ").append(value).append("\r\n");
}

std::string HttpExchange::head(unsigned status, std::string_view type) const {
  std::string text = "HTTP/1.1 " + std::to_string(status) + ' ';
  text.append(view_of(beast::http::obsolete_reason(beast::http::int_to_status(status))));
  text.append("\r\nDate: ").append(current_http_date());
  text.append("\r\nContent-Type: ").append(type);
  text.append("\r\nX-Content-Type-Options: nosniff\r\nConnection: ");
  return text.append(goes_on_ ? "keep-alive\r\n" : "close\r\n").append(headers_).append("\r\n");
}

void HttpExchange::answer(unsigned status, std::string_view type, std::string_view body) {
  goes_on_ = goes_on_ && parser_->is_done() && parser_->keep_alive();
  add_header("Content-Length", std::to_string(body.size()));
  if (parser_->wants_no_body() || status == 304) body = {};
  const std::string_view first = body.substr(0, Channel::piece_bytes / 2);  // in the head's packet
  if (send(head(status, type).append(first))) send(body.substr(first.size()));
}

void HttpExchange::refuse(unsigned status, std::string_view code, std::string_view message) {
  answer(status, "application/json", admin_refusal(code, message) + '\n');
}

bool HttpExchange::begin_stream(std::string_view type, std::string_view first_bytes) {
  goes_on_ = false;
  if (parser_->wants_no_body()) first_bytes = {};
  return send(head(200, type).append(first_bytes)) && !parser_->wants_no_body();
}

bool HttpExchange::send(std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size(); at += Channel::piece_bytes) {
    if (!channel_.write(bytes.substr(at, Channel::piece_bytes), deadline()))
      return goes_on_ = false;
  }
  return true;
}

}  // namespace rejoin::node
