// Enrolments and revocations at hubs that are partitioned, or restored from a backup.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "fleet_cluster.h"
#include "rejoin/crdt/types/flag.h"

namespace rejoin::node::worlds::core_enrolments_test {

using State = DeviceStatus::State;

class CoreEnrolments : public FleetCluster {
 protected:
  void start_hubs(const std::vector<std::string>& hubs) {
    for (const std::string& hub : hubs) {
      add(hub, hub == hubs[0] ? std::vector<std::string>{} : std::vector{hubs[0]},
          [&](CoreOptions& options) {
            options.devices = {{.names = "shop*", .read = {"s"}, .write = {"{name}"}}};
            options.authenticate = [hub](std::string_view text) {
              return hash_bytes(hub + std::string(text)).to_string();
            };
          });
    }
    w.run_for(seconds(5));
  }
  Status invite_at(const std::string& hub, const std::string& token,
                   const std::string& alias = "") {
    const Now now = w.now_of(hub);
    Status invited = w.core(hub).invite_device(
        "shop", {hub, token, now.wall_millis + 60'000, "", alias}, "", now);
    w.drain(hub);
    return invited;
  }
  void accept_at(const std::string& hub, const std::string& key) {
    ASSERT_TRUE(w.core(hub).enrol_device("shop", key, w.now_of(hub)).ok());
    w.drain(hub);
    w.run_for(seconds(3));
  }
  void enrol_at(const std::string& hub, const std::string& key) {
    ASSERT_TRUE(invite_at(hub, "token for " + key).ok());
    accept_at(hub, key);
  }
  void revoke_at(const std::string& hub) {
    ASSERT_TRUE(w.core(hub).revoke_device("shop", "", w.now_of(hub)).ok());
    w.drain(hub);
    w.run_for(seconds(3));
  }
  void meet() {
    w.heal();
    ASSERT_TRUE(w.converge(devices_space));
    w.run_for(seconds(1));
  }
  // Empty if the hub accepts none.
  std::string accepted_key(const std::string& hub) {
    const DeviceRecord& record = w.core(hub).device_records().at("shop");
    return record.is_revoked ? "" : record.key;
  }
  std::string fetch_proof() {
    w.machines.contains("shop") ? w.start("shop") : add_device("shop");
    EXPECT_TRUE(connects("shop"));
    std::string proof = w.core("shop").grant()->proof;
    w.crash("shop");
    w.run_for(seconds(20));
    return proof;
  }
  void go_back_to(const FakeDisk& backup, bool is_restore) {
    w.crash("hub");
    w.machine("hub").disk = backup;
    if (is_restore) w.machine("hub").options.badge = Badge{.store = 5, .restore = Badge::Restore{}};
    w.start("hub");
    w.run_for(seconds(1));
  }
  bool accepts_proof(const std::string& proof) {
    const bool is_accepted = w.core("hub").prove_enrolment(proof, w.now_of("hub")).ok();
    w.drain("hub");
    return is_accepted;
  }
};

TEST_F(CoreEnrolments, a_revocation_does_not_apply_to_a_concurrent_replacement) {
  start_hubs({"hub", "south"});
  enrol_at("hub", "stolen");
  w.cut("hub", "south");
  enrol_at("hub", "new");
  revoke_at("south");
  meet();
  EXPECT_EQ(accepted_key("hub"), "new");
  EXPECT_EQ(accepted_key("south"), "new");

  revoke_at("south");
  EXPECT_EQ(accepted_key("hub"), "");
}

TEST_F(CoreEnrolments, a_revocation_applies_to_a_concurrent_use_of_the_token_that_it_withdrew) {
  start_hubs({"hub", "south"});
  enrol_at("hub", "first");
  ASSERT_TRUE(invite_at("hub", "leaked").ok());
  meet();
  w.cut("hub", "south");
  revoke_at("south");
  revoke_at("south");
  accept_at("hub", "thief");
  meet();
  EXPECT_EQ(accepted_key("hub"), "");
  EXPECT_EQ(accepted_key("south"), "");
}

TEST_F(CoreEnrolments, a_revocation_by_an_earlier_release_applies_to_the_name) {
  start_hubs({"hub", "south"});
  enrol_at("hub", "stolen");
  w.cut("hub", "south");
  revoke_at("south");
  enrol_at("hub", "new");
  meet();
  const auto revoke_by_name = [](Transaction& t) {
    return t.root().map("shop").flag("revoked").set(true);
  };
  w.write("south", revoke_by_name, devices_space);
  meet();
  EXPECT_EQ(accepted_key("hub"), "");
}

TEST_F(CoreEnrolments, a_later_enrolment_wins_although_its_hub_has_an_earlier_time) {
  start_hubs({"hub", "south"});
  w.machine("hub").clock_skew_millis = 30'000;
  enrol_at("hub", "first");
  const std::uint64_t first = w.core("south").device_records().at("shop").serial;
  enrol_at("south", "second");
  EXPECT_EQ(accepted_key("hub"), "second");
  EXPECT_GT(w.core("hub").device_records().at("shop").serial, first);
}

TEST_F(CoreEnrolments, a_restored_hub_accepts_only_the_proof_of_a_later_enrolment) {
  start_hubs({"hub"});
  enrol_at("hub", "first");
  const FakeDisk backup = w.machine("hub").disk;
  enrol_at("hub", "second");
  const std::string second = fetch_proof();
  enrol_at("hub", "third");
  const std::string third = fetch_proof();

  go_back_to(backup, false);
  EXPECT_FALSE(accepts_proof(third)) << "only a restored hub takes proofs";
  go_back_to(backup, true);
  ASSERT_EQ(accepted_key("hub"), "first");
  for (std::size_t at = 0; at < third.size(); ++at) {
    std::string forged = third;
    forged[at] ^= 1;
    EXPECT_FALSE(accepts_proof(forged)) << at;
    EXPECT_FALSE(accepts_proof(third.substr(0, at))) << at;
  }
  EXPECT_TRUE(accepts_proof(third));
  EXPECT_FALSE(accepts_proof(second));
  EXPECT_EQ(accepted_key("hub"), "third");
}

TEST_F(CoreEnrolments, a_revocation_after_the_restore_refuses_earlier_proofs) {
  start_hubs({"hub"});
  enrol_at("hub", "first");
  const FakeDisk backup = w.machine("hub").disk;
  enrol_at("hub", "stolen");
  const std::string proof = fetch_proof();
  go_back_to(backup, true);
  revoke_at("hub");
  EXPECT_FALSE(accepts_proof(proof));
  EXPECT_EQ(accepted_key("hub"), "");
}

TEST_F(CoreEnrolments, a_name_whose_space_was_deleted_needs_an_alias) {
  start_hubs({"hub"});
  enrol_at("hub", "first");
  Core& hub = w.core("hub");
  ASSERT_TRUE(hub.delete_space("shop", "", w.now_of("hub")).ok());
  ASSERT_TRUE(hub.remove_device("shop", "", w.now_of("hub")).ok());
  EXPECT_TRUE(hub.devices(w.now_of("hub")).empty());
  EXPECT_EQ(accepted_key("hub"), "");

  EXPECT_FALSE(invite_at("hub", "token").ok());
  EXPECT_FALSE(invite_at("hub", "token", "kiosk").ok()) << "no rule matches it";
  ASSERT_TRUE(invite_at("hub", "token", "shop-b").ok());
  EXPECT_EQ(hub.devices(w.now_of("hub")).at(0).state, State::invited);
  accept_at("hub", "second");
  enrol_at("hub", "its replacement");
  add_device("shop");
  ASSERT_TRUE(connects("shop"));
  EXPECT_EQ(w.core("shop").grant()->permissions.write, std::vector<std::string>{"shop-b"});
}

}  // namespace rejoin::node::worlds::core_enrolments_test
