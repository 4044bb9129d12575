// The four S3 operations that backups use, with retries.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "rejoin/node/s3_backup.h"
#include "s3/client/credentials.h"
#include "s3/client/http.h"
#include "s3/client/responses.h"

namespace rejoin::node::s3 {

// If a node's clock and the service's differ by more than this, the service's is used.
inline constexpr std::uint64_t clock_skew_millis_max = 60'000;

// Every operation is idempotent. After a network failure, throttling or a server error, it is
// repeated with exponential backoff for BackupConfig::retry_for. For one thread at a time.
class Bucket {
 public:
  // `hooks` must outlive the bucket.
  static Result<Bucket> open(const BackupConfig& config, const std::string& name,
                             const TransferHooks& hooks,
                             std::shared_ptr<CredentialSource> credentials);

  std::string url(const std::string& key) const { return "s3://" + name_ + '/' + key; }
  // The present time: by this machine's clock, unless the last listing contradicts it.
  std::uint64_t now_millis() const;

  Status put(const std::string& key, std::string_view contents);
  Result<std::optional<std::string>> get(const std::string& key);  // nothing if it does not exist
  Status remove(const std::string& key);
  // Reads all pages. Keys with a further slash after `prefix` are reported as folders.
  Result<Listing> list(const std::string& prefix);

 private:
  struct Request {
    std::string_view method;
    std::string key;  // empty: the bucket itself
    std::map<std::string, std::string> query = {};
    std::string_view body = {};
  };
  struct Reply {
    HttpResponse response;
    ServiceError error;
  };

  Bucket(HttpClient http, const BackupConfig& config, std::string name, const TransferHooks& hooks,
         std::shared_ptr<CredentialSource> credentials);
  std::string url_of(const Request& request) const;
  Result<Reply> send(const Request& request);
  Result<std::optional<std::string>> call(const Request& request, const std::string& subject);
  Status pause(std::chrono::milliseconds time) const;

  HttpClient http_;
  std::string name_;
  std::string bucket_url_;
  bool is_virtual_hosted_;
  std::chrono::milliseconds retry_for_;
  const TransferHooks* hooks_;
  std::shared_ptr<CredentialSource> credentials_;
  std::optional<std::uint64_t> listed_millis_;  // the Date of the last listing
  std::chrono::steady_clock::time_point listed_at_;
};

}  // namespace rejoin::node::s3
