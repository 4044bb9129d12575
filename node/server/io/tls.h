// Loads the certificate of the HTTP or Redis listener.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "rejoin/crdt/result.h"

struct ssl_st;
struct ssl_ctx_st;

namespace rejoin::node {

using TlsContext = std::shared_ptr<ssl_ctx_st>;
// From two PEM files. The error names the one that is wrong.
Result<TlsContext> load_certificate(const std::string& certificate_file,
                                    const std::string& key_file);

struct Validity {
  std::chrono::sys_seconds not_before;
  std::chrono::sys_seconds not_after;
};
// These examine the server's own certificate, and not the rest of its chain.
Validity validity_of(const TlsContext& tls);
bool has_same_certificate(const TlsContext& a, const TlsContext& b);

}  // namespace rejoin::node
