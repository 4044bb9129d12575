#include "redis/sessions/session.h"

#include <algorithm>

#include "redis/sessions/admission.h"
#include "redis/sessions/receipts.h"

namespace rejoin::node::redis {
namespace {

constexpr RequestLimits limits_before_auth{
    .words_max = 10, .word_bytes_max = 16U << 10, .bytes_max = 16U << 10};
constexpr std::size_t round_jobs_max = 1024;
constexpr std::size_t kept_buffer_bytes = 128U << 10;
constexpr std::size_t prefetched_keys_max = 256;
constexpr std::chrono::milliseconds eviction_check_interval{20};
constexpr std::chrono::seconds farewell_timeout{1};

template <class Buffer>
void shrink_if_empty(Buffer& buffer) {
  const std::size_t bytes = buffer.capacity() * sizeof(typename Buffer::value_type);
  if (buffer.empty() && bytes > kept_buffer_bytes) buffer.shrink_to_fit();
}

template <class Word>
void add_key_paths(const Command& command, std::span<const Word> words, std::vector<Path>& paths) {
  auto [first, last, step] = command.keys;
  const std::ptrdiff_t size = std::ssize(words);
  if ((command.flags & counts_keys) != 0) {
    first = 3;
    last = 2 +
           static_cast<int>(std::clamp<std::int64_t>(parse_integer(words[2]).value_or(0), 0, size));
  }
  const std::ptrdiff_t end = last < 0 ? size + last + 1 : std::min<std::ptrdiff_t>(last + 1, size);
  for (std::ptrdiff_t i = first; first > 0 && i < end; i += step) {
    if (paths.size() >= prefetched_keys_max) return;
    const Name key(words[static_cast<std::size_t>(i)]);
    paths.push_back(path_of_key(key.name()));
  }
}

class Session {
 public:
  Session(Instance& instance, Connection& connection)
      : instance_(instance), connection_(connection), client_(*handle_) {
    client_.connection = &connection;
    client_.id = ++instance.connections_received;
    client_.address = connection.peer_address();
    instance.reset(client_);
    instance.clients[client_.id] = &client_;
  }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // NOLINTNEXTLINE(bugprone-exception-escape): it only removes the client from containers
  ~Session() {
    if (client_.blocked) Executor::unblock(*client_.job().database, client_);
    Instance::unwatch(client_);
    instance_.channels.unsubscribe_all(client_);
    instance_.clients.erase(client_.id);
    client_.connection = nullptr;
    client_.is_paused = true;  // for good, since it may still be queued
  }

  Task<> serve() {
    while (!is_over()) {
      if (!client_.has_jobs() && has_input() && !busy_.is_running()) {
        const FillState state = instance_.fill_state(client_.database->name, FillClient::remote);
        if (state == FillState::waiting && !instance_.is_draining) {
          co_await connection_.next_event(steady_now() + fill_check_interval);
          continue;
        }
        client_.is_loading = state != FillState::serving;
      }
      client_.quits |= instance_.is_draining;
      admit_requests();
      if (client_.has_jobs()) {
        connection_.set_working(true);
        co_await run_jobs();
        if (!client_.has_jobs()) end_round();
        continue;
      }
      if (client_.quits || connection_.has_input_ended()) break;
      // A subscriber is not closed to make room for other clients.
      connection_.set_working(client_.subscription_count() > 0);
      co_await connection_.next_event(request_deadline_);
    }
    if (is_over()) co_return {};
    const bool is_sent = co_await connection_.flush(instance_.options.redis.client_timeout);
    connection_.set_working(false);
    if (is_sent && client_.quits) co_await connection_.finish(steady_now() + farewell_timeout);
    co_return {};
  }

 private:
  bool is_over() const { return client_.is_dropped || connection_.is_closed(); }

  // ---- Requests ----

  bool has_input() const { return parsed_ < client_.input.size() || !connection_.input().empty(); }

