#include "rejoin/simulation/application.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>

#include "rejoin/simulation/campaign.h"
#include "rejoin/simulation/shrink.h"
#include "rejoin/simulation/story.h"

namespace rejoin::simulation {
namespace {

using namespace std::chrono_literals;
using Process = Simulation::Process;
using testing::HasSubstr;
using AppTest = std::function<void(Simulation&)>;

Scenario calm_scenario(const std::string& more = "") {
  return *Scenario::from_toml("duration = \"30s\"\nbuggify = false\n" + more);
}

RunResult run_app(const AppTest& test, const Scenario& scenario = calm_scenario()) {
  return run(scenario, {.seed = 1, .workload = application(test)});
}

void expect_passes(const AppTest& test, const Scenario& scenario = calm_scenario()) {
  const RunResult result = run_app(test, scenario);
  EXPECT_TRUE(result.ok) << result.check << ": " << result.failure;
}

Status add_one_call(Transaction& transaction) { return transaction.root().counter("calls").add(1); }

std::int64_t calls_in(const node::Space& space) {
  return space.read([](const Document& now) { return now.root().counter("calls").value(); });
}

TEST(Application, waits_for_receipts_and_tokens_take_virtual_time) {
  std::optional<node::CausalToken> token;
  Duration timed_out_at{0};
  Duration replicated_at{0};
  Duration read_at{0};
  expect_passes([&](Simulation& sim) {
    sim.add_fault({FaultKind::partition, 1s, 15s, {"a"}});
    sim.on_node("a", [&](Process& a) {
      a.sleep(2s);
      const node::Receipt receipt = *a.space("main").transact(add_one_call);
      token = receipt.token();
      EXPECT_TRUE(receipt.wait_durable(1s).ok());
      EXPECT_EQ(receipt.wait_on_peers(1, 5s).error().code, ErrorCode::timeout);
      timed_out_at = sim.now();
      EXPECT_TRUE(receipt.wait_on_peers(2, 1h).ok());
      replicated_at = sim.now();
    });
    sim.on_node("b", [&](Process& b) {
      b.sleep(3s);
      const node::Space space = b.space("main");
      EXPECT_EQ(calls_in(space), 0);
      EXPECT_TRUE(space.wait_for(*token, 1h).ok());
      EXPECT_EQ(calls_in(space), 1);
      read_at = sim.now();
    });
    sim.run();
  });
  EXPECT_NEAR(timed_out_at / 1.0s, 7, 0.1);
  EXPECT_GE(replicated_at, 16s);
  EXPECT_GE(read_at, 16s);
}

TEST(Application, a_watch_sees_remote_writes_and_may_wait_itself) {
  expect_passes([](Simulation& sim) {
    sim.on_node("a", [](Process& a) {
      a.sleep(1s);
      EXPECT_TRUE(a.space("main").transact(add_one_call).ok());
    });
    bool has_answered = false;
    sim.on_node("b", [&](Process& b) {
      node::Space space = b.space("main");
      const auto watch = space.watch("/calls", [&](const node::ChangeNotice&) {
        const auto receipt =
            space.transact([](Transaction& t) { return t.root().reg("answer").set("seen"); });
        has_answered = receipt->wait_on_peers(2, 10s).ok();
      });
      b.keep_running();
    });
    sim.eventually("b has answered", [&] { return has_answered; });
    sim.run();
  });
}

TEST(Application, an_asynchronous_wait_times_out_in_virtual_time) {
  std::optional<Status> outcome;
  Duration ended_at{0};
  expect_passes([&](Simulation& sim) {
    sim.on_node("a", [&](Process& a) {
      const auto waiting =
          a.space("main").transact(add_one_call)->when_on_peers(5, 7s).then([&](Status status) {
            outcome = std::move(status);
            ended_at = sim.now();
          });
      a.keep_running();
    });
    sim.run();
  });
  ASSERT_TRUE(outcome);
  EXPECT_EQ(outcome.value_or(Status()).error().code, ErrorCode::timeout);
  EXPECT_NEAR(ended_at / 1.0s, 7, 0.6);
}

TEST(Application, entries_expire_by_the_clock_of_the_node) {
  expect_passes([](Simulation& sim) {
    sim.on_node("a", [](Process& a) {
      node::Space space = a.space("main");
      const auto write = [](Transaction& t) -> Status {
        REJOIN_TRY(add_one_call(t));
        return expire_after(t, Path().child(Type::counter, "calls"), 10s);
      };
      ASSERT_TRUE(space.transact(write).ok());
      const WallTime written = a.wall_time();
      a.sleep(9s);
      EXPECT_EQ(calls_in(space), 1);
      a.sleep(2s);
      EXPECT_EQ(calls_in(space), 0);
      EXPECT_EQ(a.wall_time() - written, 11s);
    });
    sim.run();
  });
}

TEST(Application, a_crash_unwinds_the_code_and_an_idempotency_key_survives_it) {
  std::vector<bool> repeated;
  int unwound = 0;
  int finished = 0;
  expect_passes([&](Simulation& sim) {
    sim.add_fault({FaultKind::crash, 5s, 1s, {"a"}});
    sim.on_node("a", [&](Process& a) {
      const std::shared_ptr<void> local(nullptr, [&](void*) { ++unwound; });
      const auto receipt = a.space("main").transact_once({"order-1"}, add_one_call);
      repeated.push_back(receipt->is_repeated());
      (void)receipt->wait_on_peers(5, 10s);
      ++finished;
    });
    sim.run();
    EXPECT_EQ(calls_in(sim.space("c", "main")), 1);
  });
  EXPECT_THAT(repeated, testing::ElementsAre(false, true));
  EXPECT_EQ(unwound, 2);
  EXPECT_EQ(finished, 1);
}

TEST(Application, a_paused_node_pauses_its_code) {
  Duration woke_at{0};
  expect_passes([&](Simulation& sim) {
    sim.add_fault({FaultKind::pause, 1s, 9s, {"a"}});
    sim.on_node("a", [&](Process& a) {
      a.sleep(2s);
      woke_at = sim.now();
    });
    sim.run();
  });
  EXPECT_EQ(woke_at, 10s);
}

TEST(Application, defaults_that_all_nodes_write_count_once) {
  expect_passes([](Simulation& sim) {
    sim.on_each_node(
        [](Process& own) { EXPECT_TRUE(own.space("main").write_defaults(add_one_call).ok()); });
    sim.run();
    EXPECT_EQ(calls_in(sim.space("b", "main")), 1);
  });
}

TEST(Application, features_that_are_not_simulated_return_an_error) {
  expect_passes([](Simulation& sim) {
    sim.on_node("a", [](Process& a) {
      const auto kept = a.node().open_space("kept", {.history = true});
      EXPECT_THAT(kept.error().message, HasSubstr("does not support history"));
      const auto erased = a.space("main").erase(Path().child(Type::map, "ada"));
      EXPECT_THAT(erased.error().message, HasSubstr("does not support erasure"));
    });
    sim.run();
  });
}

TEST(Application, a_node_reports_its_status) {
  expect_passes([](Simulation& sim) {
    sim.on_node("a", [](Process& a) {
      a.sleep(5s);
      EXPECT_TRUE(a.node().is_ready());
      EXPECT_THAT(a.node().health(), testing::IsEmpty());
      EXPECT_THAT(a.node().metrics(), HasSubstr("rejoin_"));
      EXPECT_FALSE(a.space("main").version_before(Dot()).ok());
    });
    sim.run();
  });
}

TEST(Application, properties_are_counted_and_fail_by_name) {
  const RunResult result = run_app([](Simulation& sim) {
    sim.always("fine", true);
    sim.sometimes("rare", false);
    sim.eventually("late", [&] { return sim.now() > 40s; });
    sim.eventually("never", [] { return false; });
    sim.run();
  });
  EXPECT_EQ(result.check, "never");
  EXPECT_EQ(result.properties.at("fine").held, 1U);
  EXPECT_EQ(result.properties.at("late").held, 1U);
  EXPECT_EQ(result.properties.at("rare").checks, 1U);
  EXPECT_EQ(result.properties.at("rare").held, 0U);
}

TEST(Application, an_exception_in_a_process_or_a_watch_fails_the_run) {
  for (const bool is_in_watch : {false, true}) {
    const RunResult result = run_app([&](Simulation& sim) {
      sim.on_each_node([&](Process& own) {
        const auto fail = [](const auto&...) { throw std::out_of_range("no such seat"); };
        node::Space space = own.space("main");
        const node::Subscription watch = space.watch(Path(), fail);
        is_in_watch ? (void)space.transact(add_one_call) : fail();
        own.keep_running();
      });
      sim.run();
    });
    EXPECT_EQ(result.check, "std::out_of_range");
    EXPECT_THAT(result.failure, HasSubstr("no such seat"));
  }
}

TEST(Application, code_that_never_finishes_fails_the_run) {
  const RunResult result = run_app([](Simulation& sim) {
    sim.on_node("a", [](Process& a) {
      for (;;) a.sleep(1s);
    });
    sim.run();
  });
  EXPECT_EQ(result.check, "the application finishes");
}

// Each node spends from one budget, watches it, and loses no acknowledged write.
void spend_a_budget(Simulation& sim) {
  constexpr std::int64_t funds = 40;
  const Path budget = Path().child(Type::bounded_counter, "budget");
  std::int64_t spent = 0;
  std::string funder;
  sim.on_each_node([&](Process& own) {
    node::Space space = own.space("main");
    const auto fund = [](Transaction& t) {
      return t.root().bounded_counter("budget").increment(funds);
    };
    if (funder.empty()) {
      funder = own.name();
      (void)space.transact(fund);
    }
    (void)space.answer_requests(budget);
    const node::Subscription watch = space.watch(Path(), [&](const node::ChangeNotice&) {
      sim.always("no more calls than funds", calls_in(space) <= funds);
    });
    while (own.next_step(2s)) {
      const auto receipt = space.decrement_or_ask(budget, 1, 1s, add_one_call);
      if (receipt && receipt->wait_durable(1s)) sim.always("within the budget", ++spent <= funds);
      sim.sometimes("another node gets rights", receipt.ok() && own.name() != funder);
    }
  });
  sim.eventually("no call is lost",
                 [&] { return calls_in(sim.space(sim.nodes().front(), "main")) >= spent; });
  sim.run();
}

TEST(Application, escrow_holds_through_faults_and_extreme_options) {
  Scenario scenario = *find_scenario("application");
  scenario.buggify = all_core_knobs();
  scenario.disk.store = DiskStore::either;
  scenario.clocks = {.skew = {-2s, 2s}, .drift_ppm = {0, 200}};
  scenario.random.push_back({FaultKind::pause, {20s, 20s}, {1s, 5s}});
  const CampaignResult result = run_campaign(
      scenario, {.last_seed = 20, .threads = 2, .workload = application(spend_a_budget)});
  for (const RunResult& failure : result.failures)
    ADD_FAILURE() << "seed " << failure.seed << ": " << failure.check << ": " << failure.failure;
  EXPECT_GT(result.seeds_held.at("another node gets rights"), 10U);
  EXPECT_GT(result.total.counts.at("reads ahead"), 0U);
}

TEST(Application, the_built_in_clients_of_a_scenario_do_not_run) {
  const RunResult result = run_app(spend_a_budget, *find_scenario("attachments"));
  EXPECT_TRUE(result.ok) << result.failure;
  EXPECT_FALSE(result.counts.contains("attachments uploaded"));
}

TEST(Application, spaces_may_be_opened_late_on_carriers_and_old_disks) {
  const auto open_spaces = [](Simulation& sim) {
    sim.on_each_node([&](Process& own) {
      while (own.next_step(3s))
        (void)own.space("s" + std::to_string(sim.now() / 5s)).transact(add_one_call);
    });
    sim.run();
  };
  for (const char* name : {"carriers", "old_disks"}) {
    const CampaignResult result =
        run_campaign(*find_scenario(name), {.last_seed = 3, .workload = application(open_spaces)});
    for (const RunResult& failure : result.failures)
      ADD_FAILURE() << name << ": " << failure.failure;
  }
}

TEST(Application, a_seed_gives_the_same_trace_whether_or_not_it_is_recorded) {
  const Scenario scenario = *find_scenario("application");
  const auto trace_of = [&](std::uint64_t seed, Recording* recording) {
    return run(scenario, {.seed = seed,
                          .hash_trace = true,
                          .recording = recording,
                          .workload = application(spend_a_budget)})
        .trace_hash;
  };
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    Recording recording;
    EXPECT_EQ(trace_of(seed, nullptr), trace_of(seed, &recording));
    EXPECT_NE(trace_of(seed, nullptr), trace_of(seed + 1, nullptr));
  }
}

void elect_a_leader(Simulation& sim) {
  int leaders = 0;
  sim.on_each_node([&](Process& own) {
    node::Space space = own.space("main");
    own.sleep(5s);
    while (own.next_step(1s)) {
      if (space.read([](const Document& now) { return now.root().reg("leader").exists(); }))
        continue;
      (void)space.transact([&](Transaction& t) { return t.root().reg("leader").set(own.name()); });
      sim.always("there is one leader", ++leaders == 1);
    }
  });
  sim.run();
}

TEST(Application, a_failure_shrinks_to_two_steps_whose_reads_and_writes_are_shown) {
  const Scenario scenario = calm_scenario(
      "[[fault]]\nkind = \"partition\"\nnodes = [\"a\"]\nat = \"1s\"\nlasts = \"20s\"\n");
  const auto workload = application(elect_a_leader);
  const auto shrunk = shrink(scenario, 1, {.keep_seed = true, .workload = workload});
  ASSERT_TRUE(shrunk.ok()) << shrunk.error().to_string();
  EXPECT_EQ(shrunk->scenario.nodes.size(), 2U);
  EXPECT_EQ(shrunk->result.client_steps.size(), 2U);

  Recording recording;
  const RunResult replayed = run(*Scenario::from_toml(shrunk->scenario.to_toml()),
                                 {.seed = 1, .recording = &recording, .workload = workload});
  EXPECT_EQ(replayed.check, "there is one leader");
  std::string timeline;
  for (const StoryLine& line : tell(recording, replayed)) timeline += line.text + '\n';
  EXPECT_THAT(timeline, HasSubstr("a: reads main /leader (absent)"));
  for (const std::string& node : shrunk->scenario.nodes)
    EXPECT_THAT(timeline, HasSubstr('"' + node + '"'));
}

}  // namespace
}  // namespace rejoin::simulation
