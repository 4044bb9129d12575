// Cores that share a text, of which a part is removed: when do they forget it?
#pragma once

#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

class TextCluster : public ::testing::Test {
 protected:
  // A letter a member, and whom it dials.
  void start(const std::map<std::string, std::vector<std::string>>& peers) {
    for (const auto& [name, own] : peers) {
      w.add(name, own, [&](CoreOptions& o) {
        for (const auto& member : peers) o.members.push_back(member.first);
        adjust(o);
      });
    }
    write_text();
  }
  void start_line() { start({{"a", {"b"}}, {"b", {"a", "c"}}, {"c", {"b"}}}); }
  void start_overlay(int members) {
    w.check_gate = false;
    for (int i = 0; i < members; ++i) join(std::string(1, static_cast<char>('a' + i)), "a");
    w.run_for(minutes(1));
    write_text();
  }
  void join(const std::string& name, const std::string& seed) {
    w.add(name, name == seed ? std::vector<std::string>{} : std::vector{seed},
          [&](CoreOptions& o) {
            o.overlay = overlay;
            adjust(o);
          },
          {{"s", true}, {members_space, true}});
  }
  void adjust(CoreOptions& o) const {
    o.forget_after = forget_after;
    o.idle_interval = defaults::idle_interval;
  }
  void write_text() {
    insert("a", 0, "abcdef");
    ASSERT_TRUE(w.converge());
    w.run_for(minutes(2));
  }
  void insert(const std::string& name, std::size_t at, const std::string& text) {
    w.write(name, [&](Transaction& t) { return t.root().text("t").insert(at, text); });
  }
  void erase_middle(const std::string& name = "a") {
    w.write(name, [](Transaction& t) { return t.root().text("t").remove(1, 4); });
  }
  std::size_t have_forgotten() {
    return static_cast<std::size_t>(std::ranges::count_if(w.machines, [](const auto& named) {
      return named.second.core && named.second.core->counters().elements_forgotten > 0;
    }));
  }
  bool all_forget(microseconds within = minutes(5)) {
    return w.run_until([&] { return have_forgotten() == w.machines.size(); }, within);
  }
  void expect_everywhere(const std::string& text) {
    ASSERT_TRUE(w.converge()) << w.describe();
    w.check_everything();
    EXPECT_EQ(w.document("a").root().text("t").to_string(), text);
  }
  void restart(const std::string& name) {
    w.crash(name);
    w.start(name);
  }
  void take_out(const std::string& member, const std::string& at = "a") {
    ASSERT_TRUE(w.core(at).remove_member(member, "operator", w.now_of(at)).ok());
    w.drain(at);
  }
  void replace(const std::string& name) {
    w.crash(name);
    w.machine(name).disk = FakeDisk();
    w.start(name);
  }

  microseconds forget_after = seconds(5);
  std::optional<OverlayOptions> overlay = OverlayOptions{};  // of those that join
  World w{1};
};

}  // namespace rejoin::node::worlds
