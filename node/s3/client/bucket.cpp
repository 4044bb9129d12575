#include "s3/client/bucket.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <random>
#include <set>
#include <thread>
#include <utility>

#include "base/time_now.h"
#include "config/backup_config.h"
#include "rejoin/crdt/hex.h"

namespace rejoin::node::s3 {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds backoff_min{100};
constexpr milliseconds backoff_max{10'000};

// The canonical form of SigV4. libcurl 7.88 signs the path and the query as they are.
std::string uri_encoded(std::string_view text, bool keeps_slashes) {
  return hex_escaped(text, keeps_slashes ? "-._~/" : "-._~");
}

std::string digest_of(std::string_view bytes, const EVP_MD* algorithm) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, algorithm, nullptr);
  return {reinterpret_cast<const char*>(digest.data()), size};
}

std::string md5_base64(std::string_view bytes) {
  const std::string digest = digest_of(bytes, EVP_md5());
  std::array<unsigned char, 32> text{};
  EVP_EncodeBlock(text.data(), reinterpret_cast<const unsigned char*>(digest.data()),
                  static_cast<int>(digest.size()));
  return reinterpret_cast<const char*>(text.data());
}

std::vector<std::string> headers_of(std::string_view body, const Credentials& credentials) {
  std::vector<std::string> headers{"x-amz-content-sha256: " +
                                   to_hex(digest_of(body, EVP_sha256()))};
  if (!credentials.session_token.empty()) {
    headers.push_back("x-amz-security-token: " + credentials.session_token);
  }
  if (!body.empty()) {
    headers.emplace_back("content-type: application/octet-stream");
    headers.push_back("content-md5: " + md5_base64(body));  // Object Lock requires it
  }
  return headers;
}

bool is_any_of(const std::string& code, std::initializer_list<std::string_view> codes) {
  return std::ranges::find(codes, code) != codes.end();
}

bool is_about_token(const ServiceError& said) {
  return is_any_of(said.code, {"ExpiredToken", "InvalidToken", "TokenRefreshRequired"});
}

// `timeout` means that the request should be repeated.
Error refusal(std::string_view method, long status, const ServiceError& said) {
  const auto error = [&](ErrorCode code, const std::string& advice) {
    return make_error(code, advice + " (" + said.to_string(status) + ')');
  };
  if (said.is_transient(status)) return error(ErrorCode::timeout, "the service is unavailable");
  if (said.code == "NoSuchBucket") {
    return error(ErrorCode::not_found, "the bucket does not exist; create it, or correct the URL");
  }
  if (is_any_of(said.code, {"InvalidAccessKeyId", "SignatureDoesNotMatch"})) {
    return error(ErrorCode::invalid_argument,
                 "the credentials were rejected; check backup.access_key_id and "
                 "backup.secret_access_key");
  }
  if (is_about_token(said)) {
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
                            const TransferHooks& hooks,
                            std::shared_ptr<CredentialSource> credentials) {
  if (auto valid = validate_s3_access(config); !valid) return std::move(valid).error();
  auto http = HttpClient::open(config, config.endpoint);
  if (!http) return std::move(http).error();
  return Bucket(*std::move(http), config, name, hooks, std::move(credentials));
}

Bucket::Bucket(HttpClient http, const BackupConfig& config, std::string name,
               const TransferHooks& hooks, std::shared_ptr<CredentialSource> credentials)
    : http_(std::move(http)),
      name_(std::move(name)),
      bucket_url_(config.endpoint),
      is_virtual_hosted_(config.virtual_hosted),
      retry_for_(config.retry_for),
      hooks_(&hooks),
      credentials_(std::move(credentials)) {
  if (bucket_url_.ends_with('/')) bucket_url_.pop_back();
  if (is_virtual_hosted_) {
    bucket_url_.insert(bucket_url_.find("//") + 2, name_ + '.');
  } else {
    bucket_url_ += '/' + name_;
  }
}

std::uint64_t Bucket::now_millis() const {
  const std::uint64_t own = time_now().wall_millis;
  if (!listed_millis_) return own;
  const auto since = std::chrono::floor<milliseconds>(steady_clock::now() - listed_at_);
  const std::uint64_t service = *listed_millis_ + static_cast<std::uint64_t>(since.count());
  return std::max(own, service) - std::min(own, service) > clock_skew_millis_max ? service : own;
}

Status Bucket::put(const std::string& key, std::string_view contents) {
  return call({.method = "PUT", .key = key, .body = contents}, key);
}

Result<std::optional<std::string>> Bucket::get(const std::string& key) {
  return call({"GET", key}, key);
}

Status Bucket::remove(const std::string& key) { return call({"DELETE", key}, key); }

Result<Listing> Bucket::list(const std::string& prefix) {
  Request request{"GET", "", {{"delimiter", "/"}, {"list-type", "2"}, {"prefix", prefix}}};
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

std::string Bucket::url_of(const Request& request) const {
  std::string url = bucket_url_;
  if (is_virtual_hosted_ || !request.key.empty()) url += '/' + uri_encoded(request.key, true);
  char separator = '?';
  for (const auto& [name, value] : request.query) {
    url += std::exchange(separator, '&') + name + '=' + uri_encoded(value, false);
  }
  return url;
}

// If the credentials are rejected and there are others, it repeats the request with those.
Result<Bucket::Reply> Bucket::send(const Request& request) {
  constexpr int attempts_max = 3;  // new credentials, the previous ones, and still newer ones
  for (int attempt = 1;; ++attempt) {
    const auto signer = credentials_->current(hooks_->keep_going);
    if (!signer) return signer.error();
    auto response = http_.send({request.method, url_of(request), headers_of(request.body, *signer),
                                request.body, &*signer},
                               hooks_->keep_going);
    if (!response) return std::move(response).error();
    const long status = response->status;
    Reply reply{*std::move(response), {}};
    // Some services report the failure of a write in the body of a 200 response.
    if (status / 100 != 2 || request.method != "GET") {
      reply.error = parse_service_error(reply.response.body, signer->session_token);
    }
    if (status / 100 == 2) credentials_->accept(*signer);
    const bool is_rejected = status == 401 || status == 403 || is_about_token(reply.error);
    if (!is_rejected || attempt == attempts_max || !credentials_->reject(*signer)) return reply;
  }
}

Result<std::optional<std::string>> Bucket::call(const Request& request,
                                                const std::string& subject) {
  using Body = std::optional<std::string>;
  std::optional<steady_clock::time_point> deadline;  // counts from the first failure
  for (milliseconds backoff = backoff_min;; backoff = std::min(2 * backoff, backoff_max)) {
    auto reply = send(request);
    milliseconds wait = with_jitter(backoff);
    Error error;
    if (reply) {
      auto& [response, said] = *reply;
      if (request.key.empty()) {  // the Date of an object may be that of a slow or cached download
        listed_millis_ = response.date_millis;
        listed_at_ = steady_clock::now();
      }
      if (response.status / 100 == 2 && said.code.empty()) return Body(std::move(response.body));
      if (said.code == "NoSuchKey" && request.method != "PUT") return Body();
      error = refusal(request.method, response.status, said);
      wait = std::max<milliseconds>(
          wait, std::min<std::chrono::seconds>(response.retry_after, std::chrono::hours(1)));
    } else {
      error = std::move(reply).error();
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
