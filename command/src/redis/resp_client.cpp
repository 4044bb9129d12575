#include "redis/resp_client.h"

#include <netdb.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <stdexcept>
#include <system_error>
#include <utility>

namespace rejoin::command {
namespace {

constexpr timeval resp_timeout{.tv_sec = 60, .tv_usec = 0};
constexpr std::size_t resp_piece_bytes = 64U << 10;
constexpr std::int64_t resp_length_max = std::int64_t{512} << 20;  // Redis's limit on a string
constexpr int resp_depth_max = 8;
constexpr const char* not_resp = "it does not speak the Redis protocol";

std::string percent_decoded(std::string_view text) {
  std::string bytes;
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned char byte = 0;
    const bool is_escape =
        text[i] == '%' && i + 2 < text.size() &&
        std::from_chars(&text[i + 1], &text[i + 1] + 2, byte, 16).ptr == &text[i + 1] + 2;
    bytes += is_escape ? static_cast<char>(byte) : text[i];
    if (is_escape) i += 2;
  }
  return bytes;
}

bool is_decimal(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

std::string last_socket_error() {
  if (errno == EAGAIN || errno == EINPROGRESS) return "no response within 60 s";
  return errno == 0 ? "it closed the connection" : std::generic_category().message(errno);
}

std::string transfer_error(long count) {
  return count == 0 ? "it closed the connection" : last_socket_error();
}

}  // namespace

RedisUrl RedisUrl::parse(std::string_view text) {
  RedisUrl url;
  url.uses_tls = text.starts_with("rediss://");
  if (url.uses_tls || text.starts_with("redis://")) text.remove_prefix(text.find("://") + 3);
  if (const std::size_t at = text.rfind('@'); at != std::string_view::npos) {
    const std::string_view login = text.substr(0, at);
    const std::size_t colon = login.find(':');
    if (colon != std::string_view::npos) url.user = percent_decoded(login.substr(0, colon));
    url.password = percent_decoded(login.substr(colon + 1));
    text.remove_prefix(at + 1);
  }
  const std::size_t slash = std::min(text.find('/'), text.size());
  if (slash + 1 < text.size()) url.database = text.substr(slash + 1);
  text = text.substr(0, slash);
  if (const std::size_t colon = text.rfind(':');
      colon != std::string_view::npos && !text.ends_with(']')) {
    url.port = text.substr(colon + 1);
    text = text.substr(0, colon);
  }
  url.host = text.starts_with('[') && text.ends_with(']') ? text.substr(1, text.size() - 2) : text;
  if (url.host.empty() || !is_decimal(url.port) || !is_decimal(url.database)) {
    throw std::invalid_argument("expected redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]");
  }
  return url;
}

RespClient::RespClient(const RedisUrl& url, const std::string& ca_file)
    : address_(url.address()), tls_(nullptr, SSL_free) {
  connect(url);
  if (url.uses_tls) start_tls(url, ca_file);
  if (!url.user.empty()) {
    call({"AUTH", url.user, url.password});
  } else if (!url.password.empty()) {
    call({"AUTH", url.password});
  }
  if (url.database != "0") call({"SELECT", url.database});
}

void RespClient::fail(const std::string& what) const {
  throw std::runtime_error(address_ + ": " + what);
}

void RespClient::connect(const RedisUrl& url) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(url.host.c_str(), url.port.c_str(), &wanted, &found)) {
    fail(std::string("cannot resolve the host: ") + ::gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> addresses(found, ::freeaddrinfo);
  std::string reason;
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    socket_ = Descriptor(::socket(at->ai_family, at->ai_socktype, at->ai_protocol));
    if (socket_.get() < 0) {
      reason = last_socket_error();
      continue;
    }
    for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO}) {
      ::setsockopt(socket_.get(), SOL_SOCKET, option, &resp_timeout, sizeof resp_timeout);
    }
    if (::connect(socket_.get(), at->ai_addr, at->ai_addrlen) == 0) return;
    reason = last_socket_error();
  }
  fail("cannot connect: " + reason);
}

