#include "redis/execution/batch.h"

#include <algorithm>

#include "host/paging.h"
#include "rejoin/crdt/types/large_values.h"
#include "rejoin/crdt/types/subtree.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t batch_bytes_max = 1U << 20;
constexpr std::size_t batch_writes_max = 8192;
constexpr std::chrono::milliseconds batch_time_max{5};
constexpr std::size_t jobs_between_clock_reads = 16;
constexpr std::size_t batch_log_entries_max = 16;
constexpr std::chrono::milliseconds slow_script_time{20};
constexpr int rests_per_script_time = 10;

std::int64_t wall_clock_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::floor<std::chrono::milliseconds>(now).count();
}

std::vector<std::string_view> views_of(const std::vector<std::string>& words) {
  return {words.begin(), words.end()};
}

// A script may turn out only to read.
bool is_sure_to_write(const Job& job) {
  if (job.access != Access::write) return false;
  if (!job.multi) return job.command->access == Access::write;
  return std::ranges::any_of(job.multi->requests, [](const Multi::Request& request) {
    return request.command->access == Access::write;
  });
}

}  // namespace

WatchedKey watched_state(const Call& call, std::string_view bytes) {
  const Key key = call.key(bytes);
  if (!key.exists()) return {};
  return {hash_of_child(call.read(), key.name()), call.expiry_ms(key)};
}

std::size_t Batch::run(std::span<const ClientPtr> clients, std::size_t jobs_max) {
  Client& first = *clients.front();
  clients_ = clients;
  jobs_max_ = first.job().is_alone || !database_.space ? 1 : jobs_max;
  const Access access = jobs_max_ == 1 ? first.job().access : first.access;
  Status outcome;
  if (access != Access::none && !database_.space) {
    fail_job(first, WriteError(database_.space.error()).what());
  } else if (access == Access::write) {
    outcome = transact(first.caller ? first.caller->rule().name : std::string());
  } else if (access == Access::read) {
    read();
  } else {
    clients_ = clients.first(1);
    outcome = run_jobs();
  }
  if (outcome) {
    conclude();
    pause_after_scripts();
    return 0;
  }
  undo();
  if (jobs_run_ > 1) return jobs_run_;
  fail_job(first, outcome.error().message);
  pause_after_scripts();
  return 0;
}

// An error's message is the reply for the last job.
Status Batch::transact(const std::string& author) {
  if (const std::string error = instance_.node.storage_error(); !error.empty()) {
    write_refusal_ = "MISCONF writes are refused while the store is failing: " + error;
    read();
    return {};
  }
  Status ran;
  const auto receipt = database_.space->transact_as_owner(
      {.author = author}, [&](Transaction& transaction, bool is_owner) {
        transaction_ = &transaction;
        may_run_exclusive_ = is_owner || database_.rule == Exclusivity::local;
        keys_ = writable_keys_ = transaction.root().map(keys_map);
        return ran = run_jobs();
      });
  transaction_ = nullptr;
  if (receipt) committed_ = std::make_shared<const Clock>(receipt->writes());
  if (receipt || !ran) return ran;
  const WriteError refusal(receipt.error());
  if (jobs_run_ > 0) return make_error(receipt.error().code, refusal.what());
  write_refusal_ = refusal.what();
  read();
  return {};
}

void Batch::read() {
  try {
    database_.space->read([&](const Document& document) {
      keys_ = document.root().map(keys_map);
      (void)run_jobs();  // only a write can fail a batch
    });
  } catch (const LoadError& failure) {
    if (jobs_run_ > 0) return;
    Client& first = *clients_.front();
    if (first.job().access != Access::none) {
      return fail_job(first, WriteError(failure.error()).what());
    }
    jobs_max_ = 1;  // this one needs no data, such as PING or MULTI
    (void)run_jobs();
  }
}

Status Batch::run_jobs() {
  now_ms_ = wall_clock_ms();
  started_at_ = steady_now();
  marks_.reserve(clients_.size());
  for (const ClientPtr& client : clients_) {
    if (jobs_run_ > 0 && !client->can_run()) continue;
    marks_.push_back(
        {client.get(), client->next_job, client->replies.size(), client->replies_to_skip});
    do {
      ++jobs_run_;
      if (Status ran = run_job(*client); !ran || is_full()) return ran;
    } while (client->can_run() && !client->job().is_alone);
  }
  return {};
}

bool Batch::is_full() const {
  return jobs_run_ == jobs_max_ || blocking_ || progress_ || !database_.ready_keys.empty() ||
         bytes_written_ > batch_bytes_max || marks_.back().client->script_time > batch_time_max ||
         (transaction_ != nullptr && transaction_->size() > batch_writes_max) ||
         ((jobs_run_ % jobs_between_clock_reads == 0 || script_start_) &&
          steady_now() > started_at_ + batch_time_max);
}

