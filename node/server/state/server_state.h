// The state that all requests to one node share.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "base/fill_state.h"
#include "rejoin/api/options.h"
#include "rejoin/node/node_handle.h"
#include "server/access/credentials.h"
#include "server/access/tokens.h"
#include "server/attachments/uploads.h"
#include "server/io/connection.h"
#include "server/state/slow_jobs.h"

namespace rejoin::node {

class Search;

// Thread-safe once the node has started. Server adds the listeners and the event loops, which
// requests cannot reach.
class ServerState {
 public:
  // What the server needs of the engine, beyond the public API.
  struct Engine {
    std::function<void(LogEntry)> log;
    FillCheck fill_state;
    std::function<Result<std::vector<std::string>>(const std::string&, std::chrono::microseconds)>
        run_stability_round;
    std::function<void(ListenerHealth)> report_health;
  };

  // Takes over these access rules and the present content of the certificate's files; or neither.
  Status reload(const NodeOptions& options);
  void set_search(std::shared_ptr<Search> search) { search_ = std::move(search); }  // before open()
  void set_redis_address(std::string address) { redis_address_ = std::move(address); }  // likewise
  void set_access(const std::vector<AccessRule>& rules);
  // Ends a console session and its streams. Returns false for the token of an access rule.
  bool log_out(std::string_view token);

  NodeHandle& node() { return node_; }
  const NodeOptions& options() const { return options_; }            // as they were at the start
  const std::shared_ptr<Search>& search() const { return search_; }  // may be null
  AccessTokens& tokens() { return tokens_; }
  const Credentials& credentials() const { return credentials_; }
  const FillCheck& fill_check() const { return engine_.fill_state; }
  // See Core::run_stability_round(). It may block.
  auto run_stability_round(const std::string& space, std::chrono::microseconds since) const {
    return engine_.run_stability_round(space, since);
  }
  SlowJobs& slow_jobs() { return slow_jobs_; }
  Uploads& uploads() { return uploads_; }
  // These are empty without that server.
  const std::string& http_url() const { return http_url_; }
  const std::string& metrics_address() const { return metrics_address_; }
  const std::string& redis_address() const { return redis_address_; }
  // Identifies the process and not its store, because a disk can be replaced or rolled back between
  // two starts, and a write that is resent after that would not be recognised.
  const std::string& process_id() const { return process_id_; }
  bool is_simulated() const { return is_simulated_; }
  std::string metrics() const;
  bool encrypts_backups() const { return encrypts_backups_; }
  // Whether a write without "wait" is answered only after its fsync.
  bool is_durable_by_default() const { return options_.sync_every.count() == 0; }
  // The limit on a request, which is lower on a node with little memory.
  std::size_t request_bytes_max() const;

  // Group commit: all writes in one turn of an event loop share a batch. Only on that loop.
  static void flush_after_turn(Connection& connection, const Space& space);

  // ---- A graceful stop (Node::drain) ----
  void begin_stop() { is_stopping_ = true; }  // HTTP connections are no longer kept alive
  bool is_stopping() const { return is_stopping_; }
  bool is_draining() const { return is_draining_; }
  void note_http_request() { last_http_request_ = steady_now(); }
  Deadline last_http_request() const { return last_http_request_; }

  void on_stop_request(std::function<void()> handler);
  bool request_stop();  // false if there is no handler

 protected:
  // `wake_connections` is called when the access rules have changed, so that streams check theirs.
  ServerState(NodeHandle node, NodeOptions options, Engine engine,
              std::function<void()> wake_connections)
      : node_(std::move(node)),
        options_(std::move(options)),
        engine_(std::move(engine)),
        wake_connections_(std::move(wake_connections)) {}

  // These are called before the first request.
  void set_http_url(std::string url) { http_url_ = std::move(url); }
  void set_metrics_address(std::string address) { metrics_address_ = std::move(address); }
  void set_process_id(std::string id) { process_id_ = std::move(id); }
  void set_simulated() { is_simulated_ = true; }

  void log(LogEntry entry) const { engine_.log(std::move(entry)); }
  Deadline refresh_credentials();                              // returns when to call it again
  bool begin_drain() { return !is_draining_.exchange(true); }  // false if it has begun already

 private:
  NodeHandle node_;
  const NodeOptions options_;
  const Engine engine_;
  const std::function<void()> wake_connections_;
  std::shared_ptr<Search> search_;
  AccessTokens tokens_{engine_.log};
  Credentials credentials_{options_, tokens_, engine_.log};
  SlowJobs slow_jobs_;
  Uploads uploads_;
  std::string http_url_;
  std::string metrics_address_;
  std::string redis_address_;
  std::string process_id_;
  bool is_simulated_ = false;
  std::atomic<bool> encrypts_backups_ = false;
  std::atomic<bool> is_stopping_ = false;
  std::atomic<bool> is_draining_ = false;
  std::atomic<Deadline> last_http_request_ = Deadline::min();

  std::mutex stop_mutex_;
  std::function<void()> stop_handler_;
};

}  // namespace rejoin::node
