// Values, errors, tokens, idempotency keys and the cache.
#include <nlohmann/json.hpp>

#include "../node/metric_samples.h"
#include "embedded.h"
#include "host/paging.h"
#include "rejoin/node/admin_client.h"

namespace rejoin::node {
namespace {

using CommonCalls = Embedded;

template <class Look>
concept CanBeReturned = requires(Space space, Look look) {
  space.try_read(look);
};

TEST_F(CommonCalls, callbacks_return_values_or_nothing) {
  const Node node = open_in_memory();
  Space space = node.space("main").value();
  const Result<Receipt> plain = space.transact([](Transaction& t) { must(add_one(t)); });
  EXPECT_NE(plain->dot().sequence, 0U);

  auto owned = space.transact({.author = "ada"}, [](Transaction& t) {
    return std::make_unique<std::int64_t>(t.root().counter("n").value());
  });
  EXPECT_EQ(*owned->value, 1);

  const auto claim = [](Transaction& t) -> Result<std::int64_t> {
    agent::WorkflowRef workflow = agent::SessionRef(t, "s").workflow();
    REJOIN_TRY(add_one(t));
    REJOIN_TRY(workflow.plan("step"));
    return workflow.claim("step", {std::to_string(t.root().counter("n").value()), 0, 100});
  };
  EXPECT_EQ(space.transact<std::int64_t>(claim)->value, 1);
  EXPECT_EQ(space.transact<std::int64_t>(claim).error().code, ErrorCode::busy);
  static_assert(std::same_as<decltype(space.transact(claim)), Result<Receipt>>);

  EXPECT_EQ(space.read([](const auto& document) { return document.cell_count() > 0; }), true);
  EXPECT_EQ(count_of(space), 2);
  const auto root_of = [](const Snapshot& snapshot) { return snapshot.root(); };
  static_assert(!CanBeReturned<decltype(root_of)>);
}

TEST_F(CommonCalls, try_read_returns_the_error_of_a_deleted_space) {
  Node node = open();
  const Space space = node.space("main").value();
  const auto user = [](const Snapshot& s) { return s.root().reg("user").get_as<std::string>(); };
  EXPECT_EQ(space.try_read(user).value_or("nobody"), "nobody");
  must(space.try_read([](const Snapshot&) {}));
  must(node.delete_space("main", patience));
  EXPECT_EQ(space.try_read([](const Snapshot&) { return 1; }).error().code, ErrorCode::not_found);
  EXPECT_THROW(count_of(space), LoadError);
}

TEST_F(CommonCalls, typed_getters_accept_any_data) {
  const Node node = open_in_memory();
  Space space = node.space("main").value();
  must(space.import_json({}, R"({"one": 1, "two": 2.0, "half": 0.5, "huge": 1e19, "text": "a",
                                 "yes": true, "null": null, "map": {}})"));
  space.read([](const Snapshot& snapshot) {
    const MapView root = snapshot.root();
    EXPECT_EQ(root.reg("one").get_as<double>().value(), 1.0);
    EXPECT_EQ(root.reg("two").get_as<std::int64_t>().value(), 2);
    EXPECT_EQ(root.reg("text").get_as<std::string>().value(), "a");
    EXPECT_EQ(root.reg("yes").get_as<bool>().value(), true);
    for (const char* name : {"half", "huge", "text", "yes", "null"}) {
      EXPECT_EQ(root.reg(name).get_as<std::int64_t>().error().code, ErrorCode::wrong_type) << name;
    }
    EXPECT_EQ(root.reg("one").get_as<std::string>().error().to_string(),
              "wrong_type at /register:one: expected a string, but the value is an integer");
    EXPECT_EQ(root.reg("map").get_as<bool>().error().code, ErrorCode::not_found);
  });
  EXPECT_EQ(Value(1).as_real(), 1.0);
}

TEST_F(CommonCalls, tokens_join_from_an_empty_one_and_come_from_snapshots) {
  const Node node = open_in_memory();
  Space space = node.space("main").value();
  CausalToken all;
  must(space.wait_for(all, patience));
  all.join(space.transact(add_one)->token());
  all.join({});
  must(space.wait_for(all, patience));
  EXPECT_EQ(space.read([](const Snapshot& s) { return s.token(); }).to_string(), all.to_string());
}

TEST_F(CommonCalls, errors_tell_retry_from_give_up) {
  std::string grant;
  std::string endpoint_of_b;
  const auto spend = [&](Node& node, std::int64_t now_ms) {
    return node.space("main")->transact([&](Transaction& t) {
      return agent::BudgetRef(t.root().map("budget")).spend(grant, 1, now_ms);
    });
  };
  const auto take = [](Node& node, std::int64_t amount) {
    return node.space("main")->transact(
        [&](Transaction& t) { return t.root().bounded_counter("stock").decrement(amount); });
  };
  {
    Node a = open("a");
    Node b = open("b");
    connect_all({&a, &b});
    const auto granted =
        a.space("main")->transact<std::string>([](Transaction& t) -> Result<std::string> {
          agent::BudgetRef budget(t.root().map("budget"));
          REJOIN_TRY(budget.fund(100));
          REJOIN_TRY(t.root().bounded_counter("stock").increment(10));
          return budget.grant({.holder = t.root().self(), .amount = 10, .expires_ms = 2000});
        });
    grant = granted->value;
    endpoint_of_b = b.listen_endpoint();
    must(granted->wait_on_peers(1, patience));
    const Error expired = spend(a, 3000).error();
    EXPECT_EQ(expired.code, ErrorCode::timeout);
    EXPECT_FALSE(expired.is_retryable());
    EXPECT_EQ(spend(b, 1000).error().code, ErrorCode::invalid_argument);
  }
  NodeOptions options = stored_options(directory.path(), "a");
  options.peers = {{"b", endpoint_of_b}};
  Node a = Node::open(options).value();
  EXPECT_EQ(spend(a, 1000).error().code, ErrorCode::busy);
  EXPECT_TRUE(take(a, 10).error().is_retryable());
  EXPECT_FALSE(take(a, 11).error().is_retryable());

  Node b = open("b");
  connect_all({&a, &b});
  EXPECT_TRUE(eventually([&] { return spend(a, 1000).ok(); }));
  must(take(a, 10));
}

TEST_F(CommonCalls, an_idempotency_key_holds_across_restarts_nodes_and_interfaces) {
  const Dot first = open("a").space("main")->transact_once({"request", 1}, add_one)->dot();
  Node a = open("a");
  Node b = open("b");
  connect_all({&a, &b});
  Space there = b.space("main").value();
  must(there.wait_for(a.space("main")->token(), patience));

  const Receipt again = there.transact_once({"request", 1}, add_one).value();
  EXPECT_TRUE(again.is_repeated());
  EXPECT_EQ(again.dot(), first);
  must(again.wait_on_peer("a", patience));
  const auto request = nlohmann::json::parse(R"({"command": "apply", "space": "main",
      "ops": [{"op": "add", "path": "/n"}], "once": {"client": "request", "number": 1}})");
  EXPECT_EQ(AdminClient::connect(b.admin_socket())->call(request)->at("repeated"), true);
  EXPECT_EQ(count_of(there), 1);

