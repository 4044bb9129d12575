// The code of docs/how-to/cpp.md: a service with sessions, a workflow, a budget and a watch.
// It keeps its nodes in a new directory, and removes that at the end.
#include <rejoin/api.h>

#include <chrono>
#include <condition_variable>
#include <coroutine>
#include <filesystem>
#include <iostream>
#include <mutex>
#include <thread>
#include <utility>

using namespace rejoin;         // Result, Status, Transaction, Path and the data types
using namespace rejoin::node;   // Node, Space, Receipt
using namespace rejoin::agent;  // sessions, workflows and budgets
using namespace std::chrono_literals;

namespace {

Result<Node> start(const std::string& name, const std::string& directory) {
  NodeOptions options;
  options.name = name;                   // unique in the cluster
  options.directory = directory;         // created if it is missing
  options.listen = "tcp://127.0.0.1:*";  // * picks a free port
  options.spaces = {{.name = "chat"}};
  options.log_level = "error";
  options.on_log = [](const LogMessage& line) { std::clog << line.text << "\n"; };
  return Node::open(options);
}

Result<CausalToken> add_turn(Space& chat, const std::string& request_id, const std::string& text) {
  const auto write = [&](Transaction& t) -> Status {
    REJOIN_TRY(SessionRef(t, "s1").append({.role = Role::user, .content = text}));
    REJOIN_TRY(t.root().reg("model").set("small"));
    return expire_after(t, session_path("s1"), 24h);
  };
  REJOIN_TRY_ASSIGN(const Receipt receipt, chat.transact_once({request_id}, write));
  REJOIN_TRY(receipt.wait_durable(5s));
  return receipt.token();
}

Result<std::vector<Turn>> last_turns(const Space& chat, const CausalToken& after) {
  REJOIN_TRY(chat.wait_for(after, 5s));
  return chat.try_read([](const Snapshot& now) { return SessionView(now, "s1").last_turns(20); });
}

std::string model(const Space& chat) {
  const auto get = [](const Snapshot& now) {
    return now.root().reg("model").get_as<std::string>();
  };
  return chat.try_read(get).value_or("default");
}

std::int64_t now_ms() { return std::chrono::system_clock::now().time_since_epoch() / 1ms; }

Status plan(Space& chat) {
  return chat.transact([](Transaction& t) -> Status {
    WorkflowRef workflow = SessionRef(t, "s1").workflow();
    REJOIN_TRY(workflow.plan("search"));
    return workflow.plan("book", {.after = {"search"}});
  });
}

Status run_step(Space& chat, const std::string& step, const std::string& worker) {
  std::int64_t attempt = 0;
  REJOIN_TRY(chat.transact_exclusive([&](Transaction& t) -> Status {
    WorkflowRef workflow = SessionRef(t, "s1").workflow();
    REJOIN_TRY_ASSIGN(attempt, workflow.claim(step, {worker, now_ms(), now_ms() + 60'000}));
    return {};
  }));
  const std::string outcome = step + " by " + worker;  // call the tool here, outside any callback
  return chat.transact([&](Transaction& t) {
    return SessionRef(t, "s1").workflow().complete(step, worker, attempt, outcome);
  });
}

Result<std::string> fund_and_grant(Space& chat, const ReplicaId& holder) {
  const auto write = [&](Transaction& t) -> Result<std::string> {
    BudgetRef budget(t.root().map("tokens"));
    REJOIN_TRY(budget.fund(1000));
    return budget.grant({.holder = holder, .amount = 300, .expires_ms = now_ms() + 3'600'000});
  };
  REJOIN_TRY_ASSIGN(const auto granted, chat.transact<std::string>(write));
  return granted.value;
}

Status spend(Space& chat, const std::string& grant, std::int64_t amount) {
  for (int attempt = 1;; ++attempt) {
    const Result<Receipt> spent = chat.transact([&](Transaction& t) {
      return BudgetRef(t.root().map("tokens")).spend(grant, amount, now_ms());
    });
    if (spent) return spent->wait_durable(5s);
    if (!spent.error().is_retryable() || attempt == 10) return spent.error();
    std::this_thread::sleep_for(attempt * 100ms);
  }
}

Status work_until_booked(Space& chat, const std::string& worker) {
  std::mutex mutex;
  std::condition_variable wake;
  bool has_changed = true;
  const Subscription watch = chat.watch(session_path("s1"), [&](const ChangeNotice&) {
    const std::lock_guard guard(mutex);
    has_changed = true;
    wake.notify_one();
  });
  for (;;) {
    {
      std::unique_lock lock(mutex);
      wake.wait(lock, [&] { return std::exchange(has_changed, false); });
    }
    REJOIN_TRY_ASSIGN(const auto ready, chat.try_read([](const Snapshot& now) {
      return SessionView(now, "s1").workflow().ready(now_ms());
    }));
    for (const std::string& step : ready) {
      REJOIN_TRY(run_step(chat, step, worker));
      if (step == "book") return {};
    }
  }
}

// Stands in for the coroutine type of your framework.
struct Task {
  struct promise_type {  // NOLINT(readability-identifier-naming)
    Task get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
};

Task acknowledge(Receipt receipt, std::function<void(Status)> respond) {
  respond(co_await receipt.when_on_peers(1, 5s));
}

Status run(const std::string& directory) {
  REJOIN_TRY_ASSIGN(Node frankfurt, start("frankfurt", directory + "/frankfurt"));
  REJOIN_TRY_ASSIGN(Node virginia, start("virginia", directory + "/virginia"));
  REJOIN_TRY(virginia.connect("frankfurt", frankfurt.listen_endpoint()));
  REJOIN_TRY_ASSIGN(Space here, frankfurt.space("chat"));
  REJOIN_TRY_ASSIGN(Space there, virginia.space("chat"));

  REJOIN_TRY(add_turn(here, "request-1", "Book a flight"));
  REJOIN_TRY_ASSIGN(const CausalToken token, add_turn(here, "request-1", "Book a flight"));
  REJOIN_TRY_ASSIGN(const auto turns, last_turns(there, token));
  std::cout << turns.size() << " turn for the " << model(there) << " model\n";

  REJOIN_TRY(plan(here));
  REJOIN_TRY(work_until_booked(there, "worker-1"));

  REJOIN_TRY_ASSIGN(const std::string grant, fund_and_grant(here, there.status().replica));
  REJOIN_TRY(there.wait_for(here.token(), 5s));
  REJOIN_TRY(spend(there, grant, 120));
  std::cout << "spending too much: " << to_string(spend(there, grant, 200).error().code) << "\n";

  std::promise<Status> replicated;
  acknowledge(there.transact([](Transaction& t) { return t.root().counter("n").add(1); }).value(),
              [&](Status outcome) { replicated.set_value(std::move(outcome)); });
  REJOIN_TRY(replicated.get_future().get());
  std::cout << here.read([](const Snapshot& now) {
    return BudgetView(now.root().map("tokens")).spent();
  }) << " tokens spent\n";

  virginia.drain();  // waits until a peer has all writes
  virginia.stop();
  return {};
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 2 || std::filesystem::exists(arguments[1])) {
    std::cerr << "usage: example_service NEW_DIRECTORY\n";
    return 2;
  }
  const Status outcome = run(arguments[1]);
  std::filesystem::remove_all(arguments[1]);
  if (!outcome) std::cerr << outcome.error().to_string() << "\n";
  return outcome ? 0 : 1;
}
