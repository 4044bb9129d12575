#include "doors/http/channel.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <cerrno>
#include <new>
#include <system_error>

#include "rejoin/node/certificate.h"

namespace rejoin::node {
namespace {

Error tls_error(const std::string& what, const std::string& file) {
  const unsigned long code = ERR_get_error();
  const char* words = ERR_reason_error_string(code);
  const std::string reason = ERR_GET_LIB(code) == ERR_LIB_SYS
                                 ? std::generic_category().message(ERR_GET_REASON(code))
                                 : std::string(words ? words : "no reason given");
  ERR_clear_error();
  return make_error(ErrorCode::invalid_argument, what + ": " + reason, file);
}

}  // namespace

Result<TlsContext> load_certificate(const std::string& certificate_file,
                                    const std::string& key_file) {
  ERR_clear_error();
  TlsContext tls(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  if (!tls) return tls_error("cannot set up TLS", certificate_file);
  SSL_CTX_set_min_proto_version(tls.get(), TLS1_2_VERSION);
  SSL_CTX_set_options(tls.get(), SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_mode(tls.get(), SSL_MODE_RELEASE_BUFFERS);
  // OpenSSL would ask at the terminal.
  SSL_CTX_set_default_passwd_cb(tls.get(), [](char*, int, int, void*) { return -1; });
  if (SSL_CTX_use_certificate_chain_file(tls.get(), certificate_file.c_str()) != 1) {
    return tls_error("certificate_file in [http] must be a PEM certificate", certificate_file);
  }
  if (SSL_CTX_use_PrivateKey_file(tls.get(), key_file.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(tls.get()) != 1) {
    return tls_error(
        "key_file in [http] must be the certificate's key, in PEM format and without a password",
        key_file);
  }
  return tls;
}

Status check_certificate(const std::string& certificate_file, const std::string& key_file) {
  const auto loaded = load_certificate(certificate_file, key_file);
  return loaded ? Status() : loaded.error();
}

Channel::Channel(const Visit& visit, const TlsContext& tls)
    : visit_(visit), tls_(tls ? SSL_new(tls.get()) : nullptr, SSL_free) {
  ::fcntl(visit.socket(), F_SETFL, O_NONBLOCK);
  if (!tls) return;
  if (!tls_ || SSL_set_fd(tls_.get(), visit.socket()) != 1) throw std::bad_alloc();
  SSL_set_accept_state(tls_.get());
}

bool Channel::wait_to_repeat(long outcome, short events, Deadline deadline) {
  if (tls_) {
    const int error = SSL_get_error(tls_.get(), static_cast<int>(outcome));
    if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) {
      SSL_set_quiet_shutdown(tls_.get(), 1);
      return false;
    }
    events = error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT;
  } else if (outcome == 0 || (errno != EAGAIN && errno != EINTR)) {
    return false;
  }
  return Visit::Time::now() < deadline && visit_.wait(deadline, events) == Visit::Woken::socket;
}

bool Channel::read(std::string& into, Deadline deadline) {
  // TLS holds nothing back: there is room for a whole record, and it does not read ahead.
  if (visit_.wait(deadline) != Visit::Woken::socket) return false;
  char piece[piece_bytes];
  for (;;) {
    const long count = tls_ ? SSL_read(tls_.get(), piece, sizeof piece)
                            : ::recv(visit_.socket(), piece, sizeof piece, 0);
    if (count > 0) {
      into.append(piece, static_cast<std::size_t>(count));
      return true;
    }
    if (!wait_to_repeat(count, POLLIN, deadline)) return false;
  }
}

// OpenSSL's writes may raise SIGPIPE, which the threads of a door block.
bool Channel::write(std::string_view bytes, Deadline deadline) {
  while (!bytes.empty()) {
    const long count = tls_ ? SSL_write(tls_.get(), bytes.data(), static_cast<int>(bytes.size()))
                            : ::send(visit_.socket(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count > 0) {
      bytes.remove_prefix(static_cast<std::size_t>(count));
    } else if (!wait_to_repeat(count, POLLOUT, deadline)) {
      return false;
    }
  }
  return true;
}

void Channel::finish(Deadline deadline) {
  if (tls_) SSL_shutdown(tls_.get());
  tls_.reset();
  ::shutdown(visit_.socket(), SHUT_WR);
  for (std::string dropped; Visit::Time::now() < deadline && read(dropped, deadline);)
    dropped.clear();
}

}  // namespace rejoin::node
