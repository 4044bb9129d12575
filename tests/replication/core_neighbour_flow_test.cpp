// Setting up a link between neighbours must not depend on that link's flow control.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "core_world.h"

namespace rejoin::node::worlds::core_neighbour_flow_test {

TEST(CoreNeighbourFlow, a_repeated_request_is_accepted_while_the_window_is_full) {
  World w(1);
  std::string request;
  w.tap = [&](const std::string& from, const Send& send) {
    const std::string_view kind = send.kind;
    if (from == "b" && kind == "neighbour" && request.empty()) request = send.bytes;
    return true;
  };
  const auto adjust = [](CoreOptions& options) { options.overlay.emplace(); };
  w.add("a", {}, adjust, {{members_space, true}, {"s", true}});
  w.add("b", {"a"}, adjust, {{members_space, true}, {"s", true}});
  w.run_for(std::chrono::seconds(5));

  int answers = 0;
  w.tap = [&](const std::string& from, const Send& send) {
    if (from == "a" && std::string_view(send.kind) == "neighbour") ++answers;
    return false;
  };
  std::string incompressible;
  while (incompressible.size() < 200'000) incompressible += std::to_string(w.dice.next());
  w.put("a", "large", Value(incompressible));
  w.run_for(milliseconds(50));
  w.deliver("b", "a", request);
  w.run_for(milliseconds(50));
  EXPECT_EQ(answers, 1);
}

}  // namespace rejoin::node::worlds::core_neighbour_flow_test