void RespClient::start_tls(const RedisUrl& url, const std::string& ca_file) {
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context(SSL_CTX_new(TLS_client_method()),
                                                             SSL_CTX_free);
  if (!context) throw std::bad_alloc();
  const int loaded = ca_file.empty()
                         ? SSL_CTX_set_default_verify_paths(context.get())
                         : SSL_CTX_load_verify_locations(context.get(), ca_file.c_str(), nullptr);
  if (loaded != 1) fail("cannot read the CA certificates " + ca_file);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  tls_.reset(SSL_new(context.get()));
  if (!tls_ || SSL_set_fd(tls_.get(), socket_.get()) != 1 ||
      SSL_set1_host(tls_.get(), url.host.c_str()) != 1) {
    throw std::bad_alloc();
  }
  SSL_set_tlsext_host_name(tls_.get(), url.host.c_str());
  if (SSL_connect(tls_.get()) == 1) return;
  const long verified = SSL_get_verify_result(tls_.get());
  if (verified == X509_V_OK) fail("the TLS handshake failed; without TLS, use redis://");
  fail(std::string("its certificate is not trusted: ") + X509_verify_cert_error_string(verified) +
       "; check the host name, or give its CA with --ca-file");
}

void RespClient::send(const std::vector<std::string>& words) {
  output_ += '*' + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    output_.append('$' + std::to_string(word.size()) + "\r\n").append(word).append("\r\n");
  }
}

RespReply RespClient::receive() {
  for (std::string_view rest = output_; !rest.empty();) {
    const std::size_t size = std::min(rest.size(), resp_piece_bytes);
    errno = 0;
    const long count = tls_ ? SSL_write(tls_.get(), rest.data(), static_cast<int>(size))
                            : ::send(socket_.get(), rest.data(), size, 0);
    if (count <= 0) fail("cannot send: " + transfer_error(count));
    rest.remove_prefix(static_cast<std::size_t>(count));
  }
  output_.clear();
  return read_reply(0);
}

RespReply RespClient::call(const std::vector<std::string>& words) {
  send(words);
  RespReply reply = receive();
  if (reply.is_error()) fail(words.front() + " failed: " + reply.text);
  return reply;
}

void RespClient::read_more() {
  input_.erase(0, std::exchange(position_, 0));
  std::array<char, resp_piece_bytes> piece;
  errno = 0;
  const long count = tls_ ? SSL_read(tls_.get(), piece.data(), static_cast<int>(piece.size()))
                          : ::recv(socket_.get(), piece.data(), piece.size(), 0);
  if (count <= 0) {
    fail("cannot read: " + transfer_error(count) + (tls_ ? "" : "; if it uses TLS, use rediss://"));
  }
  input_.append(piece.data(), static_cast<std::size_t>(count));
}

std::string RespClient::read_line() {
  while (input_.find("\r\n", position_) == std::string::npos) {
    if (input_.size() - position_ > resp_piece_bytes) fail(not_resp);
    read_more();
  }
  std::string line = input_.substr(position_, input_.find("\r\n", position_) - position_);
  position_ += line.size() + 2;
  return line;
}

RespReply RespClient::read_reply(int depth) {
  const std::string line = read_line();
  if (line.empty() || depth > resp_depth_max) fail(not_resp);
  RespReply reply{line.front(), line.substr(1), {}};
  if (reply.type == '+' || reply.type == '-' || reply.type == ':') return reply;
  std::int64_t length = 0;
  const char* end = line.data() + line.size();
  if ((reply.type != '$' && reply.type != '*') ||
      std::from_chars(line.data() + 1, end, length).ptr != end || length > resp_length_max) {
    fail(not_resp);
  }
  if (length < 0) return {};
  const auto size = static_cast<std::size_t>(length);
  if (reply.type == '*') {
    while (reply.elements.size() < size) reply.elements.push_back(read_reply(depth + 1));
    return reply;
  }
  while (input_.size() - position_ < size + 2) read_more();
  reply.text = input_.substr(position_, size);
  position_ += size + 2;
  return reply;
}

}  // namespace rejoin::command
