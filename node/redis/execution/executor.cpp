#include "redis/execution/executor.h"

#include <algorithm>

#include "redis/execution/batch.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t batch_jobs_max = 2048;

void release(Client& client) {
  if (--client.holds == 0) client.wake();
}

}  // namespace

Deadline deadline_after(std::chrono::milliseconds timeout) {
  const bool is_endless = timeout.count() == 0 || timeout > std::chrono::years(100);
  return is_endless ? no_deadline : steady_now() + timeout;
}

void Executor::run_now(const ClientPtr& client) { run_group({&client, 1}); }

void Executor::submit(const ClientPtr& client) {
  ++client->holds;
  queue_.push_back(client);
  schedule_turn();
}

void Executor::schedule_turn() {
  if (!std::exchange(is_turn_scheduled_, true)) instance_.mailbox.post([this] { end_turn(); });
}

void Executor::end_turn() {
  for (Database& database : instance_.databases) resume_exclusive(database);
  for (auto begin = queue_.begin(); begin != queue_.end();) {
    const Database* database = (*begin)->job().database;
    const Caller* caller = (*begin)->caller.get();
    const auto end = std::partition(begin, queue_.end(), [&](const ClientPtr& client) {
      return client->job().database == database && client->caller.get() == caller;
    });
    run_group({begin, end});
    begin = end;
  }
  for (Database& database : instance_.databases) {
    serve_waiters(database);
    renew_request(database);
    flush(database);
  }
  instance_.channels.flush();
  for (const ClientPtr& client : queue_) release(*client);
  queue_.clear();
  is_turn_scheduled_ = false;
}

void Executor::run_group(std::span<const ClientPtr> clients) {
  std::size_t singles = 0;  // jobs of a batch that was undone
  while (!clients.empty()) {
    if (!clients.front()->can_run()) {
      clients = clients.subspan(1);
      continue;
    }
    Database& database = *clients.front()->job().database;
    const std::size_t undone =
        Batch(instance_, database).run(clients, singles > 0 ? 1 : batch_jobs_max);
    singles = singles > 0 ? singles - 1 : undone;
    if (!instance_.busy_script.is_running()) serve_waiters(database);
  }
}

// ---- Ownership ----

void Executor::hold_until_owned(Database& database, Client& client) {
  ++client.holds;
  database.owner_queue.clients.push_back(client.shared_from_this());
  schedule_turn();
}

void Executor::resume_exclusive(Database& database) {
  OwnerQueue& waiting = database.owner_queue;
  if (!waiting.answer) return;
  for (ClientPtr& client : std::exchange(waiting.clients, {})) {
    client->awaits_owner = false;
    queue_.push_back(std::move(client));
  }
  for (std::string& key : std::exchange(waiting.keys, {}))
    database.ready_keys.push_back(std::move(key));
}

// It precedes the flush, so that a hand-over shares the fsync of this turn's writes.
void Executor::renew_request(Database& database) {
  OwnerQueue& waiting = database.owner_queue;
  if (std::exchange(waiting.answer, {})) waiting.request.reset();
  if (waiting.local_increments > 0)
    database.space->count_nonexclusive(std::exchange(waiting.local_increments, 0));
  if (waiting.request || (waiting.clients.empty() && waiting.keys.empty())) return;
  waiting.request = database.space->request_ownership([this, &waiting](const Status& answer) {
    instance_.mailbox.post([this, &waiting, answer] {
      waiting.answer = answer;
      schedule_turn();
    });
  });
}

// ---- Durability ----

void Executor::hold_until_durable(Database& database, Client& client, const Clock& writes) {
  database.unflushed.join(writes);
  if (!database.writers.empty() && database.writers.back().get() == &client) return;
  ++client.holds;
  database.writers.push_back(client.shared_from_this());
  schedule_turn();
}

void Executor::flush(Database& database) {
  if (database.writers.empty()) return;
  database.space->flush();
  const WaitCondition durable{WaitCondition::Kind::durable, std::exchange(database.unflushed, {})};
  const auto sync = syncs_.insert(syncs_.end(), {std::exchange(database.writers, {})});
  const auto finish = [this, sync](bool holds) {
    for (const ClientPtr& client : sync->clients) {
      if (!holds) client->drop();  // the node is stopping, and the outcome is unknown
      release(*client);
    }
    syncs_.erase(sync);
  };
  if (!database.is_durable) return finish(true);
  sync->wait = database.space->async_wait(durable, [this, finish](bool holds) {
    instance_.mailbox.post([finish, holds] { finish(holds); });
  });
}

// ---- Blocked clients ----

void Executor::block(Database& database, Client& client, Blocking blocking) {
  if (client.blocked) return;  // it keeps its place and its deadline
  for (const std::string& key : blocking.keys) {
    KeyWaiters& waiters = database.waiters[key];
    if (!waiters.clients.empty() && waiters.clients.back().get() == &client) continue;
    waiters.clients.push_back(client.shared_from_this());
    if (waiters.watch) continue;
    const auto make_ready = [this, &database, key] {
      database.ready_keys.push_back(key);
      schedule_turn();
    };
    waiters.watch = database.space->watch(
        path_of_key(Name(key).name()),
        [this, make_ready](const ChangeNotice&) { instance_.mailbox.post(make_ready); });
    make_ready();  // another node's write may have arrived before the watch began
  }
  const Deadline deadline = deadline_after(blocking.timeout);
  client.blocked = {std::move(blocking), deadline};
}

void Executor::unblock(Database& database, Client& client) {
  const std::optional<BlockedCommand> blocked = std::exchange(client.blocked, {});
  if (!blocked) return;
  for (const std::string& key : blocked->on.keys) {
    const auto found = database.waiters.find(key);
    if (found == database.waiters.end()) continue;
    std::erase(found->second.clients, client.shared_from_this());
    if (found->second.clients.empty()) database.waiters.erase(found);
  }
}

void Executor::serve_waiters(Database& database) {
  while (!database.ready_keys.empty()) {
    const std::string key = std::move(database.ready_keys.front());
    database.ready_keys.pop_front();
    const auto found = database.waiters.find(key);
    if (found == database.waiters.end()) continue;
    for (const ClientPtr& client : std::vector(found->second.clients)) {
      if (!retry(database, client, key)) break;
    }
  }
}

// Returns false if the key does not exist, so that no further client can be served.
bool Executor::retry(Database& database, const ClientPtr& client, const std::string& key) {
  std::optional<BlockedCommand>& blocked = client->blocked;
  if (!blocked || blocked->is_interrupted || client->is_dropped ||
      client->connection->has_input_ended()) {
    return true;
  }
  if (!instance_.may_still(*client, database, client->job().access)) {
    client->drop();
    return true;
  }
  blocked->ready_key = key;
  const std::size_t job = client->next_job;
  Batch batch(instance_, database);
  batch.run({&client, 1}, 1);
  if (client->next_job != job) {
    unblock(database, *client);
    client->wake();
  }
  return !batch.found_no_key();
}

}  // namespace rejoin::node::redis
