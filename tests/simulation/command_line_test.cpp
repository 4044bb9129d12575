// The command line of a program with its own workload.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>
#include <stdexcept>
#include <thread>

#include "../../simulation/cli/commands.h"
#include "../node/temp_directory.h"

namespace rejoin::simulation {
namespace command_line_test {

using nlohmann::json;
using std::chrono::milliseconds;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using Script = std::function<void(Cluster&)>;

// Runs its script after one second.
class Scripted final : public Workload {
 public:
  explicit Scripted(Script script) : script_(std::move(script)) {}
  void start(Cluster& cluster) override {
    cluster.after(milliseconds(1'000), [this, &cluster] { script_(cluster); });
  }

 private:
  Script script_;
};

struct Output {
  int exit_code = 0;
  std::string out, err;
};

void set(Cluster& cluster, NodeIndex node, const std::string& key, const Value& value) {
  ASSERT_TRUE(cluster.transact(node, "main", "ada", [&](Transaction& transaction) {
    return transaction.root().reg(key).set(value);
  }));
}

void do_nothing(Cluster& /*cluster*/) {}

class CommandLine : public testing::Test {
 protected:
  CommandLine() { write_scenario(""); }

  void write_scenario(const std::string& more) const {
    std::ofstream(scenario_) << "name = \"mine\"\nduration = \"4s\"\nbuggify = false\n" << more;
  }
  std::string path(const std::string& name) const { return directory_.path() + '/' + name; }
  std::string text_of(const std::string& name) const {
    std::ostringstream text;
    text << std::ifstream(path(name)).rdbuf();
    return text.str();
  }

  static Output run_program(const cli::Program& program, const std::vector<std::string>& words) {
    std::vector<const char*> argv{"app"};
    for (const std::string& word : words) argv.push_back(word.c_str());
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    const int exit_code = cli::run_program(program, static_cast<int>(argv.size()), argv.data());
    return {exit_code, testing::internal::GetCapturedStdout(),
            testing::internal::GetCapturedStderr()};
  }
  Output app(const Script& script, const std::vector<std::string>& words) const {
    return run_program({"app", [&] { return std::make_unique<Scripted>(script); }, is_external_},
                       words);
  }

  TempDirectory directory_;
  const std::string scenario_ = path("mine.toml");
  const std::string json_ = path("out.json");
  bool is_external_ = false;
};

TEST_F(CommandLine, every_spelling_runs_the_seeds_that_it_names) {
  const std::vector<std::pair<std::vector<std::string>, int>> spellings{
      {{scenario_}, 1},
      {{scenario_, "--seeds", "3..5"}, 3},
      {{"run", scenario_, "--seeds", "1..4", "--threads", "2"}, 4},
      {{"campaign", scenario_, "--seed", "9"}, 1},
      {{"campaign", scenario_}, 100}};
  for (auto [words, seeds] : spellings) {
    words.insert(words.end(), {"--json", json_});
    EXPECT_EQ(app(do_nothing, words).exit_code, 0);
    EXPECT_EQ(json::parse(text_of("out.json")).at("seeds"), seeds);
  }
}

TEST_F(CommandLine, a_flag_that_does_not_apply_is_refused) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> refused{
      {{"run", scenario_, "--out", "x"}, "--out"},
      {{"run", scenario_, "--seeds", ""}, "--seeds: it is empty"},
      {{"run", scenario_, "--threads", "2"}, "--threads requires --seeds"},
      {{"run", scenario_, "--from", "1s"}, "--from requires --story"},
      {{"campaign", scenario_, "--story", path("x")}, "--story needs a single --seed"},
      {{"story", scenario_, "--seeds", "1..2"}, "--seeds"},
      {{"replay", scenario_, "--from", "1s"}, "--from requires --story"},
      {{"shrink", scenario_, "--internals"}, "--story"},
      {{"--twice", "replay", scenario_}, "--twice"},
      {{"--seed", "3", "run", scenario_}, "--seed"},
      {{"explore", "two_writes", "--crashes", "1"}, "cannot run your workload"}};
  for (const auto& [words, reason] : refused) {
    const Output output = app(do_nothing, words);
    EXPECT_EQ(output.exit_code, 2) << reason;
    EXPECT_THAT(output.err, AllOf(HasSubstr(reason), HasSubstr("see app ")));
  }
}

TEST_F(CommandLine, a_passing_run_prints_its_own_counts_and_internals_only_on_request) {
  const Script counts = [](Cluster& cluster) { cluster.count("tickets\x1b", 3); };
  const Output plain = app(counts, {scenario_, "--seeds", "1..2"});
  EXPECT_THAT(plain.out, testing::ContainsRegex("tickets\\\\u001b +6\n"));
  EXPECT_EQ(std::ranges::count(plain.out, '\n'), 4) << plain.out;
  EXPECT_THAT(app(counts, {scenario_, "--internals"}).out,
              AllOf(HasSubstr("tickets"), HasSubstr("messages sent"), HasSubstr("never reached")));
}

TEST_F(CommandLine, properties_are_summed_over_the_seeds) {
  int runs = 0;
  const Script checks = [&](Cluster& cluster) {
    ++runs;
    for (int i = 0; i < 2; ++i) {
      cluster.check(PropertyKind::always, "safe", true, "");
      cluster.check(PropertyKind::sometimes, "rare", runs == 2, "");
    }
    cluster.check(PropertyKind::eventually, "live", runs != 3, "it is stuck");
  };
  const Output output =
      app(checks, {scenario_, "--seeds", "1..3", "--threads", "1", "--json", json_});
  EXPECT_EQ(output.exit_code, 1);
  EXPECT_THAT(output.out, AllOf(HasSubstr("always      safe: held in 6 of 6 checks"),
                                HasSubstr("eventually  live: held in 2 of 3 checks"),
                                HasSubstr("sometimes   rare: held in 1 of 3 seeds")));
  EXPECT_THAT(output.err, HasSubstr("seed 3 failed at 1.000 s: it is stuck\n  violated: live\n"
                                    "  replay:   app run " +
                                    scenario_ + " --seed 3\n"));
  const json summary = json::parse(text_of("out.json"));
  EXPECT_EQ(summary.at("properties"), json::parse(R"([
    {"name": "live", "kind": "eventually", "checks": 3, "held": 2, "seeds": 2},
    {"name": "rare", "kind": "sometimes", "checks": 6, "held": 2, "seeds": 1},
    {"name": "safe", "kind": "always", "checks": 6, "held": 6, "seeds": 3}])"));
  EXPECT_EQ(summary.at("failures").at(0).at("check"), "live");
}

TEST_F(CommandLine, a_campaign_exits_with_3_if_no_seed_reaches_a_property_or_state) {
  const Script never = [](Cluster& cluster) {
    cluster.check(PropertyKind::sometimes, "a refund is paid", false, "");
  };
  const Output output = app(never, {scenario_, "--seeds", "1..2"});
  EXPECT_EQ(output.exit_code, 3);
  EXPECT_THAT(output.err, HasSubstr("\"a refund is paid\" held in none"));
  EXPECT_EQ(app(never, {scenario_}).exit_code, 0);
  write_scenario("expects = [\"fault crash\"]");
  EXPECT_EQ(app(do_nothing, {scenario_, "--seeds", "1..2"}).exit_code, 3);
}

TEST_F(CommandLine, twice_names_the_first_step_that_differs) {
  std::atomic<int> hidden_state = 0;
  const Script leaky = [&](Cluster& cluster) {
    cluster.narrate(0, "the same\nticket " + std::to_string(++hidden_state));
  };
  for (std::vector<std::string> words : std::vector<std::vector<std::string>>{
           {"run", scenario_},
           {"replay", scenario_},
           {"run", scenario_, "--seeds", "1..2", "--threads", "1"}}) {
    EXPECT_EQ(app(leaky, words).exit_code, 0);
    words.emplace_back("--twice");
    EXPECT_EQ(app(do_nothing, words).exit_code, 0);
    hidden_state = 0;
    const Output output = app(leaky, words);
    EXPECT_EQ(output.exit_code, 1);
    EXPECT_THAT(output.err,
                AllOf(HasSubstr("seed 1 failed at 1.000 s: two runs differ at trace line "),
                      HasSubstr("first run:  ticket 1\n"), HasSubstr("second run: ticket 2\n"),
                      HasSubstr("--seed 1 --twice")));
  }
}

TEST_F(CommandLine, an_exception_fails_its_seed_in_every_command) {
  const Script in_action = [](Cluster&) { throw std::domain_error("no such flight"); };
  const Script in_transaction = [](Cluster& cluster) {
    (void)cluster.transact(0, "main", "ada", [](Transaction&) -> Status {
      throw std::domain_error("no such flight");
    });
  };
  write_scenario("[core]\nuses_spaces_for = \"1ms\"\n");
  for (const Script& script : {in_action, in_transaction}) {
    for (std::vector<std::string> words : std::vector<std::vector<std::string>>{
             {"run", scenario_, "--seed", "4"},
             {"run", scenario_, "--seeds", "4..5"},
             {"shrink", scenario_, "--seed", "4", "--out", path("small.toml")}}) {
      words.insert(words.end(), {"--json", json_});
      EXPECT_EQ(app(script, words).exit_code, words[0] == "shrink" ? 0 : 1);
      const json failure = json::parse(text_of("out.json")).at("failures").at(0);
      EXPECT_EQ(failure.at("seed"), 4);
      EXPECT_EQ(failure.at("check"), "std::domain_error");
      EXPECT_EQ(failure.at("failure"), "no such flight");
    }
  }
}

TEST_F(CommandLine, an_exception_from_the_constructor_fails_the_seed) {
  const cli::Program program{"app", []() -> std::unique_ptr<Workload> { throw 7; }};
  for (const char* command : {"run", "story"}) {
    const Output output = run_program(program, {command, scenario_, "--story", path("page.html")});
    EXPECT_EQ(output.exit_code, 1);
    EXPECT_THAT(output.err, HasSubstr("seed 1 failed at 0.000 s: the workload threw an exception"));
  }
}

TEST_F(CommandLine, a_call_for_a_node_that_is_down_or_missing_fails_the_seed) {
  write_scenario(R"(fault = [{ kind = "crash", nodes = ["b"], at = "500ms", lasts = "2s" }])");
  const std::vector<std::pair<Script, std::string>> mistakes{
      {[](Cluster& c) { c.durable_at(1, "main", {}); },
       "durable_at() was called for b, which is down"},
      {[](Cluster& c) { c.durable_here(1, "main", {}); }, "durable_here() was called for b"},
      {[](Cluster& c) { c.document(1, "main"); }, "document() was called for b"},
      {[](Cluster& c) { c.shows(1, "main", {}); }, "shows() was called for b"},
      {[](Cluster& c) { c.counters(1); }, "counters() was called for b"},
      {[](Cluster& c) { c.affinity_candidates(1); }, "affinity_candidates() was called for b"},
      {[](Cluster& c) { c.answer_requests(1, "main", {}); }, "answer_requests() was called for b"},
      {[](Cluster& c) { set(c, 1, "k", 1); }, "transact() was called for b"},
      {[](Cluster& c) { c.reachable(3); }, "there is no node with index 3"},
      {[](Cluster& c) { c.node_index("z"); }, "there is no node \"z\""}};
  for (const auto& [script, message] : mistakes) {
    const Output output = app(script, {scenario_, "--seeds", "1..2"});
    EXPECT_EQ(output.exit_code, 1);
    EXPECT_THAT(output.err, AllOf(HasSubstr("seed 2 failed at 1.000 s"), HasSubstr(message)));
  }
}

TEST_F(CommandLine, a_transaction_may_return_busy_itself) {
  const Script refuses = [](Cluster& cluster) {
    const auto committed = cluster.transact(0, "main", "ada", [](Transaction&) -> Status {
      return make_error(ErrorCode::busy, "another worker has the lease");
    });
    cluster.check(PropertyKind::always, "busy",
                  !committed && committed.error().code == ErrorCode::busy, "");
  };
  const Output output = app(refuses, {scenario_});
  EXPECT_EQ(output.exit_code, 0) << output.err;
  EXPECT_THAT(output.out, HasSubstr("busy: held in 1 of 1 check"));
}

void book_twice(Cluster& cluster) {
  cluster.narrate(std::nullopt, "the sale <b>opens</b>\x1b[2J");
  set(cluster, 0, "seat", "ada");
  set(cluster, 0, "rejoin.private", 1);
  set(cluster, 0, std::string(200, 'k') + "\n",
      Value::bytes(std::string("\x82\x00row", 5) + std::string(5'000, 'v')));
  cluster.after(milliseconds(1'500), [&cluster] {
    (void)cluster.transact(1, "main", "", [](Transaction& transaction) -> Status {
      REJOIN_TRY(transaction.root().reg("seat").set("bob"));
      return transaction.root().counter("sold").add(2);
    });
    cluster.check(PropertyKind::always, "one owner", false, "ada and bob have it");
  });
}

TEST_F(CommandLine, a_story_shows_the_application_and_not_the_protocol) {
  write_scenario(R"(fault = [{ kind = "partition", nodes = ["b"], at = "500ms", lasts = "3s" },
                             { kind = "lost_replies", nodes = ["c"], at = "2s", lasts = "1s" }])");
  const Output output = app(book_twice, {"story", scenario_, "--story", path("page.html")});
  EXPECT_EQ(output.exit_code, 1);
  std::size_t at = 0;
  for (const char* line :
       {"b is partitioned from a and c", "the sale <b>opens</b>\\u001b[2J\n",
        "ada writes at a: main /seat (register) = \"ada\"\n", "k\\n (register) = b\"..rowvv",
        "vv\" (5005 bytes)\n",
        "c applies writes from a: ", "c receives requests, but its replies are lost",
        "b writes: main /seat (register) = \"bob\"; main /sold (counter) = 2\n",
        "ada and bob have it. Violated property: one owner.\n"}) {
    at = output.out.find(line, at);
    ASSERT_NE(at, std::string::npos) << line << " is missing in\n" << output.out;
  }
  std::istringstream lines(output.out);
  for (std::string line; std::getline(lines, line);) EXPECT_LT(line.size(), 300U) << line;
  const auto has_no_internals =
      AllOf(Not(HasSubstr("rejoin.members")), Not(HasSubstr("rejoin.private")),
            Not(HasSubstr("events sent")), Not(HasSubstr("own checks")));
  EXPECT_THAT(output.out, has_no_internals);
  EXPECT_THAT(text_of("page.html"),
              AllOf(has_no_internals, HasSubstr("Violated property: one owner."), HasSubstr("bob"),
                    Not(HasSubstr("<b>opens"))));
  EXPECT_THAT(app(book_twice, {"story", scenario_, "--internals"}).out,
              AllOf(HasSubstr("rejoin.members"), HasSubstr("rejoin.private"),
                    HasSubstr("(events sent at")));
}

// Each node sells the last seat if it sees no sale, so a partition sells it twice.
void sell_seats(Cluster& cluster) {
  const auto sold = std::make_shared<std::map<std::uint64_t, int>>();
  for (std::uint64_t step = 1; step <= 100; ++step) {
    cluster.after(milliseconds(500) * step, [&cluster, sold, step] {
      if (cluster.healing() || !cluster.begin_step(0, step)) return;
      const NodeIndex node = cluster.draw_node();
      const std::uint64_t seat = step / 4;
      const std::string key = std::to_string(seat);
      if (!cluster.reachable(node) || cluster.document(node, "main").root().reg(key).get()) return;
      set(cluster, node, key, true);
      cluster.check(PropertyKind::always, "one owner", ++(*sold)[seat] == 1, "sold twice");
    });
  }
}

TEST_F(CommandLine, an_application_shrinks_in_few_runs_and_needs_its_program_to_replay) {
  std::ofstream(scenario_) << R"(
    nodes = 5
    buggify = false
    random_fault = [{ kind = "partition", every = "15s", lasts = ["2s", "10s"] },
                    { kind = "clock_jump", every = "3s", jump = "1s" }])";
  const std::string small = path("small.toml");
  const Output output = app(sell_seats, {"shrink", scenario_, "--seed", "1", "--seconds", "600",
                                         "--out", small, "--json", json_});
  ASSERT_EQ(output.exit_code, 0) << output.err;
  EXPECT_THAT(output.out, HasSubstr("violated: one owner\n  replay:   app replay " + small + '\n'));
  const json shrunk = json::parse(text_of("out.json"));
  EXPECT_EQ(shrunk.at("nodes"), 2);
  EXPECT_EQ(shrunk.at("faults"), 1);
  EXPECT_EQ(shrunk.at("steps"), 2);
  EXPECT_EQ(shrunk.at("complete"), true);
  EXPECT_LT(shrunk.at("runs"), 100);
  EXPECT_THAT(text_of("small.toml"), AllOf(Not(HasSubstr("types")), Not(HasSubstr("[network]"))));

  EXPECT_THAT(app(sell_seats, {"story", small}).out, HasSubstr("Violated property: one owner."));
  EXPECT_THAT(app(do_nothing, {"replay", small}).err, HasSubstr("appears to be fixed"));
  for (const char* command : {"replay", "story", "run", "shrink"}) {
    const Output without = run_program({"rejoin sim"}, {command, small});
    EXPECT_EQ(without.exit_code, 1);
    EXPECT_THAT(without.err, HasSubstr("needs your program"));
  }
}

TEST_F(CommandLine, an_external_workload_runs_once_and_on_the_calling_thread) {
  is_external_ = true;
  int runs = 0;
  const Script fails = [&, process = ::getpid(),
                        thread = std::this_thread::get_id()](Cluster& cluster) {
    if (::getpid() != process) std::abort();
    EXPECT_EQ(std::this_thread::get_id(), thread);
    ++runs;
    cluster.fail("it works", "it does not");
  };
  const std::vector<std::pair<std::vector<std::string>, int>> commands{
      {{"run", scenario_, "--story", path("page.html")}, 1},
      {{"run", scenario_, "--twice"}, 2},
      {{"run", scenario_, "--seeds", "1..8"}, 8},
      {{"replay", scenario_, "--json", json_}, 1},
      {{"story", scenario_, "--story", path("page.html")}, 1},
      {{"shrink", scenario_, "--runs", "1", "--out", path("small.toml")}, 1}};
  for (const auto& [words, expected_runs] : commands) {
    runs = 0;
    const Output output = app(fails, words);
    EXPECT_EQ(runs, expected_runs) << words[0];
    EXPECT_THAT(output.out + output.err,
                AllOf(HasSubstr("violated: it works"), Not(HasSubstr("replay: "))));
  }
  EXPECT_THAT(json::parse(text_of("out.json")).at("trace_hash").get<std::string>(),
              testing::SizeIs(32));
  EXPECT_EQ(app(fails, {"plan", scenario_}).exit_code, 2);
  EXPECT_EQ(app(fails, {scenario_, "--seeds", "1..2", "--threads", "2"}).exit_code, 2);
}

}  // namespace command_line_test
}  // namespace rejoin::simulation
