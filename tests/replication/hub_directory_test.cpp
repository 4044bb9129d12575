#include "common/hub_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rejoin::node::hub_directory_test {

using testing::ElementsAre;

class Hubs : public testing::Test {
 protected:
  Hubs() {
    options_.name = "shop";
    options_.peers = {"north"};
    options_.public_keys = {{"north", {"n"}}, {"shop", {"own"}}};
  }

  const KnownHub north_{"tcp://north:1", {"n"}};
  const KnownHub south_{"tcp://south:1", {"s"}};
  CoreOptions options_;
  HubDirectory hubs_{options_};
};

TEST_F(Hubs, a_list_adds_and_removes_hubs) {
  EXPECT_TRUE(hubs_.update({{{"north", north_}, {"south", south_}}, {}}));
  EXPECT_THAT(hubs_.names(), ElementsAre("north", "south"));
  EXPECT_FALSE(hubs_.update({{{"north", north_}, {"south", south_}}, {}}));
  EXPECT_TRUE(hubs_.update({{{"south", south_}}, {}}));
  EXPECT_EQ(hubs_.all(), (KnownHubs{{"south", south_}}));
  EXPECT_FALSE(hubs_.update({}));  // from an earlier release
  EXPECT_THAT(hubs_.names(), ElementsAre("south"));
}

TEST_F(Hubs, an_unlisted_hub_stays_while_its_key_is_accepted) {
  hubs_.update({{{"south", south_}}, {hash_of_key("n")}});
  EXPECT_THAT(hubs_.names(), ElementsAre("north", "south"));
  hubs_.update({{{"north", north_}}, {hash_of_key("s")}});
  EXPECT_EQ(hubs_.all(), (KnownHubs{{"north", north_}, {"south", south_}}));
}

TEST_F(Hubs, a_configured_hub_has_two_endpoints) {
  hubs_.update({{{"north", north_}, {"south", south_}}, {}});
  EXPECT_EQ(hubs_.endpoint_of("north", false), "");
  EXPECT_EQ(hubs_.endpoint_of("north", true), north_.endpoint);
  EXPECT_EQ(hubs_.endpoint_of("south", false), south_.endpoint);
}

TEST_F(Hubs, a_rotation_or_a_new_name_replaces_the_configured_key) {
  hubs_.update({{{"renamed", north_}}, {}});
  EXPECT_THAT(hubs_.names(), ElementsAre("renamed"));
  hubs_.update({{{"north", {north_.endpoint, {"new"}}}}, {}});
  EXPECT_THAT(hubs_.all().at("north").keys, ElementsAre("new"));
}

TEST_F(Hubs, an_edit_of_the_configuration_takes_effect) {
  hubs_.update({{{"south", south_}}, {}});
  options_.public_keys["north"] = {"replaced"};
  EXPECT_THAT(hubs_.names(), ElementsAre("north", "south"));
}

TEST_F(Hubs, a_stored_directory_is_restored_whole_or_not_at_all) {
  hubs_.update({{{"south", south_}}, {}});
  const std::string bytes = hubs_.encoded();
  HubDirectory restored(options_);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    restored.restore(bytes.substr(0, size));
    EXPECT_THAT(restored.names(), ElementsAre("north")) << size;
  }
  restored.restore(bytes);
  EXPECT_EQ(restored.all(), hubs_.all());
}

}  // namespace rejoin::node::hub_directory_test
