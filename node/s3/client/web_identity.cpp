#include "s3/client/web_identity.h"

#include <algorithm>
#include <string>

#include "base/time_now.h"
#include "rejoin/crdt/hex.h"
#include "rejoin/node/config_sources.h"
#include "s3/client/responses.h"

namespace rejoin::node::s3 {
namespace {

constexpr std::size_t identity_token_bytes_max = 20'000;  // the limit of STS
constexpr std::uint64_t role_lifetime_millis_max = std::uint64_t{12} * 3600 * 1000;
constexpr std::chrono::seconds renewal_pause_min{1};
constexpr int token_attempts_max = 6;

Result<std::string> read_identity_token(const std::string& file) {
  auto token = read_value_file(file);
  if (token && token->size() <= identity_token_bytes_max && is_visible_ascii(*token)) return token;
  return make_error(ErrorCode::invalid_argument,
                    "cannot use the web identity token: " +
                        (token ? "the file does not contain one token" : token.error().message),
                    file);
}

Error sts_refusal(const WebIdentity& identity, long status, const ServiceError& said) {
  const std::string reply = " (" + said.to_string(status) + ')';
  if (said.is_transient(status)) {
    return make_error(ErrorCode::timeout, "the token service is unavailable" + reply,
                      identity.sts_endpoint);
  }
  const std::string advice =
      said.code.empty() ? "the response is not from STS; check backup.sts_endpoint"
                        : "cannot assume the role " + identity.role_arn +
                              "; check its trust policy and the token in " + identity.token_file;
  return make_error(ErrorCode::invalid_argument, advice + reply, identity.sts_endpoint);
}

}  // namespace

Result<Credentials> WebIdentitySource::current(const std::function<Status()>& keep_going) {
  if (std::chrono::steady_clock::now() < renew_at_) return credentials_;
  Status renewed = renew(keep_going);
  if (renewed) return credentials_;
  if (auto going = keep_going(); !going) return std::move(going).error();
  const Time now = std::chrono::steady_clock::now();
  if (now >= expires_at_) return std::move(renewed).error();
  warn_(renewed.error().to_string());
  renew_at_ = now + std::max<Time::duration>((expires_at_ - now) / 4, renewal_pause_min);
  return credentials_;
}

// They may have been revoked, or have expired while the machine was suspended.
bool WebIdentitySource::reject(const Credentials& /*used*/) {
  renew_at_ = expires_at_ = Time::min();
  return true;
}

Status WebIdentitySource::renew(const std::function<Status()>& keep_going) {
  const auto token = read_identity_token(identity_.token_file);
  if (!token) return token.error();
  auto http = HttpClient::open(config_, identity_.sts_endpoint);
  if (!http) return std::move(http).error();
  const std::string form =
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=rejoin&RoleArn=" +
      hex_escaped(identity_.role_arn) + "&WebIdentityToken=" + hex_escaped(*token);
  const Time begun = std::chrono::steady_clock::now();
  const auto response = http->send(
      {"POST", identity_.sts_endpoint, {"content-type: application/x-www-form-urlencoded"}, form},
      keep_going);
  if (!response) return response.error();
  auto role = response->status == 200 ? parse_assumed_role(response->body) : std::nullopt;
  const int attempt = std::exchange(token_rejections_, 0) + 1;
  if (!role) {
    const ServiceError said = parse_service_error(response->body, *token);
    Error refused = sts_refusal(identity_, response->status, said);
    // STS also rejects a valid token while it cannot fetch the issuer's keys.
    if (said.code == "InvalidIdentityToken" && attempt < token_attempts_max) {
      token_rejections_ = attempt;
      refused.code = ErrorCode::timeout;
    }
    return refused;
  }
  // Both times come from the service, so this machine's wall clock does not matter.
  const std::uint64_t issued = response->date_millis.value_or(time_now().wall_millis);
  const std::uint64_t left = role->expiry_millis - std::min(role->expiry_millis, issued);
  const std::chrono::milliseconds lifetime(std::min(left, role_lifetime_millis_max));
  credentials_ = std::move(role->credentials);
  renew_at_ = begun + lifetime / 2;
  expires_at_ = begun + lifetime;
  return {};
}

}  // namespace rejoin::node::s3
