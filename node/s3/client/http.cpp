#include "s3/client/http.h"

#include <openssl/evp.h>

#include <array>
#include <utility>
#include <vector>

#include "s3/client/curl_library.h"
#include "s3/format/hex.h"

namespace rejoin::node::s3 {
namespace {

constexpr long connect_seconds_max = 15;
constexpr long stalled_seconds_max = 30;

// The canonical form of SigV4. libcurl 7.88 signs the path and the query as they are.
std::string uri_encoded(std::string_view text, bool keeps_slashes) {
  return escaped(text, '%', keeps_slashes ? "-._~/" : "-._~");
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

std::vector<std::string> headers_of(const HttpRequest& request, const BackupConfig& config) {
  std::vector<std::string> headers{"x-amz-content-sha256: " +
                                   to_hex(digest_of(request.body, EVP_sha256()))};
  if (!config.session_token.empty()) {
    headers.push_back("x-amz-security-token: " + config.session_token);
  }
  if (!request.body.empty()) {
    headers.emplace_back("content-type: application/octet-stream");
    headers.push_back("content-md5: " + md5_base64(request.body));  // Object Lock requires it
  }
  return headers;
}

struct Transfer {
  const std::function<Status()>& keep_going;
  Status cancelled = {};
  std::string body = {};

  static std::size_t on_data(char* data, std::size_t /*unit*/, std::size_t size, void* self) {
    std::string& received = static_cast<Transfer*>(self)->body;
    if (received.size() + size > response_bytes_max) return 0;
    received.append(data, size);
    return size;
  }
  static int on_progress(void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    auto& transfer = *static_cast<Transfer*>(self);
    if (transfer.cancelled) transfer.cancelled = transfer.keep_going();
    return transfer.cancelled ? 0 : 1;
  }
};

Error transfer_error(CURLcode code, const std::string& detail, const std::string& endpoint) {
  switch (code) {
    case CURLE_COULDNT_RESOLVE_HOST:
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

Result<HttpClient> HttpClient::open(const BackupConfig& config, const std::string& bucket) {
  const Result<CurlLibrary>& curl = curl_library();
  if (!curl) return curl.error();
  HttpClient client(*curl, config, bucket);
  if (!client.handle_) return make_error(ErrorCode::io, "libcurl failed to initialize");
  return client;
}

HttpClient::HttpClient(const CurlLibrary& curl, BackupConfig config, const std::string& bucket)
    : curl_(&curl), handle_(curl.easy_init(), curl.easy_cleanup), config_(std::move(config)) {
  if (config_.endpoint.ends_with('/')) config_.endpoint.pop_back();
  bucket_url_ = config_.endpoint;
  if (config_.virtual_hosted) {
    bucket_url_.insert(bucket_url_.find("//") + 2, bucket + '.');
  } else {
    bucket_url_ += '/' + bucket;
  }
}

std::string HttpClient::url_of(const HttpRequest& request) const {
  std::string url = bucket_url_;
  if (config_.virtual_hosted || !request.key.empty()) url += '/' + uri_encoded(request.key, true);
  char separator = '?';
  for (const auto& [name, value] : request.query) {
    url += std::exchange(separator, '&') + name + '=' + uri_encoded(value, false);
  }
  return url;
}

Status HttpClient::set_connection_options() {
  void* const handle = handle_.get();
  curl_->set(handle, CURLOPT_PROXY, "");  // overrides the environment
  curl_->set(handle, CURLOPT_FOLLOWLOCATION, 0L);
  curl_->set(handle, CURLOPT_NOSIGNAL, 1L);
  curl_->set(handle, CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  curl_->set(handle, CURLOPT_CONNECTTIMEOUT, connect_seconds_max);
  curl_->set(handle, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_->set(handle, CURLOPT_LOW_SPEED_TIME, stalled_seconds_max);
  if (!config_.ca_file.empty()) {
    curl_->set(handle, CURLOPT_CAINFO, config_.ca_file.c_str());
    curl_->set(handle, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  }
  // Without this option, libcurl would send the credentials as Basic authentication.
  const std::string scope = "aws:amz:" + config_.region + ":s3";
  if (curl_->set(handle, CURLOPT_AWS_SIGV4, scope.c_str()) != CURLE_OK) {
    return make_error(ErrorCode::unsupported_version, "this libcurl was built without SigV4");
  }
  curl_->set(handle, CURLOPT_USERNAME, config_.access_key_id.c_str());
  curl_->set(handle, CURLOPT_PASSWORD, config_.secret_access_key.c_str());
  return {};
}

Result<HttpResponse> HttpClient::send(const HttpRequest& request,
                                      const std::function<Status()>& keep_going) {
  void* const handle = handle_.get();
  if (auto set = set_connection_options(); !set) return std::move(set).error();
  curl_slist* headers = nullptr;
  for (const std::string& header : headers_of(request, config_)) {
    headers = curl_->list_append(headers, header.c_str());
  }
  Transfer transfer{keep_going};
  std::array<char, CURL_ERROR_SIZE> detail{};
  curl_->set(handle, CURLOPT_URL, url_of(request).c_str());
  curl_->set(handle, CURLOPT_CUSTOMREQUEST, std::string(request.method).c_str());
  curl_->set(handle, CURLOPT_HTTPHEADER, headers);
  if (!request.body.empty()) {
    curl_->set(handle, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
    // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the size is set above
    curl_->set(handle, CURLOPT_POSTFIELDS, request.body.data());
  }
  curl_->set(handle, CURLOPT_ERRORBUFFER, detail.data());
  curl_->set(handle, CURLOPT_WRITEFUNCTION, &Transfer::on_data);
  curl_->set(handle, CURLOPT_WRITEDATA, &transfer);
  curl_->set(handle, CURLOPT_XFERINFOFUNCTION, &Transfer::on_progress);
  curl_->set(handle, CURLOPT_XFERINFODATA, &transfer);
  curl_->set(handle, CURLOPT_NOPROGRESS, 0L);

  const CURLcode code = curl_->perform(handle);
  long status = 0;
  curl_off_t retry_after = 0;
  curl_->get(handle, CURLINFO_RESPONSE_CODE, &status);
  curl_->get(handle, CURLINFO_RETRY_AFTER, &retry_after);
  curl_->easy_reset(handle);  // keeps the connection
  curl_->list_free(headers);

  if (!transfer.cancelled) return transfer.cancelled.error();
  if (code != CURLE_OK) {
    return transfer_error(code, detail[0] != '\0' ? detail.data() : curl_->describe(code),
                          config_.endpoint);
  }
  return HttpResponse{status, std::move(transfer.body), std::chrono::seconds(retry_after)};
}

}  // namespace rejoin::node::s3
