// Runs the commands of many clients in one transaction.
#pragma once

#include <span>

#include "redis/execution/instance.h"

namespace rejoin::node::redis {

// A batch sets no savepoints outside MULTI and scripts, since they would cost more than most
// commands. If a command fails after it has written, or the commit fails, the whole batch is
// undone, and its commands must run one by one.
class Batch {
 public:
  Batch(Instance& instance, Database& database) : instance_(instance), database_(database) {}

  // Runs at most `jobs_max` jobs, client by client. The clients have the same token, and the first
  // one has a job that may run. It stops early when the transaction is large or old, when a command
  // blocks or pauses, and when a blocked client can be served. Returns how many jobs were undone.
  std::size_t run(std::span<const ClientPtr> clients, std::size_t jobs_max);

  Instance& instance() const { return instance_; }
  Database& database() const { return database_; }
  void publish(Message message) { messages_.push_back(std::move(message)); }  // after the commit
  // Whether a blocked command was skipped because its key does not exist, or awaits the owner.
  bool found_no_key() const { return found_no_key_; }

  // ---- Scripts ----

  // See BusyScript::check(). The first call in a job starts the clock, so the scripts of a MULTI
  // share their time.
  std::chrono::nanoseconds check_script();
  // Runs a command of a script. If it throws a CommandError, it has had no effect.
  void run_for_script(Client& client, const Command& command,
                      std::span<const std::string_view> words, Reply& reply);
  void log(LogEntry entry);  // after the commit; a batch keeps only its first few

 private:
  friend class Call;

  // Where a client was before the batch.
  struct Mark {
    Client* client;
    std::size_t next_job;
    std::size_t reply_bytes;
    int replies_to_skip;
    bool has_written = false;
  };

  Status transact(const std::string& author);
  void read();
  Status run_jobs();
  bool is_full() const;
  Status run_job(Client& client);
  void run_command(Client& client, Reply& reply);
  void run_multi(Client& client, Reply& reply);
  void run_queued(Client& client, const Multi::Request& request, Reply& reply);
  void run_nested(Client& client, const Command& command, std::span<const std::string_view> words,
                  Reply& reply, bool is_in_script);
  void run_handler(const Command& command, Call& call);
  void wait_for_owner(Client& client);
  void fail_job(Client& client, const std::string& error);
  void undo();
  void conclude();
  void pause_after_scripts();

  Instance& instance_;
  Database& database_;
  std::span<const ClientPtr> clients_;
  std::size_t jobs_max_ = 0;

  Transaction* transaction_ = nullptr;
  MapRef writable_keys_;
  MapView keys_;
  std::string write_refusal_;  // why there is no transaction
  bool may_run_exclusive_ = false;
  std::int64_t now_ms_ = 0;
  Deadline started_at_;

  std::vector<Mark> marks_;
  std::size_t jobs_run_ = 0;
  std::size_t bytes_written_ = 0;  // an estimate
  std::vector<Message> messages_;
  std::vector<LogEntry> log_entries_;
  std::shared_ptr<const Clock> committed_;
  bool found_no_key_ = false;
  std::size_t local_increments_ = 0;

  // Of the running job.
  bool has_written_ = false;
  bool is_in_multi_ = false;
  std::optional<Blocking> blocking_;
  std::optional<Progress> progress_;
  std::optional<std::size_t> first_savepoint_;  // of a MULTI or script; it precedes all its writes
  std::optional<Deadline> script_start_;
  std::size_t script_bytes_ = 0;  // that scripts have written or published
  std::size_t script_writes_ = 0;
};

// Ends a script, and the MULTI around it, without any effect. `what` completes "because it".
[[noreturn]] void fail_script_limit(const std::string& what);

// The state of a key that WATCH compares.
WatchedKey watched_state(const Call& call, std::string_view key);

}  // namespace rejoin::node::redis
