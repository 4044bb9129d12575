// Every callback of a node, with every kind of call that it could make. Each pair runs in a process
// of its own. It must abort with an explanation, or leave a node that works and a store that opens.
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <tuple>

#include "embedded.h"
#include "rejoin/node/admin_client.h"
#include "rejoin/node/search.h"

namespace rejoin::node {
namespace {

using Body = std::function<void()>;
constexpr milliseconds moment{1};

struct Stage {
  explicit Stage(const std::string& directory) : options(stored_options(directory)) {
    options.log_level = "info";
    options.on_log = [this](const LogMessage& message) {
      if (message.event == "config_read" && on_reload) on_reload();
    };
    options.spaces[0].history = true;
    node = std::make_unique<Node>(Node::open(options).value());
    space = std::make_unique<Space>(node->space("main").value());
    receipt = space
                  ->transact([](Transaction& transaction) -> Status {
                    REJOIN_TRY(transaction.root().bounded_counter("stock").increment(100));
                    return transaction.root().reg("first").set(true);
                  })
                  .value();
    receipt.wait_durable(patience).value();
    other_watch = space->watch(Path(), [](const ChangeNotice&) {});
    other_wait = space->async_wait(never(), [](bool) {});
    other_then = space->when(never(), patience).then([](const Status&) {});
  }

  WaitCondition never() const {
    return {.kind = WaitCondition::Kind::on_peer, .clock = receipt.writes(), .peer = "nobody"};
  }
  // Holds after the next write.
  WaitCondition next_write() const {
    return {.kind = WaitCondition::Kind::durable_beyond, .clock = space->token().clock()};
  }

