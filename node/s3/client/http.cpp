#include "s3/client/http.h"

#include <curl/curl.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "platform/system.h"

namespace rejoin::node::s3 {
namespace {

constexpr long connect_seconds_max = 15;

int on_socket_opened(void* sockets, curl_socket_t socket, curlsocktype /*purpose*/) {
  static_cast<Sockets*>(sockets)->insert(socket);
  return CURL_SOCKOPT_OK;
}

int close_socket(void* sockets, curl_socket_t socket) {
  static_cast<Sockets*>(sockets)->erase(socket);
  return ::close(socket);
}

struct Transfer {
  const std::function<Status()>& keep_going;
  StallTimer timer;
  Status cancelled = {};
  std::string body = {};

  static std::size_t on_data(char* data, std::size_t /*unit*/, std::size_t size, void* self) {
    std::string& received = static_cast<Transfer*>(self)->body;
    if (received.size() + size > response_bytes_max) return 0;
    received.append(data, size);
    return size;
  }
  static int on_progress(void* self, curl_off_t, curl_off_t received, curl_off_t, curl_off_t sent) {
    auto& transfer = *static_cast<Transfer*>(self);
    if (transfer.cancelled) transfer.cancelled = transfer.keep_going();
    return transfer.cancelled && !transfer.timer.has_expired(sent, received) ? 0 : 1;
  }
};

Error transfer_error(CURLcode code, const std::string& detail, const std::string& endpoint) {
  switch (code) {
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_COULDNT_CONNECT:
    case CURLE_OPERATION_TIMEDOUT:
    case CURLE_SSL_CONNECT_ERROR:
    case CURLE_PARTIAL_FILE:
    case CURLE_GOT_NOTHING:
    case CURLE_SEND_ERROR:
    case CURLE_RECV_ERROR:
      return make_error(ErrorCode::timeout, "the request to " + endpoint + " failed: " + detail);
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return make_error(ErrorCode::invalid_argument, "cannot verify the certificate of " +
                                                         endpoint + ": " + detail +
                                                         "; check backup.ca_file");
    case CURLE_WRITE_ERROR:
      return make_error(ErrorCode::corrupt, "the response is larger than any backup object");
    default:
      return make_error(ErrorCode::io, "the request to " + endpoint + " failed: " + detail);
  }
}

}  // namespace

Result<HttpClient> HttpClient::open(const BackupConfig& config, const std::string& endpoint) {
  HttpClient client(config, endpoint);
  if (!client.handle_) return make_error(ErrorCode::io, "libcurl failed to initialize");
  return client;
}

HttpClient::HttpClient(const BackupConfig& config, const std::string& endpoint)
    : sockets_(std::make_unique<Sockets>()),
      handle_(curl_easy_init(), curl_easy_cleanup),
      region_(config.region),
      ca_file_(config.ca_file),
      proxy_(ProxyUrl::split(config.proxy)),
      destination_(proxy_.origin.empty() ? endpoint : endpoint + " through " + proxy_.origin) {}

void HttpClient::set_connection_options() {
  void* const handle = handle_.get();
  // These two override the environment, even if they are empty.
  curl_easy_setopt(handle, CURLOPT_PROXY, proxy_.origin.c_str());
  curl_easy_setopt(handle, CURLOPT_NOPROXY, "");
  // The login is separate, because libcurl quotes the proxy's URL in errors.
  if (!proxy_.login.empty()) curl_easy_setopt(handle, CURLOPT_PROXYUSERPWD, proxy_.login.c_str());
  curl_easy_setopt(handle, CURLOPT_FOLLOWLOCATION, 0L);
  curl_easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(handle, CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  curl_easy_setopt(handle, CURLOPT_CONNECTTIMEOUT, connect_seconds_max);
  curl_easy_setopt(handle, CURLOPT_SOCKOPTFUNCTION, &on_socket_opened);
  curl_easy_setopt(handle, CURLOPT_SOCKOPTDATA, sockets_.get());
  curl_easy_setopt(handle, CURLOPT_CLOSESOCKETFUNCTION, &close_socket);
  curl_easy_setopt(handle, CURLOPT_CLOSESOCKETDATA, sockets_.get());
  const char* bundle = ca_file_.c_str();
  if (ca_file_.empty()) {
    bundle = platform::ca_bundle(curl_version_info(CURLVERSION_NOW)->cainfo);
  } else {
    curl_easy_setopt(handle, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  }
  curl_easy_setopt(handle, CURLOPT_CAINFO, bundle);
  curl_easy_setopt(handle, CURLOPT_PROXY_CAINFO, bundle);
}

Status HttpClient::sign(const Credentials& credentials) {
  void* const handle = handle_.get();
  // Without this option, libcurl would send the credentials as Basic authentication.
  const std::string scope = "aws:amz:" + region_ + ":s3";
  if (curl_easy_setopt(handle, CURLOPT_AWS_SIGV4, scope.c_str()) != CURLE_OK) {
    return make_error(ErrorCode::unsupported_version, "this libcurl was built without SigV4");
  }
  curl_easy_setopt(handle, CURLOPT_USERNAME, credentials.access_key_id.c_str());
  curl_easy_setopt(handle, CURLOPT_PASSWORD, credentials.secret_access_key.c_str());
  return {};
}

std::optional<std::uint64_t> HttpClient::response_date() const {
  curl_header* date = nullptr;
  if (curl_easy_header(handle_.get(), "Date", 0, CURLH_HEADER, -1, &date) != CURLHE_OK) return {};
  const time_t seconds = curl_getdate(date->value, nullptr);
  if (seconds <= 0) return {};
  return static_cast<std::uint64_t>(seconds) * 1000;
}

Result<HttpResponse> HttpClient::send(const HttpRequest& request,
                                      const std::function<Status()>& keep_going) {
  void* const handle = handle_.get();
  set_connection_options();
  if (request.signer != nullptr) {
    if (auto set = sign(*request.signer); !set) return std::move(set).error();
  }
  curl_slist* headers = nullptr;
  for (const std::string& header : request.headers) {
    headers = curl_slist_append(headers, header.c_str());
  }
  Transfer transfer{keep_going, StallTimer(*sockets_)};
  std::array<char, CURL_ERROR_SIZE> detail{};
  curl_easy_setopt(handle, CURLOPT_URL, request.url.c_str());
  curl_easy_setopt(handle, CURLOPT_CUSTOMREQUEST, std::string(request.method).c_str());
  curl_easy_setopt(handle, CURLOPT_HTTPHEADER, headers);
  if (!request.body.empty()) {
    curl_easy_setopt(handle, CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(request.body.size()));
    // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the size is set above
    curl_easy_setopt(handle, CURLOPT_POSTFIELDS, request.body.data());
  }
  curl_easy_setopt(handle, CURLOPT_ERRORBUFFER, detail.data());
  curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, &Transfer::on_data);
  curl_easy_setopt(handle, CURLOPT_WRITEDATA, &transfer);
  curl_easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, &Transfer::on_progress);
  curl_easy_setopt(handle, CURLOPT_XFERINFODATA, &transfer);
  curl_easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);

