#include "server/admin_socket.h"

#include "platform/spare_memory.h"
#include "server/requests/request_limits.h"
#include "server/requests/request_texts.h"
#include "server/state/space_wait.h"

namespace rejoin::node {

namespace {

constexpr std::chrono::seconds half_request_max{5};
constexpr std::chrono::seconds socket_send_timeout{10};
constexpr std::chrono::years local_send_timeout{10};
// Responses to pipelined requests are sent together, and then other connections get their turn.
constexpr std::chrono::milliseconds turn_max{10};

class AdminConnection {
 public:
  AdminConnection(ServerState& server, Connection& connection, AdminPeer peer)
      : held_(connection),
        session_{server, connection, held_},
        connection_(connection),
        input_(connection.input()),
        peer_(peer) {}

  Task<> serve() {
    for (bool goes_on = true; goes_on && !session_.watch;) {
      goes_on = co_await read_line();
      if (goes_on) goes_on = co_await answer_lines();
    }
    co_await connection_.flush(send_timeout());
    if (session_.watch) co_await stream_changes();
    if (session_.held_files)
      co_await connection_.run_on_pool([this] { session_.held_files.reset(); });
    co_return {};
  }

 private:
  // Waits until the input has a whole line.
  Task<bool> read_line() {
    Deadline deadline = no_deadline;
    for (std::size_t searched = 0; input_.find('\n', searched) == std::string::npos;) {
      searched = input_.size();
      if (searched > session_.server.request_bytes_max())
        co_return give_up("limit_exceeded", too_large());
      if (searched > 0) deadline = std::min(deadline, steady_now() + half_request_max);
      const bool has_more = co_await connection_.read(deadline);
      if (has_more) continue;
      co_return steady_now() >=
          deadline&& give_up("timeout", "timed out waiting for the rest of the request");
    }
    co_return true;
  }

  std::string too_large() const {
    const ServerState& server = session_.server;
    if (server.request_bytes_max() == request_bytes_max) return request_too_large().message;
    return "the request is too large for a memory_max of " +
           std::to_string((server.options().memory_max + 999'999) / 1'000'000) +
           " MB: send at most " + std::to_string(server.request_bytes_max()) + " bytes per request";
  }

  bool give_up(std::string_view code, std::string_view message) {
    connection_.output() += refusal_line(code, message);
    return false;
  }

  Task<bool> answer_lines() {
    connection_.set_working(true);
    const Deadline turn_ends = steady_now() + turn_max;
    std::size_t begin = 0;
    std::size_t end = input_.find('\n');
    do {
      co_await answer(std::string_view(input_).substr(begin, end - begin));
      begin = end + 1;
      end = input_.find('\n', begin);
    } while (end != std::string::npos && !session_.watch && steady_now() < turn_ends &&
             held_.output().size() < large_json_bytes);
    input_.erase(0, begin);
    if (!held_.empty()) co_await release_replies();
    const bool was_huge = begin + connection_.output().size() > (1U << 20);
    const bool is_sent = co_await connection_.flush(send_timeout());
    if (was_huge) {
      input_.shrink_to_fit();
      co_await connection_.run_on_pool(give_back_spare_memory);
    } else if (end != std::string::npos) {
      connection_.wake();
      co_await connection_.next_event(no_deadline);
    }
    if (!session_.watch && !session_.held_files && held_.empty()) connection_.set_working(false);
    co_return is_sent;
  }

  // While further requests are ready, they run during the fsync of the latest writes.
  Task<> release_replies() {
    co_await finish_turn(connection_);
    const bool has_request = input_.find('\n') != std::string::npos;
    if (has_request) co_return co_await held_.release_earlier();
    co_return co_await held_.release();
  }

  // `line` is valid only until the first wait.
  Task<> answer(std::string_view line) {
    session_.is_large = line.size() > large_json_bytes;
    const std::string copy(session_.is_large ? line : "");
    const std::string_view text = session_.is_large ? copy : line;
    Reply response =
        co_await connection_.on_pool_if(session_.is_large, [&] { return parse(text); });
    if (response.is_ok()) response = co_await run_request(session_, request_);
    if (peer_ == AdminPeer::local_commands && (session_.watch || session_.held_files)) {
      co_await refuse_state(response);
    }
    if (!copy.empty()) co_await connection_.run_on_pool([this] { request_ = nullptr; });
    if (auto unsynced = std::exchange(session_.unsynced, {})) {
      held_.hold(*std::move(unsynced), std::move(response),
                 [this, is_large = session_.is_large](Reply reply) {
                   return append(connection_.output(), std::move(reply), is_large);
                 });
      co_return {};
    }
    co_return co_await append(held_.output(), std::move(response), session_.is_large);
  }

  Task<> append(std::string& output, Reply reply, bool is_large) {
    const std::string line = co_await response_line(connection_, std::move(reply), is_large);
    output += line;
    co_return {};
  }

  // The next command on this connection may be another caller's.
  Task<> refuse_state(Reply& response) {
    session_.watch.reset();
    co_await connection_.run_on_pool([this] { session_.held_files.reset(); });
    response = {};
    response.fields["error"] = error_json(
        make_error(ErrorCode::invalid_argument,
                   "this command needs a connection of its own; use rejoin_watch_open()"));
    co_return {};
  }

  std::chrono::milliseconds send_timeout() const {
    if (peer_ == AdminPeer::socket) return socket_send_timeout;
    return local_send_timeout;
  }

  // Returns an error if the request cannot be read.
  Reply parse(std::string_view text) try {
    parse_request(text, request_);
    return {};
  } catch (const RequestError& refusal) {
    request_ = nullptr;
    return {.fields = {{"error", error_json(refusal.error)}}, .id = id_of_malformed(text)};
  }

  // Until the client sends anything, leaves, or does not take its lines.
  Task<> stream_changes() {
    connection_.set_streaming();
    for (bool is_sent = true; is_sent && input_.empty() && !connection_.has_input_ended();) {
      if (!session_.watch->has_changes()) {
        co_await connection_.next_event(no_deadline);
        continue;
      }
      const std::string lines = co_await session_.watch->take_lines();
      connection_.output() += lines;
      is_sent = co_await connection_.flush(send_timeout());
      if (session_.watch->has_failed()) break;
    }
    co_return {};
  }

  HeldReplies held_;
  ClientSession session_;
  Connection& connection_;
  std::string& input_;
  const AdminPeer peer_;
  nlohmann::json request_;  // the next request reuses its memory
};

}  // namespace

Task<> serve_admin(ServerState& server, Connection& connection, AdminPeer peer) {
  AdminConnection admin(server, connection, peer);
  co_return co_await admin.serve();
}

}  // namespace rejoin::node
