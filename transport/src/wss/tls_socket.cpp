#include "wss/tls_socket.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "platform/system.h"
#include "rejoin/transport/wss_options.h"

namespace rejoin::transport {
namespace {

// At least one TLS record, so that OpenSSL holds back nothing that poll() cannot see.
constexpr std::size_t receive_bytes = 32U << 10;
constexpr long long_read_bytes_min = 4U << 10;
constexpr int reads_in_a_row_max = 16;

using TlsContext = std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)>;

TlsContext new_tls_context() { return {SSL_CTX_new(TLS_client_method()), SSL_CTX_free}; }

std::string take_tls_error() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(error)) return std::generic_category().message(ERR_GET_REASON(error));
  const char* reason = ERR_reason_error_string(error);
  return reason != nullptr ? reason : "an unknown TLS error";
}

void trust_system(SSL_CTX* context) {
  SSL_CTX_set_default_verify_paths(context);
  const char* const built_in = X509_get_default_cert_file();
  const char* const bundle = platform::ca_bundle(built_in);
  if (bundle != nullptr && bundle != built_in) SSL_CTX_load_verify_file(context, bundle);
  ERR_clear_error();
}

Status trust_file(SSL_CTX* context, const std::string& path) {
  if (path.empty() || SSL_CTX_load_verify_file(context, path.c_str()) == 1) return {};
  return make_error(ErrorCode::invalid_argument,
                    "cannot load PEM certificates from " + path + ": " + take_tls_error());
}

// A device without a clock battery starts in the past, and must still reach its hub.
int verify_certificate(int is_valid, X509_STORE_CTX* store) {
  if (X509_STORE_CTX_get_error(store) != X509_V_ERR_CERT_NOT_YET_VALID) return is_valid;
  X509_STORE_CTX_set_error(store, X509_V_OK);
  return 1;
}

std::string certificate_problem(long outcome) {
  std::string reason = X509_verify_cert_error_string(outcome);
  switch (outcome) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return reason + "; renew it, or correct this machine's clock";
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
      return reason + "; add its CA, or that of an inspecting proxy, to wss.ca_file";
    default:
      return reason;
  }
}

}  // namespace

Status check_ca_file(const std::string& path) {
  return path.empty() ? Status() : trust_file(new_tls_context().get(), path);
}

TlsSocket::TlsSocket(Descriptor socket) : socket_(std::move(socket)), tls_(nullptr, SSL_free) {}

// Each connection reads the CAs again, so a replaced file needs no reload.
Status TlsSocket::start_tls(const std::string& host, const std::string& ca_file) {
  const TlsContext context = new_tls_context();
  if (!context) return make_error(ErrorCode::io, take_tls_error());
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_options(context.get(), SSL_OP_IGNORE_UNEXPECTED_EOF | SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_mode(context.get(),
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, verify_certificate);
  // An intermediate CA in the file is enough.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context.get()), X509_V_FLAG_PARTIAL_CHAIN);
  trust_system(context.get());
  REJOIN_TRY(trust_file(context.get(), ca_file));

  tls_.reset(SSL_new(context.get()));
  SSL* const tls = tls_.get();
  if (tls == nullptr || SSL_set_fd(tls, socket_.get()) != 1) {
    return make_error(ErrorCode::io, take_tls_error());
  }
  const bool is_address = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), host.c_str()) == 1;
  std::string name = host;  // SSL_ctrl() takes a mutable pointer
  if (!is_address &&
      (SSL_set1_host(tls, name.c_str()) != 1 ||
       SSL_ctrl(tls, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data()) != 1)) {
    return make_error(ErrorCode::io, take_tls_error());
  }
  ERR_clear_error();
  SSL_set_connect_state(tls);
  return {};
}

Result<bool> TlsSocket::continue_handshake() {
  needs_to_write_ = false;
  const int outcome = SSL_do_handshake(tls_.get());
  if (outcome == 1) {
    // The system's CAs take about a megabyte.
    SSL_CTX_set_cert_store(SSL_get_SSL_CTX(tls_.get()), X509_STORE_new());
    return true;
  }
  const Status may_continue = check_outcome(outcome);
  if (may_continue) return false;
  const long verified = SSL_get_verify_result(tls_.get());
  if (verified == X509_V_OK) return may_continue.error();
  return make_error(ErrorCode::invalid_argument, certificate_problem(verified));
}

Status TlsSocket::receive(std::string& bytes) {
  std::array<char, receive_bytes> buffer;  // NOLINT(cppcoreguidelines-pro-type-member-init)
  // After a long read, more has probably arrived.
  for (int reads = 0; reads < reads_in_a_row_max; ++reads) {
    const long count = tls_ ? SSL_read(tls_.get(), buffer.data(), receive_bytes)
                            : ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
    if (count <= 0) return check_outcome(count);
    bytes.append(buffer.data(), static_cast<std::size_t>(count));
    if (count < long_read_bytes_min) break;
  }
  return {};
}

// OpenSSL's writes may raise SIGPIPE, which the caller's thread must block.
Status TlsSocket::send(std::string& bytes) {
  needs_to_write_ = false;
  std::string_view rest = bytes;
  long count = 1;
  while (!rest.empty() && count > 0) {
    count = tls_ ? SSL_write(tls_.get(), rest.data(), static_cast<int>(rest.size()))
                 : ::send(socket_.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
    if (count > 0) rest.remove_prefix(static_cast<std::size_t>(count));
  }
  Status outcome = count > 0 ? Status() : check_outcome(count);
  bytes.erase(0, bytes.size() - rest.size());
  needs_to_write_ = !bytes.empty();
  return outcome;
}

Status TlsSocket::check_outcome(long outcome) {
  const int reason = errno;
  const int error = tls_ ? SSL_get_error(tls_.get(), static_cast<int>(outcome)) : SSL_ERROR_SYSCALL;
  needs_to_write_ = needs_to_write_ || error == SSL_ERROR_WANT_WRITE;
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return {};
  if (error == SSL_ERROR_SSL) return make_error(ErrorCode::io, take_tls_error());
  if (outcome == 0 || error == SSL_ERROR_ZERO_RETURN) {
    return make_error(ErrorCode::closed, "the connection was closed");
  }
  if (!tls_ && (reason == EAGAIN || reason == EINTR)) return {};
  return make_error(ErrorCode::io, std::generic_category().message(reason));
}

}  // namespace rejoin::transport