Status Batch::run_job(Client& client) {
  Job& job = client.job();
  const std::size_t begin = client.replies.size();
  const std::size_t messages_before = messages_.size();
  Reply reply(client.replies, client.is_resp3, instance_.limits.reply_bytes_max);
  has_written_ = is_in_multi_ = false;
  first_savepoint_.reset();
  script_start_.reset();
  script_bytes_ = script_writes_ = 0;
  marks_.back().has_written |= job.access == Access::write;
  std::string error;
  bool needs_owner = false;
  const std::size_t increments_before = local_increments_;
  try {
    if (transaction_ == nullptr && is_sure_to_write(job)) fail(write_refusal_);
    if (job.multi) {
      run_multi(client, reply);
    } else if (job.command != nullptr) {
      run_command(client, reply);
    } else {
      client.replies += job.reply;
    }
  } catch (const NotOwner&) {
    const std::optional<Status>& answer = database_.owner_queue.answer;
    needs_owner = !answer || answer->ok();
    error = "TRYAGAIN " + (needs_owner ? "" : answer->error().message);
  } catch (const CommandError& failure) {
    error = failure.what();
  } catch (const LoadError& failure) {
    error = WriteError(failure.error()).what();
  } catch (const std::bad_alloc&) {
    error = "OOM the node is out of memory";
  } catch (const std::exception& failure) {  // it must not end the event loop
    error = std::string("ERR unexpected error: ") + failure.what();
  }
  if (script_start_) client.script_time += steady_now() - *script_start_;
  if (!error.empty()) {
    if (first_savepoint_) {
      transaction_->rollback_to(*first_savepoint_);
    } else if (has_written_) {
      return make_error(ErrorCode::invalid_argument, error);
    }
    client.replies.resize(begin);
    messages_.resize(messages_before);
    local_increments_ = increments_before;
    needs_owner ? wait_for_owner(client) : fail_job(client, error);
  } else if (!blocking_ && !progress_) {
    if (job.is_partial) client.replies.resize(begin);
    const bool is_pushed = job.command != nullptr && (job.command->flags & replies_by_push) != 0;
    const bool replies_later = job.is_partial || client.receipt_wait;
    if (!replies_later) client.end_reply(is_pushed ? client.replies.size() : begin);
    ++client.next_job;
  }
  return {};
}

void Batch::run_command(Client& client, Reply& reply) {
  const Job& job = client.job();
  std::span<const std::string_view> words(&client.words[job.first_word], job.word_count);
  std::vector<std::string_view> rewritten;
  if (client.blocked) {
    const Key key(keys_, client.blocked->ready_key.value_or(""));
    found_no_key_ = !key.exists();
    if (key.type() != client.blocked->on.type) {
      blocking_.emplace();
      return;
    }
    rewritten = views_of(client.blocked->on.request);
    if (!rewritten.empty()) words = rewritten;
  }
  Call call(*this, client, words, reply);
  run_handler(*job.command, call);
  if (!has_written_) return;
  for (const std::string_view word : words) bytes_written_ += word.size();
}

void Batch::run_handler(const Command& command, Call& call) {
  if (!may_run_exclusive_ && (command.flags & is_exclusive) != 0) call.require_ownership();
  if (!may_run_exclusive_ && (command.flags & is_increment) != 0) call.prefer_ownership();
  command.run(call);
}

void Batch::run_multi(Client& client, Reply& reply) {
  const Multi& multi = *client.job().multi;
  const Call call(*this, client, {}, reply);
  for (const auto& [place, state] : client.watched) {
    if (place.first != &database_ || client.is_watch_broken) continue;
    client.is_watch_broken = watched_state(call, place.second) != state;
  }
  if (client.is_watch_broken) return reply.null_array();
  if (!client.watched.empty() && multi.access == Access::write) call.require_ownership();
  is_in_multi_ = true;
  reply.array(multi.requests.size());
  for (const Multi::Request& request : multi.requests) run_queued(client, request, reply);
  bytes_written_ += multi.bytes;
}

// As in Redis, the other commands take effect if one fails. A WriteError undoes all of them.
void Batch::run_queued(Client& client, const Multi::Request& request, Reply& reply) {
  const std::size_t begin = client.replies.size();
  try {
    run_nested(client, *request.command, views_of(request.words), reply, false);
  } catch (const WriteError& failure) {
    fail(std::string("EXECABORT Transaction discarded because of: ") + failure.what());
  } catch (const CommandError& failure) {
    client.replies.resize(begin);
    reply.error(failure.what());
  }
}

// Runs a command to its end without blocking, and undoes it if it fails.
void Batch::run_nested(Client& client, const Command& command,
                       std::span<const std::string_view> words, Reply& reply, bool is_in_script) {
  const bool writes = transaction_ != nullptr &&
                      (command.access == Access::write || (command.flags & may_write) != 0);
  const std::size_t savepoint = writes ? transaction_->savepoint() : 0;
  if (writes && !first_savepoint_) first_savepoint_ = savepoint;
  const std::size_t messages_before = messages_.size();
  try {
    do {
      if (progress_ && is_in_script) check_script();
      client.progress = std::exchange(progress_, {});
      Call call(*this, client, words, reply);
      run_handler(command, call);
    } while (progress_);
    if (std::exchange(blocking_, {})) reply.null_array();
  } catch (const CommandError&) {
    if (writes) transaction_->rollback_to(savepoint);
    messages_.resize(messages_before);
    throw;
  }
}

