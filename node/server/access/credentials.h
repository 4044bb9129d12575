// Keeps the listeners' certificates and the access tokens current with their files.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "base/listener_health.h"
#include "rejoin/node/options.h"
#include "server/access/file_changes.h"
#include "server/access/tokens.h"
#include "server/io/tls.h"

namespace rejoin::node {

// Thread-safe. A file that cannot be used is reported, and its previous content stays in force.
class Credentials {
 public:
  static constexpr std::chrono::seconds refresh_interval{1};

  Credentials(const NodeOptions& options, AccessTokens& tokens, std::function<void(LogEntry)> log);

  Status load_certificates();  // all of them, or none
  void set_rules(std::vector<AccessRule> rules);
  void refresh();  // reads the files that have changed

  // `listener` is "http" or "redis". Null if it does not use TLS.
  TlsContext tls(const std::string& listener) const;
  std::map<std::string, Validity> validities() const;  // by listener
  ListenerHealth health() const;

 private:
  struct Certificate {
    std::string listener;
    std::string certificate_file;
    std::string key_file;
    FileChanges changes = {};
    std::string problem = {};
  };

  void install(Certificate& certificate, TlsContext context);
  void refresh_certificate(Certificate& certificate);
  void refresh_tokens();
  void report(std::string& problem, const std::string& text);

  AccessTokens& tokens_;
  const std::function<void(LogEntry)> log_;

  mutable std::mutex files_mutex_;  // held while files are read
  std::vector<Certificate> certificates_;
  std::vector<AccessRule> rules_;
  FileChanges token_changes_;
  std::string token_problem_;

  mutable std::mutex contexts_mutex_;
  std::map<std::string, TlsContext> contexts_;  // by listener
};

}  // namespace rejoin::node
