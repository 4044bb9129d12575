// Scenarios that take their options from node.toml files, and files of an earlier format.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "../node/temp_directory.h"
#include "rejoin/simulation/console.h"
#include "rejoin/simulation/run.h"

namespace rejoin::simulation::node_configs_test {

using ::testing::HasSubstr;

class NodeConfigs : public ::testing::Test {
 protected:
  // Returns a hub and three shops. The arguments are further lines of their files.
  Result<Scenario> fleet(const std::string& hub, const std::string& shop) {
    save("hub.toml", "name = 'hub'\nlisten = 'tcp://127.0.0.1:7000'\n" + hub + "\n[overlay]\n");
    save("shop.toml", "name = 'shop'\nlisten = ''\noverlay.leaf = true\n" + shop +
                          "\n[peers]\nhub = 'tcp://127.0.0.1:7000'\n");
    return load();
  }
  Result<Scenario> load() {
    return Scenario::from_toml_file(save("fleet.toml", R"(
      duration = "10s"
      converge_within = "30s"
      group = [{name = "shop", count = 3}]
      config = {hub = "hub.toml", shop = "shop.toml"}
    )"));
  }
  std::string save(const std::string& name, const std::string& text) {
    std::string path = folder_.path() + "/" + name;
    std::ofstream(path) << text;
    return path;
  }

 private:
  TempDirectory folder_;
};

TEST_F(NodeConfigs, define_the_nodes_and_survive_being_written_out) {
  const Result<Scenario> scenario = fleet("", "metered = true");
  ASSERT_TRUE(scenario.ok()) << scenario.error().to_string();
  EXPECT_THAT(scenario->nodes, ::testing::ElementsAre("shop1", "shop2", "shop3", "hub"));
  const RunResult result = run(*scenario, {});
  EXPECT_TRUE(result.ok) << result.failure;

  Result<Scenario> again = Scenario::from_toml(scenario->to_toml(), scenario->source);
  ASSERT_TRUE(again.ok()) << again.error().to_string();
  EXPECT_EQ(*again, *scenario);
}

TEST_F(NodeConfigs, a_leaf_limit_that_is_too_low_fails_the_run) {
  ASSERT_TRUE(fleet("", "").ok());
  save("hub.toml", "name = 'hub'\nlisten = 'tcp://127.0.0.1:7000'\noverlay.leaves_max = 2\n");
  const RunResult result = run(*load(), {});
  EXPECT_EQ(result.promise, Promise::convergence);
  EXPECT_GT(result.counts.at("leaves refused"), 0U);
}

TEST_F(NodeConfigs, another_cluster_name_fails_the_run) {
  EXPECT_THAT(run(*fleet("", "cluster = 'typo'"), {}).failure, HasSubstr("cluster 'typo'"));
}

TEST_F(NodeConfigs, a_key_on_one_side_only_fails_the_run) {
  const RunResult result = run(*fleet("key_file = '/etc/rejoin/cluster.key'", ""), {});
  EXPECT_EQ(result.promise, Promise::convergence);
  EXPECT_GT(result.counts.at("connections refused"), 0U);
}

TEST_F(NodeConfigs, errors_name_the_file_and_the_key) {
  EXPECT_THAT(fleet("metred = true", "").error().to_string(), HasSubstr("hub.toml:3"));
  EXPECT_THAT(fleet("peers.tokyo = 'tcp://127.0.0.2:7000'", "").error().to_string(),
              HasSubstr("config.hub: peers: there is no node \"tokyo\""));
}

TEST(EarlierFormat, runs_with_a_warning) {
  const auto scenario = Scenario::from_toml("format = 1\nseed = 7\nduration = '1s'", "old.toml");
  ASSERT_TRUE(scenario.ok()) << scenario.error().to_string();
  ::testing::internal::CaptureStderr();
  print_warnings(*scenario);
  EXPECT_THAT(::testing::internal::GetCapturedStderr(),
              HasSubstr("old.toml has format 1; this build has format 2"));
  EXPECT_TRUE(run(*scenario, {}).ok);
}

}  // namespace rejoin::simulation::node_configs_test
