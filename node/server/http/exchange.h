// HTTP/1.1 on one connection: requests as Boost.Beast reads them, answers, and the time that a
// client has for each.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "doors/http/channel.h"
#include "doors/http/syntax.h"

namespace rejoin::node {

// One request, of which the head has come, and its answer.
class HttpExchange {
 public:
  // Calls `answer` for each request until the connection ends. A client has `patience` for a head,
  // and for each Channel::piece_bytes of a body, be it his or ours.
  static void serve(Visit& visit, const TlsContext& tls, std::chrono::milliseconds patience,
                    const std::function<void(HttpExchange&)>& answer);
  // The whole answer to one who is not read at all.
  static std::string busy_answer();

  Visit& visit() { return visit_; }
  std::string_view method() const;  // GET of a HEAD, which gets no body
  bool has_known_method() const;
  std::string_view path() const { return target_.path; }
  std::string_view query() const { return target_.query; }
  // From the target or the Host header. Nothing for an HTTP/1.0 request that has neither.
  std::optional<std::string> host() const;
  bool has_valid_host_header() const;               // RFC 9112, section 3.2
  std::string header(std::string_view name) const;  // several of one name with commas between
  // Nothing where it is too long, late or cut off: that is answered then.
  std::optional<std::string> read_body(std::size_t bytes_max);

  void add_header(std::string_view name, std::string_view value);
  void close_afterwards() { goes_on_ = false; }
  void answer(unsigned status, std::string_view type, std::string_view body);
  void refuse(unsigned status, std::string_view code, std::string_view message);  // in JSON
  // An answer that lasts as long as the connection. Both are false when it is over.
  bool begin_stream(std::string_view type, std::string_view first_bytes);
  bool send(std::string_view bytes);

 private:
  struct Parser;
  HttpExchange(Visit& visit, const TlsContext& tls, std::chrono::milliseconds patience);
  ~HttpExchange();
  bool read_head(std::chrono::milliseconds idle_max);
  bool skip_empty_lines(Channel::Deadline due);
  bool check_framing();
  bool parse_until(const std::function<bool()>& is_enough);
  bool give_up(unsigned status, std::string_view code, std::string_view message);  // false
  std::string head(unsigned status, std::string_view type) const;
  Channel::Deadline deadline() const { return Visit::Time::now() + patience_; }

  Visit& visit_;
  Channel channel_;
  const std::chrono::milliseconds patience_;
  std::string received_;  // and not parsed
  std::unique_ptr<Parser> parser_;
  RequestTarget target_;
  std::string headers_;  // of the answer
  bool goes_on_ = true;
};

}  // namespace rejoin::node
