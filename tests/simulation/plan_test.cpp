// The figures of a plan, in deployments so simple that they can be worked out by hand.
#include "rejoin/simulation/plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "measure/histogram.h"
#include "rejoin/simulation/link_trace.h"

namespace rejoin::simulation {
namespace plan_test {

using nlohmann::json;
using testing::HasSubstr;
using testing::Not;
using namespace std::chrono_literals;

// Two shops, 100 ms from two hubs. More keys of the agents may follow, and then more tables.
Scenario shops(const std::string& more = "") {
  return Scenario::from_toml(R"(
    duration = "10m"
    network = { spread = 0, delay = "10ms" }
    disk = { sync = "1ms", spread = 0 }
    provider.near = { delay = "100ms" }
    provider.far = { delay = "2s" }
    group = [{ name = "cloud", nodes = ["eu", "us"], reaches = "cloud" },
             { name = "shop", count = 2, reaches = "cloud", provider = "near", metered = true }]
    [[agents]]
    at = "shop"
    opens = "1m"
    every = "10s"
    turn_bytes = 1000
  )" + more)
      .value();
}

std::string fault(const std::string& kind, const std::string& at, const std::string& lasts) {
  return "\n[[fault]]\nnodes = ['shop1']\nkind = '" + kind + "'\nat = '" + at + "'\n" +
         (kind == "clock_jump" ? "jump = '" : "lasts = '") + lasts + "'\n";
}

json tables_of(const Scenario& scenario, const PlanOptions& options = {}) {
  const Report report = plan(scenario, options).value();
  EXPECT_TRUE(report.ok) << report.text;
  return json::parse(report.json).at("tables");
}

json way(const json& tables, const char* from, const char* at) {
  for (const json& row : tables.at("delays_by_pair")) {
    if (row.at("from") == from && row.at("at") == at) return row;
  }
  return {};
}

// Of a program's own: one register, set at these nodes and times.
using Writes = std::vector<std::pair<std::string, Duration>>;
class Setter final : public Workload {
 public:
  explicit Setter(Writes writes) : writes_(std::move(writes)) {}
  void start(Cluster& cluster) override {
    for (const auto& write : writes_) {
      cluster.after(write.second, [&cluster, &write] {
        const auto set = [&](Transaction& t) { return t.root().reg("price").set(write.first); };
        EXPECT_TRUE(cluster.transact(cluster.node_index(write.first), "main", "till", set).ok());
      });
    }
  }