  // Further input is taken only when the requests before it are done, which bounds the buffer.
  void admit_requests() {
    if (client_.quits) return;
    instance_.is_still_authenticated(client_);
    try {
      if (needs_input_ || parsed_ == client_.input.size()) take_input();
      parse_requests();
      if (!client_.has_jobs() && !connection_.input().empty()) {
        take_input();
        parse_requests();
      }
      check_request_progress();
    } catch (const CommandError& failure) {
      client_.replies_are_off = false;
      add_error_reply(client_, failure.what());
      client_.quits = true;
    }
  }

  void take_input() {
    std::string& input = client_.input;
    input.erase(0, std::exchange(parsed_, 0));
    shrink_if_empty(input);
    if (input.empty()) {
      input.swap(connection_.input());
    } else {
      input += connection_.input();
      connection_.input().clear();
    }
  }

  void parse_requests() {
    const RequestLimits& limits =
        client_.is_authenticated ? instance_.limits.request : limits_before_auth;
    for (bool goes_on = true; goes_on && client_.jobs.size() < round_jobs_max;) {
      const std::size_t first_word = client_.words.size();
      const std::size_t size =
          parser_.parse(std::span(client_.input).subspan(parsed_), limits, client_.words);
      needs_input_ = size == 0;
      if (needs_input_) return;
      parsed_ += size;
      request_deadline_ = no_deadline;
      if (client_.words.size() > first_word) goes_on = admit(instance_, client_, first_word);
    }
  }

  // A client has one timeout for each piece of a request.
  void check_request_progress() {
    const std::size_t received = client_.input.size() - parsed_;
    if (received == 0 || client_.has_jobs()) return;
    if (request_deadline_ == no_deadline || received >= piece_ends_) {
      request_deadline_ = steady_now() + instance_.options.redis.client_timeout;
      piece_ends_ = received + Connection::piece_bytes;
    }
    if (steady_now() < request_deadline_) return;
    fail("ERR Protocol error: timed out waiting for the rest of the request");
  }

  // ---- Jobs ----

  Task<> run_jobs() {
    // What a busy script has admitted runs beside it. The reply to SCRIPT KILL follows its end.
    const bool runs_beside_script = busy_.is_running() && !busy_.is_killed();
    if (is_larger_than_memory(*client_.job().database)) co_await prefetch();
    while (client_.has_jobs() && !is_over()) {
      if (client_.is_paused) {
        connection_.wake();
        co_await connection_.next_event(no_deadline);
        if (std::exchange(client_.has_run_slow_script, false)) co_await rest();
      }
      if (busy_.is_running() && !runs_beside_script) co_await busy_.wait_for_end(connection_);
      if (!std::exchange(client_.is_paused, false) && client_.access == Access::write &&
          !client_.job().is_alone) {
        instance_.executor.submit(handle_);
      } else {
        instance_.executor.run_now(handle_);
      }
      if (client_.holds > 0 || client_.blocked) co_await wait_for_jobs();
      if (client_.receipt_wait) co_await wait_for_receipts(instance_, client_);
      if (is_over()) break;
      send_replies();
      const std::size_t backlog_max =
          client_.is_authenticated ? instance_.limits.backlog_bytes_max : Connection::piece_bytes;
      // Some clients send a whole pipeline before they read, so replies pile up to a limit.
      if (connection_.output().size() <= backlog_max) continue;
      const bool is_sent = co_await connection_.flush(instance_.options.redis.client_timeout);
      client_.is_dropped |= !is_sent;
    }
    co_return {};
  }

  // Another client's command can take several turns of the loop, and a sync. This lets it finish
  // between two slow scripts.
  Task<> rest() {
    while (steady_now() < instance_.slow_scripts_resume_at && !is_over()) {
      co_await connection_.next_event(instance_.slow_scripts_resume_at);
    }
    co_return {};
  }

