// Decides when commands run: group commit, and the queues of blocked clients.
#pragma once

#include <list>
#include <span>

#include "redis/execution/database.h"

namespace rejoin::node::redis {

struct Instance;

// The writes that arrive in one turn of the event loop share transactions, one flush and one wait
// for the disk. Meanwhile the loop serves other clients.
class Executor {
 public:
  explicit Executor(Instance& instance) : instance_(instance) {}

  void run_now(const ClientPtr& client);  // its jobs, as far as they can run
  void submit(const ClientPtr& client);   // the same at the end of this turn; it is held until then
  void schedule_turn();

  void hold_until_durable(Database& database, Client& client, const Clock& writes);
  void hold_until_owned(Database& database, Client& client);
  void block(Database& database, Client& client, Blocking blocking);
  static void unblock(Database& database, Client& client);

 private:
  struct Sync {
    std::vector<ClientPtr> clients;
    Subscription wait = {};
  };

  void end_turn();
  void run_group(std::span<const ClientPtr> clients);
  void serve_waiters(Database& database);
  bool retry(Database& database, const ClientPtr& client, const std::string& key);
  void resume_exclusive(Database& database);
  void renew_request(Database& database);
  void flush(Database& database);

  Instance& instance_;
  std::vector<ClientPtr> queue_;
  std::list<Sync> syncs_;
  bool is_turn_scheduled_ = false;
};

// When a timeout of a command ends. 0 means never.
Deadline deadline_after(std::chrono::milliseconds timeout);

}  // namespace rejoin::node::redis