 private:
  Writes writes_;
};
PlanOptions setting(const Writes& writes) {
  return {.workload = [=] { return std::make_unique<Setter>(writes); }};
}

TEST(Plan, a_write_is_visible_after_one_sync_and_one_way) {
  const json tables = tables_of(shops());
  for (const char* hub : {"eu", "us"})
    EXPECT_NEAR(way(tables, "shop1", hub).at("p50_s"), 0.101, 0.002);
  EXPECT_GT(way(tables, "shop1", "shop2").at("p50_s"), 0.2);
  EXPECT_TRUE(way(tables, "eu", "us").is_null()) << "agents write in shops alone";
}

TEST(Plan, all_links_of_a_place_wait_for_its_one_radio) {
  Scenario scenario = shops("kept_at = 'cloud'");
  scenario.deployment->providers["near"].up_bandwidth = 5'000;
  const json tables = tables_of(scenario);
  const double first = way(tables, "shop1", "eu").at("p50_s");
  const double second = way(tables, "shop1", "us").at("p50_s");
  EXPECT_GT(first, 0.2);
  EXPECT_NEAR(second - 0.1, 2 * (first - 0.1), 0.05);
  EXPECT_TRUE(way(tables, "shop1", "shop2").is_null());
}

TEST(Plan, a_gap_in_one_direction_holds_up_the_other) {
  Scenario scenario = shops("kept_at = 'cloud'");
  scenario.deployment->agents[0].every = 1s;
  EXPECT_LT(way(tables_of(scenario), "shop1", "eu").at("p99_s"), 0.2);
  std::string lines;  // nothing for 3 s of 30
  for (int ms = 3'000; ms <= 30'000; ms += 5) lines += std::to_string(ms) + '\n';
  scenario.deployment->providers["near"].down = {
      "gaps", std::make_shared<LinkTrace>(LinkTrace::parse(lines, "gaps").value())};
  EXPECT_GT(way(tables_of(scenario), "shop1", "eu").at("p99_s"), 1);
}

TEST(Plan, nodes_behind_one_radio_talk_without_it_and_pay_together) {
  Scenario scenario = shops();
  scenario.deployment->groups[1].one_radio = true;
  scenario.deployment->groups[1].reaches = {"shop", "eu"};
  const json tables = tables_of(scenario);
  EXPECT_LT(way(tables, "shop1", "shop2").at("p50_s"), 0.002);
  double crossing = 0;
  for (const json& link : tables.at("bytes_by_link")) {
    const std::string from = link.at("from"), to = link.at("to");
    if (from.starts_with("shop") != to.starts_with("shop"))
      crossing += link.at("bytes").get<double>();
  }
  EXPECT_NEAR(tables.at("bytes_by_node").back().at("bytes"), crossing * (24h / 10min), 1);
}

// scripts/bench idle counts 273 bytes a minute between real nodes.
TEST(Plan, an_idle_link_costs_what_a_real_one_does) {
  const json tables =
      tables_of(Scenario::from_toml("nodes = 2\nduration = '2d'").value(), setting({}));
  EXPECT_NEAR(tables.at("bytes_by_node")[0].at("bytes").get<double>() / (24 * 60), 273, 30);
  EXPECT_EQ(tables.at("bytes_by_link").size(), 4u) << "two directions, two days";
}

TEST(Plan, links_of_any_delay_fall_idle_whatever_the_clocks_show) {
  for (const Duration delay : {40ms, 400ms, 700ms, 2'000ms}) {
    for (const char* jump : {"0s", "5m", "-24h"}) {
      Scenario scenario = shops(fault("clock_jump", "1m", jump));
      scenario.duration = 24h;
      scenario.deployment->providers["near"].delay = {delay, delay};
      EXPECT_LT(tables_of(scenario, setting({})).at("providers")[0].at("most_bytes"), 400'000)
          << delay.count() << " us, " << jump;
    }
  }
}

TEST(Plan, agents_write_at_their_opening_hours_also_over_midnight) {
  Scenario scenario = shops();
  scenario.duration = 24h;
  Agents& agents = scenario.deployment->agents[0];
  agents.opens = 23h;
  agents.closes = 1h;
  agents.every = 2min;
  const json tables = tables_of(scenario);
  for (const json& slice : tables.at("delays_over_time")) {
    const bool is_open = slice.at("at_s") < 3'600 || slice.at("at_s") >= 23 * 3'600;
    EXPECT_EQ(slice.at("max_s").is_null(), !is_open) << slice;
  }
}

TEST(Plan, the_state_grows_by_the_turns_that_are_kept) {
  const json all = tables_of(shops("turns = 2"));
  const json few = tables_of(shops("turns = 2\nkeep = '1s'"));
  const double turns = all.at("delays_by_group")[0].at("arrivals").get<double>() / 2;
  const json& hub = all.at("footprints_by_node")[0];
  EXPECT_NEAR(hub.at("disk_bytes").get<double>() / turns, 1'200, 200);
  EXPECT_LT(few.at("footprints_by_node")[0].at("memory_bytes").get<double>() + turns * 500,
            hub.at("memory_bytes"));
}

TEST(Plan, a_cut_holds_writes_up_until_the_nodes_agree) {
  const json tables = tables_of(shops(fault("partition", "2m", "3m")),
                                setting({{"shop1", 1min}, {"shop1", 3min}, {"shop1", 4min}}));
  ASSERT_EQ(tables.at("cuts").size(), 1u);
  const json& cut = tables.at("cuts")[0];
  EXPECT_EQ(cut.at("outcome"), "converged");
  EXPECT_EQ(cut.at("commits_behind"), 2);
  const json last = way(tables, "shop1", "shop2");
  EXPECT_NEAR(last.at("max_with_cuts_s"), 120 + cut.at("took_s").get<double>(), 0.5);
  EXPECT_LT(last.at("max_s"), 2);
}

TEST(Plan, a_lost_disk_takes_what_no_other_node_had) {
  const PlanOptions writes =
      setting({{"shop1", 1min}, {"shop1", 3min}, {"shop1", 200s}, {"shop1", 5min}});
  const json tables =
      tables_of(shops(fault("partition", "2m", "4m") + fault("disk_loss", "4m", "1s")), writes);
  EXPECT_EQ(tables.at("losses"), json::parse(R"([{"seed": 1, "node": "shop1", "at_s": 240,
      "commits": 2, "acknowledged": 2, "written_at": "shop1", "since_s": 180, "authors": "till"}])"));
  EXPECT_EQ(way(tables, "shop1", "eu").at("never"), 2);
  EXPECT_EQ(tables.at("cuts")[1].at("outcome"), "still partitioned");
  EXPECT_EQ(tables_of(shops(fault("disk_loss", "4m", "1s")), writes)["losses"][0]["commits"], 0);
  const json crash =
      tables_of(shops(fault("disk_failure", "190s", "1m") + fault("crash", "4m", "1m")),
                setting({{"shop1", 200s}}))["losses"][0];
  EXPECT_EQ(crash.at("commits"), 1);
  EXPECT_EQ(crash.at("acknowledged"), 0);
}

TEST(Plan, a_wrong_clock_wins_only_against_a_write_that_did_not_see_it) {
  const PlanOptions writes = setting({{"shop1", 3min}, {"shop2", 4min}});
  const std::string ahead = fault("clock_jump", "1m", "1h"), cut = fault("partition", "2m", "3m");
  EXPECT_TRUE(tables_of(shops(ahead), writes).at("clock_wins").empty());
  EXPECT_TRUE(tables_of(shops(cut), writes).at("clock_wins").empty());
  const json wins = tables_of(shops(ahead + cut), writes).at("clock_wins");
  ASSERT_EQ(wins.size(), 1u);
  EXPECT_EQ(wins[0].at("winner"), "shop1");
  EXPECT_EQ(wins[0].at("later_s"), 60);
}

TEST(Plan, each_kind_of_goal_is_met_or_fails_the_run_and_says_by_how_much) {
  const std::string before =
      fault("partition", "2m", "4m") + fault("disk_loss", "4m", "1s") + "[[goal]]\n";
  for (const auto& [met, missed] : std::map<std::string, std::string>{
           {"visible_within = '9s'\nwhile_connected = true", "visible_within = '9s'\nshare = 0.8"},
           {"bytes_a_day = '1 GB'", "bytes_a_day = '1MB'\nat = 'shop'"},
           {"agree_within = '1m'", "agree_within = '100ms'"},
           {"lost_commits = 100", "lost_commits = 0"}}) {
    EXPECT_EQ(run(shops(before + met), {.seed = 1}).failure, "");
    const RunResult result = run(shops(before + missed), {.seed = 1});
    EXPECT_EQ(result.promise, Promise::goal) << missed;
    EXPECT_THAT(result.failure, HasSubstr(" over the limit"));
  }
  const Report empty = plan(shops("[[goal]]\nvisible_within = '1h'\nfrom = 'eu'")).value();
  EXPECT_FALSE(empty.ok);
  EXPECT_THAT(empty.text, HasSubstr("no writes were made"));
}

TEST(Plan, a_comparison_says_which_provider_will_do) {
  const Report report =
      compare({shops("[[goal]]\nvisible_within = '1s'\nat = 'cloud'")}, {1, 2}).value();
  EXPECT_TRUE(report.ok);
  EXPECT_THAT(report.text, HasSubstr("near is suitable"));
  EXPECT_THAT(report.text, HasSubstr("far is not suitable"));
  EXPECT_NEAR(json::parse(report.json)["tables"]["comparison"][0].at("far"), 2, 0.03);
  const json twice = json::parse(compare({shops(), shops()}, {1, 2}).value().json);
  for (const json& row : twice.at("tables").at("comparison")) {
    EXPECT_EQ(row.at("scenario 1"), row.at("scenario 2"));
  }
}

TEST(Plan, names_stay_text_in_every_form) {
  Scenario scenario = shops();
  scenario.deployment->groups[0].name = "=</script>,\"\x1b";
  for (Group& group : scenario.deployment->groups) group.reaches = {"eu"};
  const Report report = plan(scenario).value();
  EXPECT_THAT(report.page, Not(HasSubstr("=</script>")));
  EXPECT_THAT(report.text, Not(HasSubstr("\x1b")));
  EXPECT_THAT(report.csv.at("bytes_by_group"), HasSubstr("\n\"'=</script>,\"\"\x1b\","));
}

TEST(Plan, percentiles_are_at_most_one_percent_above_the_exact_ones) {
  Random random(1);
  Histogram histogram;
  std::vector<Duration> all;
  while (all.size() < 1'000) histogram.add(all.emplace_back(random.log_uniform(0, 1ull << 40)));
  std::ranges::sort(all);
  for (std::uint32_t share = 1; share <= 100; ++share) {
    const Duration exact = all[share * 10 - 1], told = histogram.percentile(percent(share));
    EXPECT_TRUE(told >= exact && told <= exact * 1.01) << share;
  }
}

}  // namespace plan_test
}  // namespace rejoin::simulation
