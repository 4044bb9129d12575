// A blocking RESP2 client with pipelining and TLS. All failures throw std::runtime_error.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "platform/unix_socket.h"

struct ssl_st;

namespace rejoin::command {

// redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS.
struct RedisUrl {
  static RedisUrl parse(std::string_view text);  // throws std::invalid_argument
  std::string address() const { return host + ':' + port; }

  bool uses_tls = false;
  std::string user;
  std::string password;
  std::string host;
  std::string port = "6379";
  std::string database = "0";
};

struct RespReply {
  bool is_error() const { return type == '-'; }
  std::int64_t integer() const { return std::stoll(text); }

  char type = '_';  // '_' for a null
  std::string text;
  std::vector<RespReply> elements;
};

class RespClient {
 public:
  // Connects, authenticates and selects the database. Without `ca_file`, TLS uses the system's CAs.
  RespClient(const RedisUrl& url, const std::string& ca_file);

  void send(const std::vector<std::string>& words);  // buffered until receive()
  RespReply receive();
  RespReply call(const std::vector<std::string>& words);  // an error reply throws

 private:
  void connect(const RedisUrl& url);
  void start_tls(const RedisUrl& url, const std::string& ca_file);
  RespReply read_reply(int depth);
  std::string read_line();
  void read_more();
  [[noreturn]] void fail(const std::string& what) const;

  const std::string address_;
  Descriptor socket_;
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> tls_;
  std::string output_;
  std::string input_;
  std::size_t position_ = 0;
};

}  // namespace rejoin::command
