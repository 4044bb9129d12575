#include "s3/client/bucket.h"

#include <algorithm>
#include <random>
#include <set>
#include <thread>
#include <utility>

#include "config/backup_config.h"

namespace rejoin::node::s3 {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds backoff_min{100};
constexpr milliseconds backoff_max{10'000};

bool is_any_of(const std::string& code, std::initializer_list<std::string_view> codes) {
  return std::ranges::find(codes, code) != codes.end();
}

bool may_pass(long status, const std::string& code) {
  return status == 408 || status == 429 || (status >= 500 && status != 501) ||
         is_any_of(code, {"SlowDown", "RequestTimeout", "InternalError", "OperationAborted",
                          "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch"});
}

// `timeout` means that the request should be repeated.
Error refusal(std::string_view method, long status, const ServiceError& said) {
  const auto error = [&](ErrorCode code, const std::string& advice) {
    std::string reply = "HTTP " + std::to_string(status);
    if (!said.code.empty()) reply += ' ' + said.code;
    if (!said.message.empty()) reply += ": " + said.message;
    return make_error(code, advice + " (" + reply + ')');
  };
  if (may_pass(status, said.code)) return error(ErrorCode::timeout, "the service is unavailable");
  if (said.code == "NoSuchBucket") {
    return error(ErrorCode::not_found, "the bucket does not exist; create it, or correct the URL");
  }
  if (is_any_of(said.code, {"InvalidAccessKeyId", "SignatureDoesNotMatch"})) {
    return error(ErrorCode::invalid_argument,
                 "the credentials were rejected; check backup.access_key_id and "
                 "backup.secret_access_key");
  }
  if (is_any_of(said.code, {"ExpiredToken", "InvalidToken", "TokenRefreshRequired"})) {
    return error(ErrorCode::invalid_argument,
                 "the credentials were rejected; renew backup.session_token");
  }
  if (said.code == "RequestTimeTooSkewed") {
    return error(ErrorCode::invalid_argument, "this machine's clock differs from the service's");
  }
  if (status / 100 == 3 || said.code == "AuthorizationHeaderMalformed") {
    return error(ErrorCode::invalid_argument,
                 "the bucket is elsewhere, and redirects are not followed; check backup.endpoint "
                 "and backup.region");
  }
  if (status == 401 || status == 403) {
    return error(ErrorCode::invalid_argument,
                 "access was denied; check that the credentials allow " + std::string(method) +
                     " requests here");
  }
  return error(ErrorCode::io, said.code.empty()
                                  ? "the response is not from S3; check backup.endpoint"
                                  : "the service refused a " + std::string(method) + " request");
}

// Nodes that were throttled together must not return together.
milliseconds with_jitter(milliseconds time) {
  std::random_device device;
  return milliseconds(
      std::uniform_int_distribution<milliseconds::rep>(time.count() / 2, time.count())(device));
}

}  // namespace

Result<Bucket> Bucket::open(const BackupConfig& config, const std::string& name,
                            const TransferHooks& hooks) {
  if (auto valid = validate_s3_access(config); !valid) return std::move(valid).error();
  auto http = HttpClient::open(config, name);
  if (!http) return std::move(http).error();
  return Bucket(*std::move(http), name, config.retry_for, hooks);
}

Bucket::Bucket(HttpClient http, std::string name, milliseconds retry_for,
               const TransferHooks& hooks)
    : http_(std::move(http)), name_(std::move(name)), retry_for_(retry_for), hooks_(&hooks) {}

Status Bucket::put(const std::string& key, std::string_view contents) {
  return call({.method = "PUT", .key = key, .body = contents}, key);
}

Result<std::optional<std::string>> Bucket::get(const std::string& key) {
  return call({"GET", key}, key);
}

Status Bucket::remove(const std::string& key) { return call({"DELETE", key}, key); }

Result<Listing> Bucket::list(const std::string& prefix) {
  HttpRequest request{"GET", "", {{"delimiter", "/"}, {"list-type", "2"}, {"prefix", prefix}}};
  Listing all;
  std::set<std::string> tokens{""};
  while (true) {
    const auto body = call(request, prefix);
    if (!body) return body.error();
    auto page = parse_listing(body->value_or(""));
    // A page may be short or empty. Only IsTruncated marks the end.
    if (!page || (page->next && !tokens.insert(*page->next).second)) {
      return make_error(ErrorCode::malformed,
                        "the response is not a valid S3 listing; check backup.endpoint",
                        url(prefix));
    }
    all.objects.merge(page->listing.objects);
    std::ranges::move(page->listing.folders, std::back_inserter(all.folders));
    if (!page->next) break;
    request.query["continuation-token"] = *page->next;
  }
  const auto is_outside = [&](const std::string& key) {
    return key.size() <= prefix.size() || !key.starts_with(prefix);
  };
  std::erase_if(all.folders, is_outside);
  std::erase_if(all.objects, [&](const auto& object) { return is_outside(object.first); });
  return all;
}

Result<std::optional<std::string>> Bucket::call(const HttpRequest& request,
                                                const std::string& subject) {
  using Body = std::optional<std::string>;
  std::optional<steady_clock::time_point> deadline;  // counts from the first failure
  for (milliseconds backoff = backoff_min;; backoff = std::min(2 * backoff, backoff_max)) {
    auto response = http_.send(request, hooks_->keep_going);
    milliseconds wait = with_jitter(backoff);
    Error error;
    if (response) {
      const bool is_success = response->status / 100 == 2;
      if (is_success && request.method == "GET") return Body(std::move(response->body));
      // Some services report the failure of a write in the body of a 200 response.
      const ServiceError said = parse_service_error(response->body);
      if (is_success && said.code.empty()) return Body();
      if (said.code == "NoSuchKey" && request.method != "PUT") return Body();
      error = refusal(request.method, response->status, said);
      wait = std::max<milliseconds>(
          wait, std::min<std::chrono::seconds>(response->retry_after, std::chrono::hours(1)));
    } else {
      error = std::move(response).error();
    }
    if (error.where.empty()) error.where = url(subject);
    if (error.code != ErrorCode::timeout) return error;
    const auto now = steady_clock::now();
    if (!deadline) deadline = now + retry_for_;
    if (now + wait > *deadline) {
      error.message += "; gave up after backup.retry_for_ms";
      return error;
    }
    hooks_->on_retry(error);
    if (auto waited = pause(wait); !waited) return std::move(waited).error();
  }
}

Status Bucket::pause(milliseconds time) const {
  constexpr milliseconds step{50};
  for (const auto end = steady_clock::now() + time; steady_clock::now() < end;) {
    if (auto going = hooks_->keep_going(); !going) return going;
    std::this_thread::sleep_for(step);
  }
  return {};
}

}  // namespace rejoin::node::s3
