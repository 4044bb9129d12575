// When a node must keep its copy, in races that seeds of the simulator seldom reach.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "attachments/cache.h"
#include "attachments/candidates.h"
#include "attachments/collector.h"
#include "attachments/content.h"
#include "attachments/space_sync.h"
#include "two_nodes.h"

namespace rejoin::node::attachments::retention_test {

using std::chrono::seconds;

// Node "a" has the content, and no room for it in its cache. No value refers to it.
class Retention : public TwoNodes {
 protected:
  void SetUp() override {
    load_holdings();
    Upload upload(disk, 1);
    ASSERT_TRUE(upload.write("content").ok());
    reference = upload.finish().value();
    ASSERT_TRUE(holdings->adopt(reference, upload.name()).ok());
    renew_at("b");
    list_as_holder("b");
  }

  void load_holdings() {
    holdings = std::make_unique<Holdings>(host(), w.core("a").options(), "s",
                                          AttachmentRule{.on_demand = true, .cache_bytes = 1});
    fetcher = std::make_unique<Fetcher>(*holdings);
    ASSERT_TRUE(holdings->load().ok());
  }
  bool is_collected_after_restart(seconds uptime) {
    load_holdings();
    Collector collector(*holdings, *fetcher);
    const auto is_collected = [&] {
      collector.tick();
      return !holdings->has(reference);
    };
    return w.run_until(is_collected, uptime);
  }
  Status save_candidates(ScanInterval scan, bool includes_reference = false) {
    Candidates candidates(*holdings);
    if (includes_reference) candidates.add_next(attachment_id(reference));
    return candidates.replace(std::move(scan));
  }
  Clock clock() { return w.core("a").document("s").clock_with_retired(); }
  void renew_at(const std::string& node) {
    w.write(node, [&](Transaction& t) { return renew_entry(t, reference); });
    ASSERT_TRUE(w.converge());
  }
  void list_as_holder(const std::string& node) {
    w.write(node, [&](Transaction& t) { return add_holder(t, reference, node); });
    ASSERT_TRUE(w.converge());
  }
  bool is_evicted_after(Message::Kind answer) {
    Cache cache(*holdings, *fetcher);
    cache.changed();
    w.run_for(2 * holdings->options().peer_timeout);
    cache.tick();
    cache.on_confirmation("b", reference, answer);
    return !holdings->has(reference);
  }

