// The state of one connection, and the commands that it has sent and that are not answered yet.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "redis/commands/call.h"
#include "redis/commands/table.h"
#include "rejoin/crdt/hash.h"
#include "server/io/connection.h"

namespace rejoin::node {
class Caller;
}

namespace rejoin::node::redis {

struct Database;

// The commands between MULTI and EXEC.
struct Multi {
  struct Request {
    const Command* command;
    std::vector<std::string> words;
  };
  std::vector<Request> requests = {};
  Access access = Access::read;  // the greatest that they need; WATCH reads
  std::size_t bytes = 0;
  bool has_error = false;
};

// What a command counts towards the size limit of a MULTI or a script.
inline std::size_t transaction_bytes(std::span<const std::string_view> words) {
  constexpr std::size_t word_overhead_bytes = 32;
  std::size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size() + word_overhead_bytes;
  return bytes;
}

// Produces one reply: it runs a command or a Multi, or else it consists of `reply`.
struct Job {
  Database* database = nullptr;
  Access access = Access::none;
  const Command* command = nullptr;
  std::size_t first_word = 0;  // in Client::words
  std::size_t word_count = 0;
  std::unique_ptr<Multi> multi = {};
  std::string reply = {};
  bool is_alone = false;    // it starts when all earlier replies are sent, and ends its batch
  bool is_partial = false;  // it replies only if it fails, and then ends the list of jobs
};

struct BlockedCommand {
  Blocking on;
  Deadline deadline = no_deadline;
  std::optional<std::string> ready_key = {};
  bool is_interrupted = false;  // by CLIENT UNBLOCK
  bool ends_with_error = false;
};

struct WatchedKey {
  StateHash hash;
  std::optional<std::int64_t> expiry_ms;

  friend bool operator==(const WatchedKey&, const WatchedKey&) = default;
};

// What WAIT or WAITAOF asks the session to wait for.
struct ReceiptWait {
  std::size_t peers = 0;
  std::chrono::milliseconds timeout{0};  // 0: none
  bool reports_local = false;
};

// Only the event loop's thread uses it. It outlives its connection while it is queued.
struct Client : std::enable_shared_from_this<Client> {
  static constexpr std::size_t reply_round_bytes = 1U << 20;  // then they are sent first

  Connection* connection = nullptr;  // null once it has ended
  std::uint64_t id = 0;
  Deadline connected_at = steady_now();
  std::string address;
  std::map<std::string, std::string> labels;  // name, lib-name and lib-ver
  bool is_resp3 = false;
  Database* database = nullptr;
  bool is_loading = false;  // a peer was filling its database when this round of requests began

  // ---- Access ----
  bool is_authenticated = false;
  std::string token;
  std::shared_ptr<const Caller> caller;  // null without a token
  std::uint64_t rules_version = 0;

  // ---- The pipeline ----
  std::string input;  // `words` point into it
  std::vector<std::string_view> words;
  std::vector<Job> jobs;
  std::size_t next_job = 0;
  Access access = Access::none;  // the greatest of the jobs
  std::string replies;
  int holds = 0;  // replies are held back while it is queued, or its writes are not durable
  bool replies_are_off = false;
  int replies_to_skip = 0;
  std::optional<BlockedCommand> blocked;
  Deadline retries_pop_at = no_deadline;
  bool awaits_owner = false;  // it is held in an OwnerQueue
  std::optional<Progress> progress;
  bool is_paused = false;                   // between two steps of a long command, or after scripts
  std::chrono::nanoseconds script_time{0};  // since scripts last made it pause
  bool has_run_slow_script = false;
  std::optional<ReceiptWait> receipt_wait;
  std::map<const Database*, std::shared_ptr<const Clock>> last_writes;
  bool quits = false;       // after its replies
  bool is_dropped = false;  // at once

  std::unique_ptr<Multi> multi;
  std::map<std::pair<Database*, std::string>, WatchedKey> watched;
  bool is_watch_broken = false;
  bool unwatches = false;  // when its jobs are done
  std::set<std::string, std::less<>> channels;
  std::set<std::string, std::less<>> patterns;
  std::size_t registered_bytes = 0;  // of watched keys, channels and patterns

  Job& job() { return jobs[next_job]; }
  bool has_jobs() const { return next_job < jobs.size(); }
  bool can_run() const {
    return has_jobs() && !blocked && !is_paused && !awaits_owner &&
           replies.size() < reply_round_bytes &&
           !(jobs[next_job].is_alone && (holds > 0 || !replies.empty()));
  }
  // Ends a command whose reply starts at `begin`, as CLIENT REPLY specifies.
  void end_reply(std::size_t begin) {
    if (replies_are_off || replies_to_skip > 0) replies.resize(begin);
    if (replies_to_skip > 0) --replies_to_skip;
  }
  std::size_t subscription_count() const { return channels.size() + patterns.size(); }
  void wake() const {
    if (connection != nullptr) connection->wake();
  }
  void drop() {
    is_dropped = true;
    wake();
  }
};
using ClientPtr = std::shared_ptr<Client>;

}  // namespace rejoin::node::redis
