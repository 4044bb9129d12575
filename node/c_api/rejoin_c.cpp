#include "rejoin/rejoin_c.h"

#include <sys/socket.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <vector>

#include "../src/local_clients.h"
#include "platform/forks.h"
#include "rejoin/api/node.h"
#include "rejoin/crdt/json.h"
#include "server/io/socket_lines.h"

namespace rejoin::node {
namespace {

using Time = std::chrono::steady_clock::time_point;

// A connection to the node's server.
struct Channel {
  Descriptor socket;
  std::string received = {};

  Result<std::string> call(std::string request) {
    // Like a newline, a tab is white space between tokens and an error inside a string.
    std::ranges::replace(request, '\n', '\t');
    request += '\n';
    // If the server has closed the connection, it may have sent its reason first.
    if (!write_all(socket.get(), request)) ::shutdown(socket.get(), SHUT_WR);
    return read_socket_line(socket.get(), received, Time::max());
  }
};

struct Owner {
  std::uint64_t fork_depth = platform::fork_depth();
  bool is_this_process() const { return fork_depth == platform::fork_depth(); }
};

struct Reply {
  int status = REJOIN_OK;
  std::string text = {};
};

Reply reply_of(const Error& error) {
  const nlohmann::json details{
      {"code", to_string(error.code)}, {"message", error.message}, {"where", error.where}};
  return {error.code == ErrorCode::closed ? REJOIN_CLOSED : REJOIN_ERROR,
          json_text({{"ok", false}, {"error", details}})};
}

Reply reply_of(std::string response) {
  const auto is_shallow = [](int depth, auto /*event*/, auto& /*value*/) { return depth <= 1; };
  const bool is_ok = nlohmann::json::parse(response, is_shallow).value("ok", false);
  return {is_ok ? REJOIN_OK : REJOIN_ERROR, std::move(response)};
}

Status require_argument(const void* argument, const char* name) {
  if (argument != nullptr) return {};
  return make_error(ErrorCode::invalid_argument, std::string(name) + " is NULL");
}

template <class Handle>
Status require_usable(const Handle* handle, const char* name) {
  REJOIN_TRY(require_argument(handle, name));
  if (handle->owner.is_this_process()) return {};
  return make_error(ErrorCode::closed,
                    "the node belongs to the parent process; open a node after fork()");
}

// Runs the body of a C function, and hands its reply to the caller.
int answer(char** text, const std::function<Result<Reply>()>& body) noexcept try {
  if (text != nullptr) *text = nullptr;
  Reply reply;
  try {
    Result<Reply> outcome = body();
    reply = outcome ? *std::move(outcome) : reply_of(outcome.error());
  } catch (const std::exception& exception) {
    reply = reply_of(make_error(ErrorCode::io, exception.what()));
  }
  if (text != nullptr && !reply.text.empty()) *text = ::strdup(reply.text.c_str());
  return reply.status;
} catch (const std::exception&) {  // there is no memory for the message
  return REJOIN_ERROR;
}

}  // namespace
}  // namespace rejoin::node

using namespace rejoin;        // NOLINT(google-build-using-namespace)
using namespace rejoin::node;  // NOLINT(google-build-using-namespace)

struct rejoin_node {
  explicit rejoin_node(Node opened) : node(std::move(opened)) {}

  // Each running command has a channel to itself.
  Result<Channel> take_channel() {
    std::unique_lock lock(mutex);
    if (idle.empty()) {
      lock.unlock();
      REJOIN_TRY_ASSIGN(Descriptor socket, LocalClients::connect(node, false));
      return Channel{std::move(socket)};
    }
    Channel channel = std::move(idle.back());
    idle.pop_back();
    return channel;
  }

  void put_back(Channel channel) {
    const std::lock_guard guard(mutex);
    idle.push_back(std::move(channel));
  }

  Owner owner;
  Node node;
  std::mutex mutex;
  std::vector<Channel> idle;
};

struct rejoin_watch {
  Channel channel;
  Owner owner = {};
};

const char* rejoin_version() { return REJOIN_VERSION; }

int rejoin_open(const char* config, rejoin_node** node, char** error) {
  return answer(error, [&]() -> Result<Reply> {
    REJOIN_TRY(require_argument(static_cast<const void*>(node), "node"));
    *node = nullptr;
    REJOIN_TRY(require_argument(config, "config"));
    REJOIN_TRY_ASSIGN(NodeOptions options, NodeOptions::from_toml(config));
    REJOIN_TRY_ASSIGN(Node opened, Node::open(std::move(options)));
    *node = new rejoin_node(std::move(opened));
    return Reply();
  });
}

int rejoin_command(rejoin_node* node, const char* request, char** response) {
  return answer(response, [&]() -> Result<Reply> {
    REJOIN_TRY(require_usable(node, "node"));
    REJOIN_TRY(require_argument(request, "request"));
    REJOIN_TRY_ASSIGN(Channel channel, node->take_channel());
    REJOIN_TRY_ASSIGN(std::string line, channel.call(request));
    Reply reply = reply_of(std::move(line));
    // After some errors, such as a request that is too large, the server ends the connection.
    if (reply.status == REJOIN_OK) node->put_back(std::move(channel));
    return reply;
  });
}

int rejoin_watch_open(rejoin_node* node, const char* request, rejoin_watch** watch,
                      char** response) {
  return answer(response, [&]() -> Result<Reply> {
    REJOIN_TRY(require_argument(static_cast<const void*>(watch), "watch"));
    *watch = nullptr;
    REJOIN_TRY(require_usable(node, "node"));
    REJOIN_TRY(require_argument(request, "request"));
    REJOIN_TRY_ASSIGN(const nlohmann::json parsed, parse_json(request));
    if (!parsed.contains("command") || parsed["command"] != "watch") {
      return make_error(ErrorCode::invalid_argument, "the request must be the command \"watch\"");
    }
    REJOIN_TRY_ASSIGN(Descriptor socket, LocalClients::connect(node->node, true));
    Channel channel{std::move(socket)};
    REJOIN_TRY_ASSIGN(std::string line, channel.call(request));
    Reply reply = reply_of(std::move(line));
    if (reply.status == REJOIN_OK) *watch = new rejoin_watch{std::move(channel)};
    return reply;
  });
}

int rejoin_watch_next(rejoin_watch* watch, int timeout_ms, char** change) {
  return answer(change, [&]() -> Result<Reply> {
    REJOIN_TRY(require_usable(watch, "watch"));
    const Time deadline =
        timeout_ms < 0 ? Time::max() : Time::clock::now() + std::chrono::milliseconds(timeout_ms);
    Channel& channel = watch->channel;
    Result<std::string> line = read_socket_line(channel.socket.get(), channel.received, deadline);
    if (line) return Reply{REJOIN_OK, *std::move(line)};
    if (line.error().code != ErrorCode::timeout) return line.error();
    return Reply{REJOIN_TIMEOUT,
                 reply_of(make_error(ErrorCode::timeout, "nothing has changed")).text};
  });
}

void rejoin_watch_close(rejoin_watch* watch) { delete watch; }

void rejoin_close(rejoin_node* node) {
  if (node == nullptr || !node->owner.is_this_process()) return;
  const std::unique_ptr<rejoin_node> owned(node);
  answer(nullptr, [&]() -> Result<Reply> {
    owned->node.drain();
    return Reply();
  });
}

void rejoin_free(char* string) { std::free(string); }