// ---- Scripts ----

std::chrono::nanoseconds Batch::check_script() {
  if (!script_start_) script_start_ = steady_now();
  return instance_.busy_script.check(*marks_.back().client, database_, *script_start_);
}

void Batch::run_for_script(Client& client, const Command& command,
                           std::span<const std::string_view> words, Reply& reply) {
  instance_.check_access(client, database_, command.access);
  if (command.access == Access::write && client.job().access != Access::write) {
    fail("NOPERM the token could not write when it sent this script");
  }
  if (command.access == Access::write && transaction_ == nullptr) throw WriteError(write_refusal_);
  if (command.access == Access::write && !may_run_exclusive_) throw NotOwner();
  const std::size_t messages_before = messages_.size();
  const std::size_t bytes_before = uncommitted_bytes(keys_);
  const auto writes = [&] { return transaction_ == nullptr ? 0 : transaction_->size(); };
  const std::size_t writes_before = writes();
  run_nested(client, command, words, reply, true);
  if (command.access != Access::write && messages_.size() == messages_before) return;
  // Even a command that changes nothing keeps a savepoint, and may keep a cell for its key.
  const std::size_t longest_word = std::ranges::max(words, {}, &std::string_view::size).size();
  const std::size_t bytes =
      std::max(bytes_before + longest_word, uncommitted_bytes(keys_)) - bytes_before;
  bytes_written_ += bytes;
  script_bytes_ += bytes;
  script_writes_ += std::max(writes_before + 1, writes()) - writes_before;
  if (const std::size_t limit = instance_.limits.request.bytes_max; script_bytes_ > limit) {
    fail_script_limit("wrote or published more than " + std::to_string(limit) + " bytes");
  }
  if (const std::size_t limit = instance_.limits.request.words_max; script_writes_ > limit) {
    fail_script_limit("wrote or published more than " + std::to_string(limit) + " times");
  }
}

void Batch::log(LogEntry entry) {
  if (log_entries_.size() < batch_log_entries_max) log_entries_.push_back(std::move(entry));
}

// So that a pipeline of scripts delays other clients no more than one script does.
void Batch::pause_after_scripts() {
  if (marks_.empty() || marks_.back().client->script_time <= batch_time_max) return;
  Client& client = *marks_.back().client;
  std::chrono::nanoseconds time = std::exchange(client.script_time, {});
  client.is_paused = true;
  client.has_run_slow_script = time > slow_script_time;
  if (!client.has_run_slow_script) return;
  time = std::min<std::chrono::nanoseconds>(time, instance_.options.redis.script_timeout);
  instance_.slow_scripts_resume_at =
      std::max(instance_.slow_scripts_resume_at, steady_now() + time / rests_per_script_time);
}

void fail_script_limit(const std::string& what) {
  throw WriteError("ERR the script was stopped and undone, because it " + what);
}

// ---- Outcomes ----

// A blocked client stays blocked, so that its timeout goes on.
void Batch::wait_for_owner(Client& client) {
  progress_.reset();
  blocking_.reset();
  client.awaits_owner = !client.blocked;
  if (!client.blocked) return;
  blocking_.emplace();
  found_no_key_ = true;
  database_.owner_queue.keys.push_back(client.blocked->ready_key.value_or(""));
  instance_.executor.schedule_turn();
}

void Batch::fail_job(Client& client, const std::string& error) {
  blocking_.reset();
  progress_.reset();
  client.progress.reset();
  const std::size_t begin = client.replies.size();
  Reply(client.replies, client.is_resp3).error(error);
  client.end_reply(begin);
  client.next_job = client.job().is_partial ? client.jobs.size() : client.next_job + 1;
}

void Batch::undo() {
  for (const Mark& mark : marks_) {
    mark.client->next_job = mark.next_job;
    mark.client->replies.resize(mark.reply_bytes);
    mark.client->replies_to_skip = mark.replies_to_skip;
    mark.client->awaits_owner = false;
  }
}

void Batch::conclude() {
  instance_.commands_processed += jobs_run_;
  database_.owner_queue.local_increments += local_increments_;
  for (const Mark& mark : marks_) {
    Client& client = *mark.client;
    if (client.awaits_owner) {
      --instance_.commands_processed;
      instance_.executor.hold_until_owned(database_, client);
      if (client.next_job == mark.next_job) continue;
    }
    const bool stays_blocked = client.blocked && blocking_;
    if (!mark.has_written || !committed_ || stays_blocked) continue;
    client.last_writes[&database_] = committed_;
    instance_.executor.hold_until_durable(database_, client, *committed_);
  }
  if (committed_) instance_.channels.note_writes(database_, *committed_);
  for (const Message& message : messages_) instance_.channels.publish(message);
  for (LogEntry& entry : log_entries_) instance_.log(std::move(entry));
  if (blocking_) instance_.executor.block(database_, *marks_.back().client, *std::move(blocking_));
  if (progress_) {
    marks_.back().client->progress = std::move(progress_);
    marks_.back().client->is_paused = true;
  }
}

}  // namespace rejoin::node::redis
