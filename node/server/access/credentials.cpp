#include "server/access/credentials.h"

#include <algorithm>
#include <utility>

#include "config/config.h"
#include "rejoin/node/plain_text.h"
#include "rejoin/node/time_text.h"

namespace rejoin::node {
namespace {

// Health mentions the expiry this long before it, but only in the last quarter of the lifetime.
// Automatic renewal usually happens earlier.
constexpr std::chrono::seconds expiry_notice = std::chrono::days(14);

std::string expiry_text(const Validity& validity) {
  const std::chrono::milliseconds time = validity.not_after.time_since_epoch();
  return time_text(static_cast<std::uint64_t>(std::max<std::int64_t>(0, time.count())));
}

}  // namespace

Credentials::Credentials(const NodeOptions& options, AccessTokens& tokens,
                         std::function<void(LogEntry)> log)
    : tokens_(tokens), log_(std::move(log)) {
  const auto add = [this](const char* listener, const auto& config) {
    if (config.listen.empty() || config.key_file.empty()) return;
    certificates_.push_back({listener, config.certificate_file, config.key_file});
  };
  add("http", options.http);
  add("redis", options.redis);
}

Status Credentials::load_certificates() {
  const std::lock_guard guard(files_mutex_);
  std::vector<TlsContext> loaded;
  for (const Certificate& certificate : certificates_) {
    Result<TlsContext> context =
        load_certificate(certificate.certificate_file, certificate.key_file);
    if (!context) return context.error();
    loaded.push_back(*std::move(context));
  }
  for (std::size_t i = 0; i < loaded.size(); ++i) install(certificates_[i], std::move(loaded[i]));
  return {};
}

void Credentials::set_rules(const std::vector<AccessRule>& rules) {
  const std::lock_guard guard(files_mutex_);
  rules_.clear();  // each file is read again, as it may have changed after the configuration
  for (const AccessRule& rule : rules) rules_.push_back({rule});
  enabled_ = rules;
  tokens_.set_rules(enabled_);
}

void Credentials::refresh() {
  const std::lock_guard guard(files_mutex_);
  for (Certificate& certificate : certificates_) refresh_certificate(certificate);
  refresh_tokens();
}

void Credentials::install(Certificate& certificate, TlsContext context) {
  if (const TlsContext previous = tls(certificate.listener);
      previous && !has_same_certificate(previous, context)) {
    log_({log_info, "certificate_changed",
          "the " + certificate.listener + " listener uses a new certificate, which expires at " +
              expiry_text(validity_of(context))});
  }
  certificate.problem.clear();
  const std::lock_guard guard(contexts_mutex_);
  contexts_[certificate.listener] = std::move(context);
}

void Credentials::refresh_certificate(Certificate& certificate) {
  const std::vector<std::string> files{certificate.certificate_file, certificate.key_file};
  if (!certificate.changes.has_settled_change(files)) return;
  Result<TlsContext> context = load_certificate(certificate.certificate_file, certificate.key_file);
  if (!context) {
    return report(certificate.problem,
                  "cannot reload the certificate of the " + certificate.listener +
                      " listener; keeping the previous one: " + context.error().to_string());
  }
  certificate.changes.accept();
  install(certificate, *std::move(context));
}

void Credentials::refresh_tokens() {
  const auto disable = [this](WatchedRule& watched, const std::string& cause) {
    watched.rule.token_hash.clear();
    report(watched.problem, "the access rule for " + plain_text(watched.rule.name) +
                                " is disabled; fix its token file, or remove the rule: " + cause);
  };
  std::vector<WatchedRule*> changed;
  for (WatchedRule& watched : rules_) {
    AccessRule& rule = watched.rule;
    if (rule.token_file.empty() || !watched.changes.has_settled_change({rule.token_file})) continue;
    Result<std::string> hash = hash_of_token_file(rule.token_file);
    if (!hash) disable(watched, hash.error().to_string());
    if (hash && *hash == rule.token_hash) {
      watched.changes.accept();
      continue;
    }
    rule.token_hash = std::move(hash).value_or("");
    changed.push_back(&watched);
  }
  if (changed.empty()) return;
  // Only now, so that two rules can exchange their tokens.
  for (WatchedRule* watched : changed) {
    if (watched->rule.token_hash.empty()) continue;
    if (is_token_shared(*watched)) {
      disable(*watched, "the token in " + watched->rule.token_file + " is used by another rule");
    } else {
      watched->changes.accept();
      watched->problem.clear();
    }
  }
  std::vector<AccessRule> enabled;
  for (const WatchedRule& watched : rules_) {
    if (watched.problem.empty()) enabled.push_back(watched.rule);
  }
  if (std::exchange(enabled_, enabled) != enabled) tokens_.set_rules(enabled);
}

bool Credentials::is_token_shared(const WatchedRule& watched) const {
  return std::ranges::any_of(rules_, [&](const WatchedRule& other) {
    return &other != &watched && other.rule.token_hash == watched.rule.token_hash;
  });
}

void Credentials::report(std::string& problem, const std::string& text) {
  if (std::exchange(problem, text) != text) log_({log_error, "credentials_refused", text});
}

TlsContext Credentials::tls(const std::string& listener) const {
  const std::lock_guard guard(contexts_mutex_);
  const auto found = contexts_.find(listener);
  return found == contexts_.end() ? nullptr : found->second;
}

std::map<std::string, Validity> Credentials::validities() const {
  const std::lock_guard guard(contexts_mutex_);
  std::map<std::string, Validity> all;
  for (const auto& [listener, context] : contexts_) all[listener] = validity_of(context);
  return all;
}

ListenerHealth Credentials::health() const {
  ListenerHealth health;
  for (const auto& [listener, validity] : validities()) {
    const std::string subject = "the certificate of the " + listener + " listener ";
    const std::chrono::seconds left = validity.not_after - AccessTokens::now();
    if (left.count() < 0) {
      health.problems.push_back(subject + "expired at " + expiry_text(validity) + "; renew it");
    } else if (left < std::min(expiry_notice, (validity.not_after - validity.not_before) / 4)) {
      health.remarks.push_back(subject + "expires at " + expiry_text(validity));
    }
  }
  const std::lock_guard guard(files_mutex_);
  for (const Certificate& certificate : certificates_) {
    if (!certificate.problem.empty()) health.problems.push_back(certificate.problem);
  }
  for (const WatchedRule& watched : rules_) {
    if (!watched.problem.empty()) health.problems.push_back(watched.problem);
  }
  return health;
}

}  // namespace rejoin::node
