// A late report makes a node reconcile a space in which its peer lacks nothing.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "core_world.h"

namespace rejoin::node::worlds::core_late_report_test {

using std::chrono::seconds;

void expect_other_space_to_converge(bool delivers_digests) {
  const auto adjust = [](CoreOptions& options) {
    options.outgoing_transfers_max = options.compare_from_bytes = options.recent_bytes_max = 1;
  };
  World w(1);
  w.add_mesh({"a", "b"}, adjust, {{"s", true}, {"other", true}});
  fill(w, "a", 100);
  w.run_for(seconds(5));
  transport::Message late;
  w.tap = [&](const std::string& from, const Send& send) {
    if (from == "b") late = transport::decode(send.bytes).value();
    const std::string_view kind = send.kind;
    return from == "b" ? delivers_digests || kind != "digests" : kind != "events";
  };
  w.run_for(seconds(5));
  transport::ClockReport report;
  report.space = "s";
  report.applied = report.durable = w.document("b").clock();
  report.state = w.document("b").hash();
  report.puzzled = true;
  late.body = report;
  for (int i = 0; i < 2; ++i) w.deliver("b", "a", transport::encode(late));
  w.put("b", "own", 1, "other");
  for (int i = 0; i < 200; ++i) w.put("a", "key", i, "other");

  EXPECT_TRUE(w.converge("other", seconds(10)));
  EXPECT_EQ(w.core("a").counters().comparisons, 1U);
  EXPECT_LE((w.messages_sent[{"a", "sketch"}]), delivers_digests ? 2U : 3U);
}

TEST(CoreLateReport, a_needless_reconciliation_does_not_block_other_spaces) {
  expect_other_space_to_converge(true);
}

TEST(CoreLateReport, a_needless_reconciliation_ends_without_an_equal_digest) {
  expect_other_space_to_converge(false);
}

}  // namespace rejoin::node::worlds::core_late_report_test
