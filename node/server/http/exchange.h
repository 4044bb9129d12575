// HTTP/1.1 on one connection: requests as Boost.Beast reads them, answers, and the time that a
// client has for each.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "server/http/syntax.h"
#include "server/io/connection.h"
#include "server/state/held_replies.h"

namespace rejoin::node {

// One request, of which the head has come, and its answer.
class HttpExchange {
 public:
  // Calls `answer` for each request until the connection ends. A client has `patience` for a head,
  // and for each Connection::piece_bytes of a body, in either direction. Between requests it has
  // `keep_alive`.
  static Task<> serve(Connection& connection, std::chrono::milliseconds patience,
                      std::chrono::milliseconds keep_alive,
                      std::function<Task<>(HttpExchange&)> answer);
  // The whole answer to one who is not read at all.
  static std::string busy_answer();

  Connection& connection() { return connection_; }
  HeldReplies& held() { return held_; }  // of earlier, pipelined requests
  std::string_view method() const;       // GET of a HEAD, which gets no body
  bool has_known_method() const;
  std::string_view path() const { return target_.path; }
  std::string_view query() const { return target_.query; }
  // From the target or the Host header. Nothing for an HTTP/1.0 request that has neither.
  std::optional<std::string> host() const;
  bool has_valid_host_header() const;               // RFC 9112, section 3.2
  std::string header(std::string_view name) const;  // several of one name with commas between
  // Nothing where it is too long, late or cut off: that is answered then.
  Task<std::optional<std::string>> read_body(std::size_t bytes_max);
  // The next part of a body of any size, which is empty at its end. Nothing as above.
  Task<std::optional<std::string>> read_body_part(std::size_t bytes);
  std::optional<std::uint64_t> content_length() const;
  // A parsed request that is no longer needed, or null. The next one reuses its memory.
  nlohmann::json& spare_json() { return spare_json_; }

  void add_header(std::string_view name, std::string_view value);
  void close_afterwards() { goes_on_ = false; }
  void answer(unsigned status, std::string_view type, std::string_view body);
  void refuse(unsigned status, std::string_view code, std::string_view message);  // in JSON
  // Returns a function that appends the answer to the connection's output, for a held reply.
  using LateAnswer = std::function<void(unsigned status, std::string_view body)>;
  LateAnswer answer_later(std::string_view type);

  // These three require that no reply is held.
  // The caller appends the body to the connection's output. Returns false if it is to have none.
  bool begin_answer(unsigned status, std::string_view type, std::uint64_t bytes);
  // An answer that lasts as long as the connection. Returns false if it is to have no body.
  bool begin_stream(std::string_view type);
  // Status 101. The caller then has the connection until it returns.
  void switch_protocols(std::string_view protocol);
  Task<bool> flush();

 private:
  struct Parser;
  HttpExchange(Connection& connection, std::chrono::milliseconds patience);
  ~HttpExchange();
  Task<bool> read_head(std::chrono::milliseconds idle_max);
  bool check_framing();
  void send_continue();
  Task<bool> parse_until(std::function<bool()> is_enough);
  bool give_up(unsigned status, std::string_view code, std::string_view message);  // false
  void send_head(unsigned status, std::string_view type);
  void decide_keep_alive();
  Deadline deadline() const { return steady_now() + patience_; }

  Connection& connection_;
  HeldReplies held_;
  const std::chrono::milliseconds patience_;
  std::string& received_;  // and not parsed
  std::unique_ptr<Parser> parser_;
  RequestTarget target_;
  std::string headers_;  // of the answer
  nlohmann::json spare_json_;
  bool goes_on_ = true;
};

}  // namespace rejoin::node