  EXPECT_FALSE(there.transact_once({"request", 2}, add_one)->is_repeated());
  EXPECT_EQ(there.transact_once({"request", 1}, add_one).error().code, ErrorCode::expired);
  EXPECT_EQ(there.transact_once({}, add_one).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(count_of(there), 2);
}

TEST_F(CommonCalls, the_cache_has_a_size_and_metrics) {
  constexpr int entries = 6000;
  NodeOptions options = stored_options(directory.path());
  options.cache_bytes = 1000;
  EXPECT_EQ(Node::open(options).error().code, ErrorCode::invalid_argument);
  options.cache_bytes = 1'000'000;
  const Node node = Node::open(options).value();
  Space space = node.space("main").value();
  const auto metric = [&](const char* name) { return samples(node).at(name); };
  EXPECT_EQ(metric("rejoin_cache_limit_bytes"), 1'000'000);
  must(set(space, "small", 1));
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(get(space, "small"));
  EXPECT_GE(metric("rejoin_cache_hits_total"), 101);
  EXPECT_EQ(metric("rejoin_cache_misses_total"), 0);

  for (int i = 0; i < entries; ++i) must(set(space, std::to_string(i), std::string(1000, 'x')));
  EXPECT_TRUE(eventually([&] { return metric("rejoin_cache_evictions_total") > 0; }));
  EXPECT_GT(metric("rejoin_cache_bytes"), 0);
  const double misses = metric("rejoin_cache_misses_total");
  for (int i = 0; i < entries; i += 10) EXPECT_TRUE(get(space, std::to_string(i)));
  EXPECT_GT(metric("rejoin_cache_misses_total"), misses);
}

}  // namespace
}  // namespace rejoin::node
