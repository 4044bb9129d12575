// Single HTTP requests, signed with AWS Signature Version 4.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "rejoin/node/options.h"

namespace rejoin::node::s3 {

struct CurlLibrary;

inline constexpr std::size_t response_bytes_max = 16U << 20;

struct HttpRequest {
  std::string_view method;
  std::string key;  // empty: the bucket itself
  std::map<std::string, std::string> query = {};
  std::string_view body = {};
};

struct HttpResponse {
  long status = 0;
  std::string body;
  std::chrono::seconds retry_after{0};
};

// Connects only to the configured endpoint: it uses no proxy and follows no redirect. It reuses its
// connection, and is for one thread at a time.
class HttpClient {
 public:
  static Result<HttpClient> open(const BackupConfig& config, const std::string& bucket);

  // `timeout` means a network failure that may pass. An error of `keep_going` is passed on.
  Result<HttpResponse> send(const HttpRequest& request, const std::function<Status()>& keep_going);

 private:
  HttpClient(const CurlLibrary& curl, BackupConfig config, const std::string& bucket);
  std::string url_of(const HttpRequest& request) const;
  Status set_connection_options();

  const CurlLibrary* curl_;
  std::unique_ptr<void, void (*)(void*)> handle_;
  BackupConfig config_;
  std::string bucket_url_;
};

}  // namespace rejoin::node::s3
