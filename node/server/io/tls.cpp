#include "server/io/tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <ctime>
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

std::chrono::sys_seconds time_of_asn1(const ASN1_TIME* time) {
  std::tm parts = {};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return {};
  return std::chrono::sys_seconds(std::chrono::seconds(::timegm(&parts)));
}

}  // namespace

Result<TlsContext> load_certificate(const std::string& certificate_file,
                                    const std::string& key_file) {
  ERR_clear_error();
  TlsContext tls(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  if (!tls) return tls_error("cannot set up TLS", certificate_file);
  SSL_CTX_set_min_proto_version(tls.get(), TLS1_2_VERSION);
  SSL_CTX_set_options(tls.get(), SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_mode(tls.get(), SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  // OpenSSL would ask at the terminal.
  SSL_CTX_set_default_passwd_cb(tls.get(), [](char*, int, int, void*) { return -1; });
  if (SSL_CTX_use_certificate_chain_file(tls.get(), certificate_file.c_str()) != 1) {
    return tls_error("certificate_file must be a PEM certificate", certificate_file);
  }
  if (SSL_CTX_use_PrivateKey_file(tls.get(), key_file.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(tls.get()) != 1) {
    return tls_error("key_file must be the certificate's key, in PEM format and without a password",
                     key_file);
  }
  return tls;
}

Validity validity_of(const TlsContext& tls) {
  const X509* certificate = SSL_CTX_get0_certificate(tls.get());
  return {time_of_asn1(X509_get0_notBefore(certificate)),
          time_of_asn1(X509_get0_notAfter(certificate))};
}

bool has_same_certificate(const TlsContext& a, const TlsContext& b) {
  return X509_cmp(SSL_CTX_get0_certificate(a.get()), SSL_CTX_get0_certificate(b.get())) == 0;
}

Status check_certificate(const std::string& certificate_file, const std::string& key_file) {
  const auto loaded = load_certificate(certificate_file, key_file);
  return loaded ? Status() : loaded.error();
}

}  // namespace rejoin::node
