// Keeps the listeners' certificates and the access tokens current with their files.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "base/listener_health.h"
#include "rejoin/api/options.h"
#include "server/access/file_changes.h"
#include "server/access/tokens.h"
#include "server/io/tls.h"

namespace rejoin::node {

// Thread-safe. A file that cannot be used is reported. The previous certificate stays in force,
// but the previous token does not: deleting or emptying its file revokes it.
class Credentials {
 public:
  static constexpr std::chrono::seconds refresh_interval{1};

  Credentials(const NodeOptions& options, AccessTokens& tokens, std::function<void(LogEntry)> log);

  Status load_certificates();  // all of them, or none
  void set_rules(const std::vector<AccessRule>& rules);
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

  struct WatchedRule {
    AccessRule rule;
    FileChanges changes = {};
    std::string problem = {};  // the rule is disabled while there is one
  };

  void install(Certificate& certificate, TlsContext context);
  void refresh_certificate(Certificate& certificate);
  void refresh_tokens();
  bool is_token_shared(const WatchedRule& watched) const;
  void report(std::string& problem, const std::string& text);

  AccessTokens& tokens_;
  const std::function<void(LogEntry)> log_;

  mutable std::mutex files_mutex_;  // held while files are read
  std::vector<Certificate> certificates_;
  std::vector<WatchedRule> rules_;
  std::vector<AccessRule> enabled_;  // as last passed to `tokens_`

  mutable std::mutex contexts_mutex_;
  std::map<std::string, TlsContext> contexts_;  // by listener
};

}  // namespace rejoin::node
