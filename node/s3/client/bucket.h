// The four S3 operations that backups use, with retries.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "rejoin/node/s3_backup.h"
#include "s3/client/http.h"
#include "s3/client/responses.h"

namespace rejoin::node::s3 {

// Every operation is idempotent. After a network failure, throttling or a server error, it is
// repeated with exponential backoff for BackupConfig::retry_for. For one thread at a time.
class Bucket {
 public:
  // `hooks` must outlive the bucket.
  static Result<Bucket> open(const BackupConfig& config, const std::string& name,
                             const TransferHooks& hooks);

  std::string url(const std::string& key) const { return "s3://" + name_ + '/' + key; }

  Status put(const std::string& key, std::string_view contents);
  Result<std::optional<std::string>> get(const std::string& key);  // nothing if it does not exist
  Status remove(const std::string& key);
  // Reads all pages. Keys with a further slash after `prefix` are reported as folders.
  Result<Listing> list(const std::string& prefix);

 private:
  Bucket(HttpClient http, std::string name, std::chrono::milliseconds retry_for,
         const TransferHooks& hooks);
  Result<std::optional<std::string>> call(const HttpRequest& request, const std::string& subject);
  Status pause(std::chrono::milliseconds time) const;

  HttpClient http_;
  std::string name_;
  std::chrono::milliseconds retry_for_;
  const TransferHooks* hooks_;
};

}  // namespace rejoin::node::s3