  Body on_reload;
  NodeOptions options;
  std::unique_ptr<Node> node;
  std::unique_ptr<Space> space;
  Receipt receipt;
  Subscription own, other_watch, other_wait, other_then;
  const Path stock = Path().child(Type::bounded_counter, "stock");
};

enum Traits : std::uint8_t { unlocked = 0, locked = 1, on_node_thread = 2, borrows_node = 4 };

struct CallbackKind {
  const char* name;
  int traits;
  // Arranges for `body` to be called from the callback.
  void (*trigger)(Stage& stage, const Body& body);
};
void PrintTo(const CallbackKind& kind, std::ostream* out) { *out << kind.name; }  // NOLINT

auto writing(const Body& body) {
  return [&body](Transaction& transaction) {
    Status added = add_one(transaction);
    body();
    return added;
  };
}

const CallbackKind callback_kinds[] = {
    {"transact", locked,
     [](Stage& s, const Body& body) { std::ignore = s.space->transact(writing(body)); }},
    {"transact_once", locked,
     [](Stage& s, const Body& body) {
       std::ignore = s.space->transact_once({"client"}, writing(body));
     }},
    {"decrement_or_ask", locked,
     [](Stage& s, const Body& body) {
       std::ignore = s.space->decrement_or_ask(s.stock, 1, patience, writing(body));
     }},
    {"read", locked,
     [](Stage& s, const Body& body) { s.space->read([&](const Snapshot&) { body(); }); }},
    {"write_defaults", unlocked,
     [](Stage& s, const Body& body) { std::ignore = s.space->write_defaults(writing(body)); }},
    {"for_each_event", unlocked,
     [](Stage& s, const Body& body) {
       const Path root;
       std::ignore = s.space->open_history()->for_each_event({&root, 1}, [&](const EventPtr&) {
         body();
         return false;
       });
     }},
    {"revert_check", unlocked,
     [](Stage& s, const Body& body) {
       std::ignore = s.space->open_history()->revert(s.receipt.dot(), {}, [&](const Event&) {
         body();
         return Status();
       });
     }},
    {"drain", unlocked | borrows_node,
     [](Stage& s, const Body& body) {
       s.node->drain([&] {
         body();
         return true;
       });
     }},
    {"async_wait", locked | on_node_thread,
     [](Stage& s, const Body& body) {
       s.own = s.space->async_wait(s.next_write(), [&](bool) { body(); });
       std::ignore = s.space->transact(add_one);
     }},
    {"watch", unlocked | on_node_thread,
     [](Stage& s, const Body& body) {
       s.own = s.space->watch(Path(), [&](const ChangeNotice&) { body(); });
       std::ignore = s.space->transact(add_one);
     }},
    {"then", unlocked | on_node_thread,
     [](Stage& s, const Body& body) {
       s.own = s.space->when(s.next_write(), patience).then([&](const Status&) { body(); });
       std::ignore = s.space->transact(add_one);
     }},
    {"on_stop_request", unlocked | on_node_thread,
     [](Stage& s, const Body& body) {
       s.node->on_stop_request(body);
       std::ignore = AdminClient::connect(s.node->admin_socket())->call({{"command", "stop"}});
     }},
    {"on_log", unlocked | on_node_thread,
     [](Stage& s, const Body& body) {
       s.on_reload = body;
       std::ignore = s.node->reload(s.options);
     }},
};

struct Call {
  const char* name;
  int refused_in;  // the traits of the callbacks in which it aborts
  void (*make)(Stage& stage);
};

constexpr int nowhere = 0;

// NOLINTBEGIN(concurrency-mt-unsafe): exit() is among the calls under test
const Call calls[] = {
    {"transact", locked, [](Stage& s) { s.space->transact(add_one).value(); }},
    {"write and wait", locked,
     [](Stage& s) { s.space->transact(add_one)->wait_durable(patience).value(); }},
    {"write and wait for a future", locked,
     [](Stage& s) { s.space->transact(add_one)->when_durable(patience).future().get().value(); }},
    {"write_defaults", locked, [](Stage& s) { s.space->write_defaults(add_one).value(); }},
    {"decrement_or_ask", locked,
     [](Stage& s) { s.space->decrement_or_ask(s.stock, 1, patience).value(); }},
    {"erase", locked, [](Stage& s) { s.space->erase(Path().child(Type::reg, "first")).value(); }},
    {"read", locked, [](Stage& s) { count_of(*s.space); }},
    {"read another space", locked, [](Stage& s) { count_of(s.node->space("other").value()); }},
    {"wait_for", locked, [](Stage& s) { s.space->wait_for(s.receipt.token(), patience).value(); }},
    {"history", locked, [](Stage& s) { s.space->history(Path()).value(); }},
    {"feed", locked, [](Stage& s) { s.space->feed({}, 10, moment).value(); }},
    {"add an attachment", locked, [](Stage& s) { Attachments(*s.space).add("content").value(); }},
    {"watch", locked,
     [](Stage& s) { std::ignore = s.space->watch(Path(), [](const ChangeNotice&) {}); }},
    {"async_wait", locked,
     [](Stage& s) { std::ignore = s.space->async_wait(s.never(), [](bool) {}); }},
    {"cancel itself", nowhere, [](Stage& s) { s.own.cancel(); }},
    {"cancel a watch", locked, [](Stage& s) { s.other_watch.cancel(); }},
    {"cancel an async_wait", nowhere, [](Stage& s) { s.other_wait.cancel(); }},
    {"cancel a then", nowhere, [](Stage& s) { s.other_then.cancel(); }},
    {"replace the stop handler", nowhere, [](Stage& s) { s.node->on_stop_request([] {}); }},
    {"open_space", locked, [](Stage& s) { s.node->open_space("third").value(); }},
    {"delete_space", locked, [](Stage& s) { s.node->delete_space("other", patience).value(); }},
    {"connect", locked, [](Stage& s) { s.node->connect("b", "inproc://b").ok(); }},
    {"remove_member", locked, [](Stage& s) { s.node->remove_member("b").ok(); }},
    {"reload", locked, [](Stage& s) { s.node->reload(s.options).value(); }},
    {"hold_files", locked, [](Stage& s) { s.node->hold_files().value(); }},
    {"health", locked, [](Stage& s) { s.node->health(); }},
    {"metrics", locked, [](Stage& s) { s.node->metrics(); }},
    {"responds", locked, [](Stage& s) { REJOIN_ASSERT(s.node->responds(patience)); }},
    {"search", locked,
     [](Stage& s) {
       std::ignore = s.node->search() ? s.node->search()->indexes("main").ok() : count_of(*s.space);
     }},
    {"ask for settings", nowhere,
     [](Stage& s) {
       REJOIN_ASSERT(s.node->name() == "a" && !s.node->listen_endpoint().empty() &&
                     s.node->http_url().empty() && s.node->storage_error().empty());
     }},
    {"run another node", nowhere,
     [](Stage&) { open_in_memory("b").space("main")->transact(add_one).value(); }},
    {"drain", locked, [](Stage& s) { s.node->drain(); }},
    {"stop", locked, [](Stage& s) { s.node->stop(); }},
    {"destroy the node", locked | borrows_node, [](Stage& s) { s.node.reset(); }},
    {"throw an exception", nowhere, [](Stage&) { throw std::runtime_error("failed"); }},
    {"throw a number", nowhere, [](Stage&) { throw 1; }},
    {"end the thread", on_node_thread, [](Stage&) { pthread_exit(nullptr); }},
    {"exit", nowhere, [](Stage&) { std::exit(0); }},
    {"exit with a static node", locked | borrows_node,
     [](Stage& s) {
       static const std::unique_ptr<Node> node = std::move(s.node);
       std::exit(0);
     }},
    {"fork", nowhere,
     [](Stage&) {
       const pid_t child = fork();
       if (child == 0) _exit(0);
       waitpid(child, nullptr, 0);
     }},
    {"chdir", nowhere, [](Stage&) { std::filesystem::current_path("/"); }},
};

void run_pair(const CallbackKind& kind, const Call& call, const std::string& directory) {
  Stage stage(directory);
  std::atomic<bool> was_called = false;
  Signal triggered;
  Signal returned;
  const Body body = [&] {
    if (was_called.exchange(true)) return;
    const std::shared_ptr<void> on_exit(nullptr, [&](void*) { returned.raise(); });
    // The trigger must have finished with the node before another thread may destroy it.
    if (kind.traits == (unlocked | on_node_thread)) REJOIN_ASSERT(triggered.wait_for(1));
    call.make(stage);
  };
  std::thread caller([&] {
    try {
      kind.trigger(stage, body);
    } catch (const std::runtime_error&) {  // NOLINT(bugprone-empty-catch): it is passed on
    } catch (int) {                        // NOLINT(bugprone-empty-catch)
    }
    triggered.raise();
  });
  caller.join();
  REJOIN_ASSERT(returned.wait_for(1));

  const Result<Receipt> later = set(*stage.space, "later", true);
  const bool may_be_closed = std::string_view(call.name) == "stop" || !stage.node;
  if (later || !may_be_closed) later->wait_durable(patience).value();
  stage.node.reset();
  stage.own.cancel();
  stage.options.on_log = nullptr;
  stage.options.log_level = "off";
  const Space reopened = Node::open(stage.options)->space("main").value();
  REJOIN_ASSERT(get(reopened, "later").has_value() == later.ok());
}

class CallbackTable : public testing::TestWithParam<CallbackKind> {};

// A death test's process creates no directory of its own, because it could not remove it.
TEST_P(CallbackTable, every_call_works_or_is_explained) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  constexpr const char* variable = "REJOIN_TEST_DIRECTORY";
  std::optional<TempDirectory> owned;
  if (std::getenv(variable) == nullptr) setenv(variable, owned.emplace().path().c_str(), 1);
  for (const Call& call : calls) {
    SCOPED_TRACE(call.name);
    const auto run = [&] {
      alarm(4 * std::chrono::duration_cast<std::chrono::seconds>(patience).count());
      run_pair(GetParam(), call, std::getenv(variable) + ("/" + std::to_string(&call - calls)));
      std::exit(0);
    };
    if ((GetParam().traits & call.refused_in) != 0) {
      EXPECT_EXIT(run(), testing::KilledBySignal(SIGABRT), "^rejoin: (the|a) callback ");
    } else {
      EXPECT_EXIT(run(), testing::ExitedWithCode(0), "");
    }
  }
  unsetenv(variable);
}
// NOLINTEND(concurrency-mt-unsafe)

INSTANTIATE_TEST_SUITE_P(callbacks, CallbackTable, testing::ValuesIn(callback_kinds),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace rejoin::node
