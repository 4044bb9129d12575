// A fixture with the cores "a" and "b". It is the host of the attachment protocol on "a".
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "../replication/core_world.h"
#include "attachments/host.h"
#include "attachments/memory_files.h"

namespace rejoin::node::attachments {

class TwoNodes : public ::testing::Test, Host {
 protected:
  TwoNodes() {
    w.add_mesh({"a", "b"}, [](CoreOptions& options) {
      options.members = {"a", "b"};
      options.forget_after = std::chrono::seconds(10);
    });
  }

  Host& host() { return *this; }

  worlds::World w{1};
  std::shared_ptr<simulation::MemoryFiles> disk = std::make_shared<simulation::MemoryFiles>();
  std::optional<Clock> history_start;
  bool expects_warnings = false;

 private:
  Micros now() override { return w.now; }
  Status with_core(const std::function<void(Core&, Now)>& work) override {
    work(w.core("a"), w.now_of("a"));
    w.drain("a");
    return {};
  }
  std::shared_ptr<Files> files(const std::string& /*space*/) override { return disk; }
  bool has_history_before(const std::string& /*space*/, const Clock& version) override {
    return history_start && !history_start->includes(version);
  }
  void log(LogEntry entry) override { EXPECT_TRUE(expects_warnings) << entry.message; }
};

}  // namespace rejoin::node::attachments
