#include "server/access/tokens.h"

#include <algorithm>

#include "rejoin/node/access_token.h"
#include "rejoin/node/plain_text.h"

namespace rejoin::node {
namespace {

constexpr std::chrono::minutes ticket_lasts{10};
constexpr std::chrono::hours login_lasts{12};
constexpr std::size_t logins_max = 1000;
constexpr std::uint64_t refusals_logged_a_minute = 10;  // of each reason
constexpr std::size_t refusal_bytes_max = 300;

// A clock that was never set must not bring back what has expired.
bool has_expired(const AccessRule& rule, AccessTokens::Time at) {
  constexpr std::chrono::sys_days plausible = std::chrono::year(2020) / 1 / 1;
  return rule.expires && (*rule.expires <= at || (at < plausible && *rule.expires >= plausible));
}

}  // namespace

void AccessTokens::set_rules(const std::vector<AccessRule>& rules) {
  Callers callers;
  for (const AccessRule& rule : rules) callers[rule.token_hash] = std::make_shared<Caller>(rule);
  const std::lock_guard guard(mutex_);
  const auto tell = [&](const Callers& these, const Callers& others, const std::string& what) {
    for (const auto& [hash, caller] : these) {
      const auto other = others.find(hash);
      if (other != others.end() && other->second->rule() == caller->rule()) continue;
      log_({log_info, "access_changed",
            plain_text("an access rule for " + caller->rule().name) + what});
    }
  };
  tell(configured_, callers, " was removed");
  tell(callers, configured_, " was added");
  configured_.swap(callers);
  ++version_;
}

Result<std::shared_ptr<const Caller>> AccessTokens::caller_of(std::string_view token,
                                                              Time at) const {
  const std::string hash = hash_of_access_token(token);
  const std::lock_guard guard(mutex_);
  for (const Callers* callers : {&configured_, &logged_in_}) {
    const auto found = callers->find(hash);
    if (found == callers->end()) continue;
    const AccessRule& rule = found->second->rule();
    if (!has_expired(rule, at)) return found->second;
    return make_error(ErrorCode::expired,
                      "the token of " + rule.name +
                          (*rule.expires <= at ? " has expired; get a new one"
                                               : " may have expired: the node's clock is not set"));
  }
  return make_error(ErrorCode::not_found,
                    "unknown token; check that this node has an access rule for it");
}

Result<std::string> AccessTokens::add(Callers& callers, AccessRule rule, Time expires) {
  auto token = make_access_token();
  if (!token) return token;
  if (callers.size() >= logins_max) {
    callers.erase(std::ranges::min_element(
        callers, {}, [](const auto& one) { return *one.second->rule().expires; }));
  }
  rule.expires = expires;
  callers[hash_of_access_token(*token)] = std::make_shared<Caller>(std::move(rule));
  return token;
}

Result<std::string> AccessTokens::make_ticket(const std::string& name, Permission may, Time at) {
  const std::lock_guard guard(mutex_);
  return add(tickets_, {.name = name, .spaces = {"*"}, .may = may}, at + ticket_lasts);
}

Result<std::string> AccessTokens::redeem(std::string_view ticket, Time at) {
  const std::lock_guard guard(mutex_);
  const auto found = tickets_.extract(hash_of_access_token(ticket));
  if (!found || has_expired(found.mapped()->rule(), at)) {
    return make_error(
        ErrorCode::not_found,
        "this link has expired or was already used; create a new one with `rejoin console`");
  }
  return add(logged_in_, found.mapped()->rule(), at + login_lasts);
}

bool AccessTokens::log_out(std::string_view token) {
  const std::string hash = hash_of_access_token(token);
  const std::lock_guard guard(mutex_);
  return logged_in_.erase(hash) > 0;
}

void AccessTokens::refused(AccessRefusal reason, const std::string& whom, const std::string& why) {
  const auto index = static_cast<std::size_t>(reason);
  const std::lock_guard guard(mutex_);
  ++refusals_[index];
  if (const auto moment = std::chrono::steady_clock::now(); moment >= minute_ends_) {
    minute_ends_ = moment + std::chrono::minutes(1);
    in_this_minute_ = {};
  }
  const std::uint64_t number = ++in_this_minute_[index];
  if (number > refusals_logged_a_minute) return;
  log_({log_warn, "access_refused",
        plain_text("refused " + whom + ": " + why.substr(0, refusal_bytes_max)) +
            (number == refusals_logged_a_minute
                 ? "; further refusals of this kind in this minute are counted but not logged"
                 : "")});
}

AccessTokens::Counts AccessTokens::refusals() const {
  const std::lock_guard guard(mutex_);
  return refusals_;
}

}  // namespace rejoin::node
