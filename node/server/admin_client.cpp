#include "rejoin/node/admin_client.h"

#include <sys/socket.h>
#include <unistd.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "platform/unix_socket.h"
#include "rejoin/crdt/json.h"
#include "server/io/socket_lines.h"
#include "server/requests/request_limits.h"
#include "server/requests/request_texts.h"

namespace rejoin::node {
namespace {

ErrorCode code_named(std::string_view name) {
  for (int number = 0; number <= static_cast<int>(ErrorCode::expired); ++number) {
    const auto code = static_cast<ErrorCode>(number);
    if (to_string(code) == name) return code;
  }
  return name == "conflict" ? ErrorCode::busy : ErrorCode::io;
}

std::string text_of(const nlohmann::json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

}  // namespace

Result<AdminClient> AdminClient::connect(const std::string& socket_path) {
  auto socket = connect_unix(socket_path);
  if (!socket) return socket.error();
  return AdminClient(socket->release());
}

AdminClient::AdminClient(AdminClient&& other) noexcept
    : descriptor_(std::exchange(other.descriptor_, -1)), received_(std::move(other.received_)) {}

AdminClient& AdminClient::operator=(AdminClient&& other) noexcept {
  std::swap(descriptor_, other.descriptor_);
  std::swap(received_, other.received_);
  return *this;
}

AdminClient::~AdminClient() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

Result<nlohmann::json> AdminClient::call(const nlohmann::json& request,
                                         std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  // Names that are no UTF-8 would become one.
  if (auto valid = check_texts(request); !valid) return valid.error();
  const std::string line = json_text(request) + "\n";
  if (line.size() - 1 > request_bytes_max) return request_too_large();
  // If the node has closed the connection, it may have sent its reason first.
  if (!write_all(descriptor_, line)) ::shutdown(descriptor_, SHUT_WR);
  auto answer_line = read_line(deadline);
  if (!answer_line) return answer_line.error();
  auto parsed = parse_json(*answer_line);
  const nlohmann::json answer = parsed ? *std::move(parsed) : nlohmann::json();
  const auto ok = answer.is_object() ? answer.find("ok") : answer.end();
  if (!answer.is_object() || ok == answer.end() || !ok->is_boolean()) {
    return make_error(ErrorCode::malformed, "the node's answer is not understood");
  }
  if (ok->get<bool>()) return answer;
  const nlohmann::json error = answer.value("error", nlohmann::json::object());
  return make_error(code_named(text_of(error, "code")), text_of(error, "message"),
                    text_of(error, "where"));
}

Status AdminClient::check_value(std::string_view json) { return check_value_limits(json); }

Result<nlohmann::json> AdminClient::next() {
  auto line = read_line(std::chrono::steady_clock::time_point::max());
  if (!line) return line.error();
  auto json = parse_json(*line);
  if (!json || !json->is_object()) {
    return make_error(ErrorCode::malformed, "what the node says is not understood");
  }
  return json;
}

Result<std::string> AdminClient::read_line(std::chrono::steady_clock::time_point deadline) {
  return read_socket_line(descriptor_, received_, deadline);
}

}  // namespace rejoin::node