  // Until the writes are durable, and no command is blocked.
  Task<> wait_for_jobs() {
    Deadline durable_by = no_deadline;
    while ((client_.holds > 0 || client_.blocked) && !is_over()) {
      if (client_.holds > 0) {
        durable_by = std::min(durable_by, steady_now() + instance_.options.acknowledge_within);
        const bool was_busy = co_await busy_.next_event(connection_, durable_by);
        if (was_busy) durable_by = no_deadline;  // the time of a script does not count
        // An error reply would claim that the write has failed, but its outcome is unknown.
        client_.is_dropped |= client_.holds > 0 && steady_now() >= durable_by;
        continue;
      }
      durable_by = no_deadline;
      send_replies();
      if (!client_.blocked) break;
      const BlockedCommand& blocked = *client_.blocked;
      if (connection_.has_input_ended() || instance_.is_draining) {
        client_.is_dropped = true;
        co_await connection_.flush(farewell_timeout);
        co_await busy_.wait_for_end(connection_);
      } else if (blocked.is_interrupted || steady_now() >= blocked.deadline) {
        end_blocking(blocked.ends_with_error);
      } else if (steady_now() >= client_.retries_pop_at) {
        client_.retries_pop_at = no_deadline;
        std::ranges::copy(blocked.on.keys, std::back_inserter(client_.job().database->ready_keys));
        instance_.executor.schedule_turn();
      } else {
        co_await busy_.next_event(connection_, std::min(blocked.deadline, client_.retries_pop_at));
      }
    }
    co_return {};
  }

  void end_blocking(bool with_error) {
    Executor::unblock(*client_.job().database, client_);
    Reply reply(client_.replies, client_.is_resp3);
    with_error ? reply.error("UNBLOCKED client unblocked via CLIENT UNBLOCK") : reply.null_array();
    client_.end_reply(0);
    ++client_.next_job;
  }

  // The connection sends its output whenever this coroutine waits.
  void send_replies() {
    if (connection_.output().empty()) return connection_.output().swap(client_.replies);
    connection_.output() += client_.replies;
    client_.replies.clear();
  }

  void end_round() {
    if (std::exchange(client_.unwatches, false)) Instance::unwatch(client_);
    client_.jobs.clear();
    client_.words.clear();
    client_.next_job = 0;
    client_.access = Access::none;
    shrink_if_empty(client_.words);
    shrink_if_empty(client_.replies);
  }

  // ---- State larger than memory ----

  bool is_larger_than_memory(Database& database) const {
    if (client_.access == Access::none) return false;
    if (const Deadline now = steady_now();
        now >= database.eviction_checked_at + eviction_check_interval) {
      database.eviction_checked_at = now;
      database.has_evicted = database.space && database.space->has_evicted();
    }
    return database.has_evicted;
  }

  // Reads the keys from disk without the space's lock. A failure shows when the command runs.
  Task<> prefetch() {
    std::vector<Path> paths;
    for (const Job& job : client_.jobs) {
      if (job.command != nullptr) {
        const std::span<const std::string_view> words = client_.words;
        add_key_paths(*job.command, words.subspan(job.first_word, job.word_count), paths);
      }
      if (!job.multi) continue;
      for (const auto& [command, words] : job.multi->requests) {
        add_key_paths<std::string>(*command, words, paths);
      }
    }
    const Space& space = *client_.job().database->space;
    if (paths.empty() || space.try_load(paths)) co_return {};
    (void)co_await connection_.on_pool([&] { return space.load(paths); });
    co_return {};
  }

  Instance& instance_;
  BusyScript& busy_ = instance_.busy_script;
  Connection& connection_;
  const ClientPtr handle_ = std::make_shared<Client>();
  Client& client_;
  RequestParser parser_;
  std::size_t parsed_ = 0;  // of the client's input
  bool needs_input_ = true;
  Deadline request_deadline_ = no_deadline;
  std::size_t piece_ends_ = 0;
};

}  // namespace

Task<> serve_client(Instance& instance, Connection& connection) {
  Session session(instance, connection);
  co_return co_await session.serve();
}

}  // namespace rejoin::node::redis
