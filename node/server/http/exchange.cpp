#include "server/http/exchange.h"

#include <algorithm>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <limits>
#include <utility>

#include "server/requests/reply.h"

namespace rejoin::node {
namespace {

namespace beast = boost::beast;

constexpr std::uint32_t head_bytes_max = 48'000;  // a causal token grows with the writers
// How long pipelined requests run before the held replies in front of them are sent.
constexpr std::chrono::milliseconds pipelined_work_max{10};

std::string_view view_of(beast::string_view text) { return {text.data(), text.size()}; }

// Unlike string_body, it does not reserve the announced length: a body may be read in parts.
struct GrowingBody : beast::http::string_body {
  // NOLINTNEXTLINE(readability-identifier-naming): Beast requires this name
  struct reader : beast::http::string_body::reader {
    using beast::http::string_body::reader::reader;
    static void init(const boost::optional<std::uint64_t>& /*length*/, beast::error_code& failed) {
      failed = {};
    }
  };
};

void append_head(std::string& text, unsigned status, std::string_view type, bool keeps_alive,
                 std::string_view headers) {
  text.append("HTTP/1.1 ").append(std::to_string(status)) += ' ';
  text.append(view_of(beast::http::obsolete_reason(beast::http::int_to_status(status))));
  text.append("\r\nDate: ").append(current_http_date());
  text.append("\r\nContent-Type: ").append(type);
  text.append("\r\nX-Content-Type-Options: nosniff\r\nConnection: ");
  text.append(keeps_alive ? "keep-alive\r\n" : "close\r\n").append(headers).append("\r\n");
}

}  // namespace

struct HttpExchange::Parser : beast::http::request_parser<GrowingBody> {
  Parser() {
    header_limit(head_bytes_max);
    body_limit(std::numeric_limits<std::uint64_t>::max());  // read_body() knows it
  }
  bool wants_no_body() const { return get().method() == beast::http::verb::head; }
  bool is_http_1_0() const { return get().version() < 11; }

