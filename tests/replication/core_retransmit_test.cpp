// The backoff between retransmissions of chunks and sketches.
#include <gtest/gtest.h>

#include <string>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_retransmit_test {

using std::chrono::seconds;

// Leaves b so far behind a that it needs a reconciliation and then a transfer.
void diverge(World& w, microseconds latency) {
  w.network.latency_min = w.network.latency_max = latency;
  w.add_mesh({"a", "b"}, [](CoreOptions& o) {
    o.member_away_after = seconds(10);
    o.recent_bytes_max = 1;
    o.compare_from_bytes = 1;
  });
  fill(w, "a", 100);
  // The round-trip estimate at most doubles with each sample.
  for (int i = 0; i < 10; ++i) {
    w.put("a", "x", i);
    w.run_for(seconds(5));
  }
  ASSERT_TRUE(w.converge());
  w.cut("a", "b");
  w.write("a", [](Transaction& t) { return t.root().remove("x", Type::reg); });
  fill(w, "a", 5);
  w.run_for(seconds(30));
  w.heal();
}

// Drops the first four messages of `kind`, and expects each retransmission within the limit.
void expect_bounded_backoff(const std::string& kind) {
  World w(1);
  ASSERT_NO_FATAL_FAILURE(diverge(w, seconds(1)));
  int sent = 0;
  w.tap = [&](const std::string&, const Send& send) { return send.kind != kind || ++sent > 4; };
  ASSERT_TRUE(w.run_until([&] { return sent > 0; }));
  const microseconds limit = CoreOptions().transfer_timeout / 4 + milliseconds(100);
  for (int lost = 1; lost <= 4; ++lost) {
    ASSERT_EQ(sent, lost);
    // Other work in the space must not postpone the retransmission.
    w.run_for(seconds(2));
    w.put("b", "y", lost);
    ASSERT_TRUE(w.run_until([&] { return sent > lost; }, limit - seconds(2))) << lost << " lost";
  }
  EXPECT_TRUE(w.converge());
  EXPECT_EQ(w.core("a").counters().transfers_abandoned, 0u);
  w.check_everything();
}

TEST(CoreRetransmit, chunk_backoff_is_bounded_on_a_slow_link) { expect_bounded_backoff("chunk"); }

TEST(CoreRetransmit, sketch_backoff_is_bounded_on_a_slow_link) { expect_bounded_backoff("sketch"); }

}  // namespace core_retransmit_test
}  // namespace rejoin::node::worlds