  std::unique_ptr<Holdings> holdings;
  std::unique_ptr<Fetcher> fetcher;
  Reference reference;
};

TEST_F(Retention, a_cache_relies_on_a_holder) {
  EXPECT_TRUE(is_evicted_after(Message::Kind::pinned));
}

TEST_F(Retention, a_holder_relies_only_on_a_node_that_keeps_everything) {
  list_as_holder("a");
  EXPECT_FALSE(is_evicted_after(Message::Kind::pinned));
  EXPECT_TRUE(is_evicted_after(Message::Kind::kept));
}

TEST_F(Retention, content_is_requested_only_while_it_has_a_holder) {
  ASSERT_TRUE(holdings->remove(reference).ok());
  SpaceSync space(holdings->host(), holdings->options(), "s", AttachmentRule{});
  const auto is_requested_within = [&](seconds limit) {
    space.changed(Path());
    w.messages_sent.clear();
    const auto is_requested = [&] {
      space.tick();
      return w.messages_sent.contains({"a", "attachment"});
    };
    return w.run_until(is_requested, limit);
  };
  ASSERT_TRUE(is_requested_within(seconds(1)));
  Responder responder(holdings->host());
  space.receive("b", {"s", file_name(reference), Message::Kind::missing}, responder);

  w.write("b", [&](Transaction& t) { return remove_holder(t, reference, "b"); });
  ASSERT_TRUE(w.converge());
  EXPECT_FALSE(is_requested_within(seconds(8)));

  list_as_holder("b");
  EXPECT_TRUE(is_requested_within(seconds(1)));
}

TEST_F(Retention, relayed_content_is_served_before_the_cache_can_evict_it) {
  const std::string name = file_name(reference);
  const std::string chunk = read_record(holdings->files(), reference, 0).value();
  ASSERT_TRUE(holdings->remove(reference).ok());
  SpaceSync space(holdings->host(), holdings->options(), "s", holdings->rule());
  Responder responder(holdings->host());
  const Message request{
      .space = "s", .reference = name, .kind = Message::Kind::retry, .wanted = 1, .hops = 1};
  space.receive("c", request, responder);
  space.tick();
  ASSERT_EQ(responder.deadline(), never);

  space.receive("b", {"s", name, Message::Kind::chunk, 0, 0, 0, chunk}, responder);
  ASSERT_TRUE(space.holdings().has(reference));
  EXPECT_LE(responder.deadline(), w.now) << "no chunk is due for c";
}

// A reference that keeps moving can escape every scan, but each move renews the entry.
TEST_F(Retention, content_is_collected_only_after_the_renewals_end) {
  Collector collector(*holdings, *fetcher);
  const auto is_collected = [&] {
    collector.tick();
    return !holdings->has(reference);
  };
  for (int renewal = 0; renewal < 60; ++renewal) {
    renew_at("b");
    ASSERT_FALSE(w.run_until(is_collected, seconds(2)));
  }
  EXPECT_TRUE(w.run_until(is_collected));
}

TEST_F(Retention, a_fetch_that_ends_after_the_collection_is_collected_too) {
  Collector collector(*holdings, *fetcher);
  Reference other = reference;
  ++other.size;
  ASSERT_TRUE(holdings->begin_partial(other).ok());
  w.put("a", "file", other.to_string());
  const auto run_for_minutes = [&] {
    w.run_until([&] {
      collector.tick();
      return false;
    });
  };
  run_for_minutes();
  ASSERT_FALSE(holdings->has(reference));

  ASSERT_TRUE(holdings->begin_partial(reference).ok());
  run_for_minutes();
  EXPECT_EQ(holdings->copy_of(reference), Holdings::Copy::none);
  EXPECT_EQ(holdings->copy_of(other), Holdings::Copy::partial);
}

TEST_F(Retention, the_wait_for_the_history_window_continues_after_a_restart) {
  history_start = Clock();
  ASSERT_FALSE(is_collected_after_restart(seconds(60)));
  ASSERT_FALSE(is_collected_after_restart(seconds(60)));
  history_start = clock();
  w.put("a", "later", "write");
  ASSERT_FALSE(is_collected_after_restart(seconds(5))) << "sooner than forget_after";
  EXPECT_TRUE(is_collected_after_restart(seconds(60)));
  EXPECT_TRUE(disk->names().empty());
}

TEST_F(Retention, a_stored_scan_does_not_cover_a_reference_that_was_removed_later) {
  w.put("a", "file", reference.to_string());
  ASSERT_TRUE(save_candidates({clock(), clock()}).ok());
  history_start = clock();
  w.put("a", "file", "none");
  EXPECT_FALSE(is_collected_after_restart(seconds(60)));
}

TEST_F(Retention, a_stored_scan_of_lost_writes_is_ignored) {
  history_start = clock();
  Clock with_lost_write = clock();
  with_lost_write.set(w.core("a").document("s").self(), 1000);
  ASSERT_TRUE(save_candidates({clock(), with_lost_write}).ok());
  EXPECT_TRUE(is_collected_after_restart(seconds(60)));
}

TEST_F(Retention, a_damaged_file_of_candidates_is_ignored) {
  ASSERT_TRUE(save_candidates({clock(), clock()}, true).ok());
  const std::string intact = holdings->files().read("candidates", 0, 4096).value();
  const auto loads = [&](const std::string& bytes) {
    Candidates candidates(*holdings);
    EXPECT_TRUE(candidates.discard().ok());
    EXPECT_TRUE(holdings->files().write("candidates", 0, bytes).ok());
    candidates.load();
    return candidates.found_by().has_value();
  };
  ASSERT_TRUE(loads(intact));
  for (std::size_t at = 0; at < intact.size(); ++at) {
    std::string flipped = intact;
    flipped[at] ^= 1;
    EXPECT_FALSE(loads(flipped)) << at;
    EXPECT_FALSE(loads(intact.substr(0, at))) << at;
  }
}

}  // namespace rejoin::node::attachments::retention_test
