// Single HTTP requests, optionally signed with AWS Signature Version 4.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/backup_config.h"
#include "s3/client/stall_timer.h"

namespace rejoin::node::s3 {

inline constexpr std::size_t response_bytes_max = 16U << 20;

struct Credentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;

  friend bool operator==(const Credentials&, const Credentials&) = default;
};

struct HttpRequest {
  std::string_view method;
  std::string url;
  std::vector<std::string> headers = {};
  std::string_view body = {};
  const Credentials* signer = nullptr;  // null: the request is not signed
};

struct HttpResponse {
  long status = 0;
  std::string body;
  std::chrono::seconds retry_after{0};
  std::optional<std::uint64_t> date_millis = {};  // the Date header, which has whole seconds
};

// Uses only the configured proxy, and follows no redirect. It reuses its connection, and is for one
// thread at a time.
class HttpClient {
 public:
  // `endpoint` names the service in errors.
  static Result<HttpClient> open(const BackupConfig& config, const std::string& endpoint);

  // `timeout` means a network failure that may pass. An error of `keep_going` is passed on.
  Result<HttpResponse> send(const HttpRequest& request, const std::function<Status()>& keep_going);

 private:
  HttpClient(const BackupConfig& config, const std::string& endpoint);
  void set_connection_options();
  Status sign(const Credentials& credentials);
  std::optional<std::uint64_t> response_date() const;

  std::unique_ptr<Sockets> sockets_;  // the handle uses it until it is destroyed
  std::unique_ptr<void, void (*)(void*)> handle_;
  std::string region_;
  std::string ca_file_;
  ProxyUrl proxy_;
  std::string destination_;  // for errors
};

}  // namespace rejoin::node::s3
