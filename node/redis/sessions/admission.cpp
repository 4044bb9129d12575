#include "redis/sessions/admission.h"

#include <algorithm>
#include <utility>

namespace rejoin::node::redis {
namespace {

Job error_reply(std::string_view error) {
  Job job;
  Reply(job.reply, false).error(error);
  return job;
}

class Admission {
 public:
  Admission(Instance& instance, Client& client, std::size_t first_word)
      : instance_(instance),
        client_(client),
        first_word_(first_word),
        words_(std::span(client.words).subspan(first_word)),
        command_(find_command(words_.front())) {}

  bool admit() {
    try {
      check_request();
      if (instance_.busy_script.is_running() && !runs_beside_script()) return kill_script();
      check_loading();
      if (client_.multi && !has(controls_multi)) return enqueue();
    } catch (const CommandError& refusal) {
      return refuse(refusal.what());
    }
    if (command_->run == nullptr) return control_multi();
    if (client_.multi && command_->name == "watch") {
      return add(error_reply("ERR WATCH inside MULTI is not allowed"));
    }
    return spans_databases() ? add_for_each_database() : add_command(*client_.database);
  }

 private:
  bool has(unsigned flag) const { return (command_->flags & flag) != 0; }
  bool spans_databases() const { return has(on_all_databases) && instance_.databases.size() > 1; }

  Access access() const {
    return has(may_write) && Instance::has_write_access(client_) ? Access::write : command_->access;
  }

  void check_request() const {
    if (command_ == nullptr) {
      // A web page can make a browser send HTTP to this port, with commands in its body.
      const Arguments arguments(words_);
      client_.quits = arguments.is(0, "post") || arguments.is(0, "host:");
      fail(client_.quits ? "ERR this port speaks the Redis protocol, not HTTP"
                         : refusal_of(words_));
    }
    if (!command_->accepts(words_.size())) Arguments(words_).fail_arity();
    if (!client_.is_authenticated && !has(before_auth)) {
      instance_.tokens.refused(AccessRefusal::no_token, "the Redis client " + client_.address,
                               "it has not sent a valid token with AUTH");
      fail("NOAUTH Authentication required.");
    }
    if (client_.subscription_count() > 0 && !client_.is_resp3 && !has(while_subscribed)) {
      fail("ERR Can't execute '" + std::string(command_->name) +
           "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
           "context");
    }
    instance_.check_access(client_, *client_.database, command_->access);
    if (client_.multi && command_->name == "exec") {
      instance_.check_access(client_, *client_.database, client_.multi->access);
    }
    if (!spans_databases()) return;
    for (const Database& database : instance_.databases) {
      instance_.check_access(client_, database, command_->access);
    }
  }

  // These do not use the node.
  bool runs_beside_script() const {
    const std::string_view name = command_->name;
    return has(before_auth) || name == "multi" || name == "discard" || name == "unwatch";
  }

  // Fails unless the request is SCRIPT KILL. Some clients compare the beginning of the message.
  bool kill_script() {
    if (command_->name != "script" || words_.size() != 2 || !Arguments(words_).is(1, "kill") ||
        client_.multi) {
      fail("BUSY Redis is busy running a script. You can only call SCRIPT KILL.");
    }
    instance_.busy_script.kill(client_);
    add({.reply = "+OK\r\n"});
    return false;
  }

  // As in Redis, PING fails too, so that health checks notice.
  void check_loading() const {
    if (client_.is_loading &&
        (command_->access != Access::none || (client_.multi && command_->name == "exec") ||
         (command_->name == "ping" && client_.subscription_count() == 0))) {
      fail_loading(*client_.database);
    }
    if (!spans_databases()) return;
    for (const Database& database : instance_.databases) {
      if (instance_.fill_state(database.name, FillClient::remote) != FillState::serving)
        fail_loading(database);
    }
  }

  // Some clients compare the beginning with Redis's message.
  [[noreturn]] static void fail_loading(const Database& database) {
    fail("LOADING Redis is loading the dataset in memory: " + filling_message(database.name));
  }

  bool refuse(const std::string& error) {
    if (client_.multi && command_ != nullptr && command_->name == "exec") {
      return end_multi(error_reply("EXECABORT Transaction discarded because of: " + error));
    }
    if (client_.multi) *client_.multi = {.has_error = true};
    add_error_reply(client_, error);
    return !client_.quits;
  }

  bool add(Job job) {
    if (job.database == nullptr) job.database = client_.database;
    client_.access = std::max(client_.access, job.access);
    client_.jobs.push_back(std::move(job));
    return !client_.jobs.back().is_alone;
  }

  bool add_command(Database& database) {
    return add({.database = &database,
                .access = access(),
                .command = command_,
                .first_word = first_word_,
                .word_count = words_.size(),
                .is_alone = has(runs_alone)});
  }

  // Skips the databases whose spaces were removed. If none is left, the command fails.
  bool add_for_each_database() {
    const std::size_t jobs_before = client_.jobs.size();
    for (Database& database : instance_.databases) {
      if (!instance_.node.space(database.name)) continue;
      add_command(database);
      client_.jobs.back().is_alone = client_.jobs.back().is_partial = true;
    }
    if (client_.jobs.size() == jobs_before) return add_command(*client_.database);
    client_.jobs.back().is_partial = false;
    return false;
  }

  bool enqueue() {
    if (has(not_in_multi) || spans_databases())
      fail("ERR Command not allowed inside a transaction");
    Multi& multi = *client_.multi;
    multi.bytes += transaction_bytes(words_);
    if (const std::size_t limit = instance_.limits.request.bytes_max; multi.bytes > limit) {
      fail("ERR the transaction is too large; the limit is " + std::to_string(limit) + " bytes");
    }
    multi.access = std::max(multi.access, access());
    if (!multi.has_error) multi.requests.push_back({command_, {words_.begin(), words_.end()}});
    return add({.reply = "+QUEUED\r\n"});
  }

  // MULTI, EXEC and DISCARD.
  bool control_multi() {
    if (command_->name == "multi") {
      if (client_.multi) return add(error_reply("ERR MULTI calls can not be nested"));
      client_.multi = std::make_unique<Multi>();
      return add({.reply = "+OK\r\n"});
    }
    const bool executes = command_->name == "exec";
    if (!client_.multi) {
      return add(error_reply(executes ? "ERR EXEC without MULTI" : "ERR DISCARD without MULTI"));
    }
    if (!executes) return end_multi({.reply = "+OK\r\n"});
    if (client_.multi->has_error) {
      return end_multi(error_reply("EXECABORT Transaction discarded because of previous errors."));
    }
    return end_multi({.access = client_.multi->access, .multi = std::move(client_.multi)});
  }

  bool end_multi(Job job) {
    client_.multi.reset();
    client_.unwatches = !client_.watched.empty();
    add(std::move(job));
    return !client_.unwatches;
  }

  Instance& instance_;
  Client& client_;
  const std::size_t first_word_;
  const std::span<const std::string_view> words_;
  const Command* const command_;
};

}  // namespace

bool admit(Instance& instance, Client& client, std::size_t first_word) {
  return Admission(instance, client, first_word).admit();
}

void add_error_reply(Client& client, std::string_view error) {
  client.jobs.push_back(error_reply(error));
  client.jobs.back().database = client.database;
}

}  // namespace rejoin::node::redis