  // Beast adds the trailer fields of a chunked body to the header fields, so these are copied
  // first.
  std::optional<beast::http::fields> before_trailers;
  bool was_continued = false;
  const beast::http::fields& headers() const {
    if (before_trailers) return *before_trailers;
    return get();
  }
};

HttpExchange::HttpExchange(Connection& connection, std::chrono::milliseconds patience)
    : connection_(connection),
      held_(connection),
      patience_(patience),
      received_(connection.input()) {}

HttpExchange::~HttpExchange() = default;

Task<> HttpExchange::serve(Connection& connection, std::chrono::milliseconds patience,
                           std::chrono::milliseconds keep_alive,
                           std::function<Task<>(HttpExchange&)> answer) {
  HttpExchange exchange(connection, patience);
  Deadline release_at = no_deadline;
  for (auto idle_max = patience; exchange.goes_on_; idle_max = keep_alive) {
    const bool has_request = co_await exchange.read_head(idle_max);
    if (exchange.held_.empty()) release_at = steady_now() + pipelined_work_max;
    if (has_request) co_await answer(exchange);
    const bool has_next = exchange.received_.find_first_not_of("\r\n") != std::string::npos;
    if (!exchange.held_.empty() && has_next && exchange.goes_on_ && steady_now() < release_at)
      continue;
    const bool is_sent = co_await exchange.flush();
    connection.set_working(false);
    if (!has_request || !is_sent) break;
  }
  co_return co_await connection.finish(exchange.deadline());
}

std::string HttpExchange::busy_answer() {
  const std::string body =
      refusal_line("busy", "all connections of this node are in use; retry later");
  return "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nConnection: close\r\n"
         "Content-Type: application/json\r\nContent-Length: " +
         std::to_string(body.size()) + "\r\n\r\n" + body;
}

// ---- The request ----

Task<bool> HttpExchange::read_head(std::chrono::milliseconds idle_max) {
  parser_.reset();
  headers_.clear();
  for (const Deadline due = steady_now() + idle_max;;) {
    received_.erase(0, received_.find_first_not_of("\r\n"));
    if (!received_.empty()) break;
    const bool has_more = co_await connection_.read(due);
    if (!has_more) co_return false;
  }
  parser_ = std::make_unique<Parser>();
  const bool is_read = co_await parse_until([this] { return parser_->is_header_done(); });
  if (!is_read || !check_framing()) co_return false;
  if (parser_->chunked()) parser_->before_trailers.emplace(parser_->headers());
  auto target = parse_target(view_of(parser_->get().target()));
  if (!target)
    co_return give_up(400, "malformed", "the request target must be a path or an HTTP URL");
  target_ = *std::move(target);
  co_return true;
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

Task<bool> HttpExchange::parse_until(std::function<bool()> is_enough) {
  const auto pieces = [&] { return parser_->get().body().size() / Connection::piece_bytes; };
  Deadline due = deadline();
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
      co_return give_up(is_in_target ? 414 : 431, "limit_exceeded",
                        std::string(is_in_target ? "the URL is" : "the request headers are") +
                            " too long; the limit is " + std::to_string(head_bytes_max) + " bytes");
    }
    if (failed && !needs_more)
      co_return give_up(400, "malformed", "the request is not valid HTTP/1.1: " + failed.message());
    if (!needs_more) continue;
    if (!held_.empty()) {
      co_await held_.release();  // input can arrive meanwhile
      due = deadline();
      continue;
    }
    const bool has_more = co_await connection_.read(due);
    if (has_more) continue;
    co_return steady_now() < due
        ? give_up(400, "malformed", "the request is truncated")
        : give_up(408, "timeout", "timed out waiting for the rest of the request");
  }
  co_return true;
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

Task<std::optional<std::string>> HttpExchange::read_body(std::size_t bytes_max) {
  std::string& body = parser_->get().body();
  const auto is_too_long = [&] {
    return parser_->content_length().value_or(body.size()) > bytes_max;
  };
  if (!is_too_long()) {
    body.reserve(content_length().value_or(0));
    send_continue();
  }
  const bool is_read = co_await parse_until([&] { return parser_->is_done() || is_too_long(); });
  if (!is_read) co_return std::nullopt;
  if (!is_too_long()) co_return std::move(body);
  give_up(413, "limit_exceeded",
          "the request body is too large; the limit is " + std::to_string(bytes_max) + " bytes");
  co_return std::nullopt;
}

Task<std::optional<std::string>> HttpExchange::read_body_part(std::size_t bytes) {
  std::string& body = parser_->get().body();
  send_continue();
  const bool is_read =
      co_await parse_until([&] { return parser_->is_done() || body.size() >= bytes; });
  if (!is_read) co_return std::nullopt;
  co_return std::exchange(body, {});
}

std::optional<std::uint64_t> HttpExchange::content_length() const {
  const auto length = parser_->content_length();
  return length ? std::optional(*length) : std::nullopt;
}

void HttpExchange::send_continue() {
  const std::string expectations = header("Expect");
  const bool expects_continue = std::ranges::any_of(list_members(expectations), [](auto one) {
    return beast::iequals({one.data(), one.size()}, "100-continue");
  });
  if (expects_continue && !parser_->is_http_1_0() && !parser_->is_done() &&
      !std::exchange(parser_->was_continued, true)) {
    held_.output() += "HTTP/1.1 100 Continue\r\n\r\n";
  }
}

// ---- The answer ----

void HttpExchange::add_header(std::string_view name, std::string_view value) {
  headers_.append(name).append(": ").append(value).append("\r\n");
}

void HttpExchange::send_head(unsigned status, std::string_view type) {
  append_head(held_.output(), status, type, goes_on_, headers_);
}

void HttpExchange::decide_keep_alive() {
  goes_on_ = goes_on_ && parser_->is_done() && parser_->keep_alive();
}

bool HttpExchange::begin_answer(unsigned status, std::string_view type, std::uint64_t bytes) {
  decide_keep_alive();
  add_header("Content-Length", std::to_string(bytes));
  send_head(status, type);
  return !parser_->wants_no_body() && status != 304;
}

void HttpExchange::answer(unsigned status, std::string_view type, std::string_view body) {
  if (begin_answer(status, type, body.size())) held_.output() += body;
}

HttpExchange::LateAnswer HttpExchange::answer_later(std::string_view type) {
  decide_keep_alive();
  return [&output = connection_.output(), content_type = std::string(type), goes_on = goes_on_,
          headers = std::move(headers_)](unsigned status, std::string_view body) mutable {
    headers.append("Content-Length: ").append(std::to_string(body.size())).append("\r\n");
    append_head(output, status, content_type, goes_on, headers);
    output += body;
  };
}

Task<bool> HttpExchange::flush() {
  co_await held_.release();
  co_return co_await connection_.flush(patience_);
}

void HttpExchange::refuse(unsigned status, std::string_view code, std::string_view message) {
  answer(status, "application/json", refusal_line(code, message));
}

void HttpExchange::switch_protocols(std::string_view protocol) {
  goes_on_ = false;
  add_header("Connection", "Upgrade");
  add_header("Upgrade", protocol);
  connection_.output().append("HTTP/1.1 101 Switching Protocols\r\n").append(headers_) += "\r\n";
}

bool HttpExchange::begin_stream(std::string_view type) {
  goes_on_ = false;
  send_head(200, type);
  return !parser_->wants_no_body();
}

}  // namespace rejoin::node