  const CURLcode code = curl_easy_perform(handle);
  long status = 0;
  long tunnel_status = 0;
  curl_off_t retry_after = 0;
  curl_easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_getinfo(handle, CURLINFO_RETRY_AFTER, &retry_after);
  curl_easy_getinfo(handle, CURLINFO_HTTP_CONNECTCODE, &tunnel_status);
  const auto date = response_date();
  curl_easy_reset(handle);  // keeps the connection
  curl_slist_free_all(headers);

  if (!transfer.cancelled) return transfer.cancelled.error();
  if (code == CURLE_ABORTED_BY_CALLBACK) {
    return make_error(ErrorCode::timeout,
                      "the request to " + destination_ + " made no progress for " +
                          std::to_string(transfer.timer.limit().count()) + " s");
  }
  if (status == 407 || tunnel_status == 407 || tunnel_status == 403) {
    return make_error(ErrorCode::invalid_argument,
                      "the proxy refused the request to " + destination_ + " (HTTP " +
                          std::to_string(status == 407 ? status : tunnel_status) +
                          "); check its rules, and the user and password in backup.proxy");
  }
  if (code != CURLE_OK) {
    return transfer_error(code, detail[0] != '\0' ? detail.data() : curl_easy_strerror(code),
                          destination_);
  }
  return HttpResponse{status, std::move(transfer.body), std::chrono::seconds(retry_after), date};
}

}  // namespace rejoin::node::s3
