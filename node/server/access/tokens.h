// Which tokens are good at this moment, and who was refused.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/log_entry.h"
#include "server/access/caller.h"

namespace rejoin::node {

enum class AccessRefusal { no_token, unknown_token, expired_token, rule, host, origin };
inline constexpr std::array access_refusal_names = {"no_token", "unknown_token", "expired_token",
                                                    "rule",     "host",          "origin"};

// Thread-safe. Tokens are looked up by their hashes, so the time of that tells nothing of them.
class AccessTokens {
 public:
  using Time = std::chrono::sys_seconds;
  static Time now() { return std::chrono::floor<Time::duration>(std::chrono::system_clock::now()); }

  explicit AccessTokens(std::function<void(LogEntry)> log) : log_(std::move(log)) {}

  void set_rules(const std::vector<AccessRule>& rules);  // valid ones
  // Changes with the rules, so that a connection knows when to check its token again.
  std::uint64_t version() const { return version_; }
  // `not_found`, or `expired`.
  Result<std::shared_ptr<const Caller>> caller_of(std::string_view token, Time at = now()) const;

  // A ticket can be changed once, and soon, for a token for all spaces that lasts some hours.
  // Neither outlives the node.
  Result<std::string> make_ticket(const std::string& name, Permission may, Time at = now());
  Result<std::string> redeem(std::string_view ticket, Time at = now());
  // Invalidates a token that redeem() returned. Returns false for any other.
  bool log_out(std::string_view token);

  // Counts it; logs it unless there are many.
  void refused(AccessRefusal reason, const std::string& whom, const std::string& why);
  using Counts = std::array<std::uint64_t, access_refusal_names.size()>;
  Counts refusals() const;

 private:
  using Callers = std::map<std::string, std::shared_ptr<const Caller>>;  // by the token's hash
  static Result<std::string> add(Callers& callers, AccessRule rule, Time expires);

  const std::function<void(LogEntry)> log_;
  mutable std::mutex mutex_;
  Callers configured_, tickets_, logged_in_;
  std::atomic<std::uint64_t> version_ = 0;
  Counts refusals_{};
  Counts in_this_minute_{};
  std::chrono::steady_clock::time_point minute_ends_;
};

}  // namespace rejoin::node
