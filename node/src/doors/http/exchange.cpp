#include "doors/http/exchange.h"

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
  const std::string body = admin_refusal("busy", "all connections of this node are at work");
  return "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nConnection: close\r\n"
         "Content-Type: application/json\r\nContent-Length: " +
         std::to_string(body.size()) + "\r\n\r\n" + body;
}

// ---- The request ----

bool HttpExchange::read_head(std::chrono::milliseconds idle_max) {
  parser_ = std::make_unique<Parser>();
  headers_.clear();
  if (received_.empty() && !channel_.read(received_, Visit::Time::now() + idle_max)) return false;
  if (!parse_until([&] { return parser_->is_header_done(); })) return false;
  if (parser_->chunked() || header("Transfer-Encoding").empty()) return true;
  return give_up(400, "malformed", "the only Transfer-Encoding known here is chunked");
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
      return give_up(431, "limit_exceeded", "the head of the request is too long");
    }
    if (failed && !needs_more)
      return give_up(400, "malformed", "this is not HTTP/1.1: " + failed.message());
    if (!needs_more || (Visit::Time::now() < due && channel_.read(received_, due))) continue;
    return Visit::Time::now() < due
               ? give_up(400, "malformed", "the request is cut off")
               : give_up(408, "timeout", "the rest of the request did not come");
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

std::string_view HttpExchange::path() const {
  const std::string_view target = view_of(parser_->get().target());
  return target.substr(0, target.find('?'));
}

std::string_view HttpExchange::query() const {
  const std::string_view target = view_of(parser_->get().target());
  return target.substr(std::min(target.size(), path().size() + 1));
}

std::string HttpExchange::header(std::string_view name) const {
  std::string all;
  for (auto [one, end] = parser_->get().equal_range({name.data(), name.size()}); one != end;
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
  if (!is_too_long() && !parser_->is_done() && beast::iequals(header("Expect"), "100-continue")) {
    send("HTTP/1.1 100 Continue\r\n\r\n");
  }
  if (!parse_until([&] { return parser_->is_done() || is_too_long(); })) return {};
  if (!is_too_long()) return std::move(body);
  give_up(413, "limit_exceeded", "a body may have " + std::to_string(bytes_max) + " bytes");
  return {};
}

// ---- The answer ----

void HttpExchange::add_header(std::string_view name, std::string_view value) {
  headers_.append(name).append(": ").append(value).append("\r\n");
}

std::string HttpExchange::head(unsigned status, std::string_view type) const {
  std::string text = "HTTP/1.1 " + std::to_string(status) + ' ';
  text.append(view_of(beast::http::obsolete_reason(beast::http::int_to_status(status))));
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

bool HttpExchange::begin_stream(std::string_view type) {
  goes_on_ = false;
  return send(head(200, type)) && !parser_->wants_no_body();
}

bool HttpExchange::send(std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size(); at += Channel::piece_bytes) {
    if (!channel_.write(bytes.substr(at, Channel::piece_bytes), deadline()))
      return goes_on_ = false;
  }
  return true;
}

}  // namespace rejoin::node
