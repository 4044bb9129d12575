// Spaces that are lent to other threads: what the core defers, and what it makes of their commits.
#include <gmock/gmock.h>

#include "core/lease.h"
#include "core_world.h"
#include "rejoin/crdt/expiry.h"

namespace rejoin::node::core_leases_test {

using namespace worlds;
using std::chrono::seconds;

struct FakeLock : SpaceLock {
  bool try_lock(bool awaits) override {
    is_awaited |= is_in_use && awaits;
    return !is_in_use;
  }
  void lock() override { waits += is_in_use ? 1 : 0; }
  void unlock() override {}

  bool is_in_use = false;
  bool is_awaited = false;
  int waits = 0;
};

// Node "a" lends its space "s". Unlike World, this drives it without looking at its documents.
class CoreLeases : public ::testing::Test {
 protected:
  CoreLeases() {
    w.check_gate = false;
    w.add_mesh({"a", "b"}, {}, {{"s", true}, {"t", true}});
    w.put("a", "first", 1);
    w.run_for(seconds(5));
    a().lend_with([this](const std::shared_ptr<Lease>& /*lease*/) { return lock; });
    renew();
  }

  Core& a() { return w.core("a"); }
  Core& b() { return w.core("b"); }
  void renew() {
    lease = a().lend("s", Core::Access::write, w.now_of("a")).value();
    a().release_spaces();
  }
  static std::function<Status(Transaction&)> setting(const std::string& key) {
    return [key](Transaction& t) { return t.root().reg(key).set(1); };
  }
  Dot commit_in_lease(const std::string& key) {
    EXPECT_TRUE(lease->permits_writes(w.now_of("a")));
    return lease->transact("", "", setting(key), w.now_of("a")).value().event->id();
  }
  // Messages and batches take no time.
  void exchange() {
    for (bool has_moved = true; std::exchange(has_moved, false);) {
      for (const auto& [from, to] : {std::pair("a", "b"), std::pair("b", "a")}) {
        const Outputs outputs = w.core(from).take();
        for (const Send& send : outputs.sends) w.core(to).receive(from, send.bytes, w.now_of(to));
        if (outputs.batch) w.core(from).persisted(outputs.batch->ticket, {}, w.now_of(from));
        has_moved |= outputs.batch || !outputs.sends.empty();
        a().release_spaces();
      }
    }
  }
  void run_for(milliseconds span) {
    for (const auto end = w.now + span; w.now < end; w.now += milliseconds(50)) {
      for (const char* name : {"a", "b"}) w.core(name).tick(w.now_of(name));
      a().pack_idle();
      exchange();
    }
  }
  void leave_space() {
    lock->is_in_use = false;
    a().collect("s", w.now_of("a"));
    exchange();
  }

  World w{1};
  std::shared_ptr<FakeLock> lock = std::make_shared<FakeLock>();
  std::shared_ptr<Lease> lease;
};

TEST_F(CoreLeases, a_commit_is_logged_and_sent_once_it_is_collected) {
  const Dot dot = commit_in_lease("k");
  EXPECT_EQ(a().take_batch(), nullptr);
  leave_space();
  EXPECT_TRUE(a().durable_here("s", dot));
  EXPECT_THAT(a().durable_at("s", dot), ::testing::ElementsAre("b"));
  EXPECT_TRUE(a().check_invariants());
}

TEST_F(CoreLeases, other_spaces_replicate_while_one_is_in_use_and_the_core_never_waits) {
  const Dot own = commit_in_lease("own");
  lock->is_in_use = true;
  const Dot remote = b().transact("s", "", "", setting("remote"), w.now_of("b"))->event->id();
  for (int round = 0; round < 10; ++round) {
    const Dot other =
        a().transact("t", "", "", setting(std::to_string(round)), w.now_of("a"))->event->id();
    run_for(seconds(1));
    EXPECT_THAT(a().durable_at("t", other), ::testing::ElementsAre("b"));
  }
  EXPECT_TRUE(lock->is_awaited);
  EXPECT_FALSE(lease->document()->clock().includes(remote));

  leave_space();
  EXPECT_TRUE(lease->document()->clock().includes(remote)) << "without a retransmission";
  EXPECT_TRUE(b().document("s").clock().includes(own));
  EXPECT_EQ(lock->waits, 0);
  EXPECT_TRUE(a().check_invariants());
}

TEST_F(CoreLeases, a_peer_leaves_and_restarts_while_the_space_is_in_use) {
  const Dot own = commit_in_lease("own");
  leave_space();
  lock->is_in_use = true;
  w.now += a().options().peer_timeout + seconds(1);
  a().tick(w.now_of("a"));
  w.crash("b");
  w.start("b");
  run_for(seconds(10));
  EXPECT_EQ(lock->waits, 0);

  leave_space();
  run_for(seconds(5));
  EXPECT_THAT(a().durable_at("s", own), ::testing::ElementsAre("b"));
  EXPECT_TRUE(a().check_invariants());
}

TEST_F(CoreLeases, batches_begin_and_end_while_the_space_is_in_use) {
  commit_in_lease("one");
  a().collect("s", w.now_of("a"));
  const auto first = a().take_batch();
  a().release_spaces();
  const Dot second = commit_in_lease("two");
  a().collect("s", w.now_of("a"));
  a().release_spaces();
  const Dot unrecorded = commit_in_lease("three");

  lock->is_in_use = true;
  a().persisted(first->ticket, {}, w.now_of("a"));
  const auto next = a().take_batch();
  ASSERT_NE(next, nullptr);
  EXPECT_EQ(next->log.size(), 1U);
  a().persisted(next->ticket, {}, w.now_of("a"));
  EXPECT_EQ(lock->waits, 0);

  lock->is_in_use = false;
  a().collect("s", w.now_of("a"));
  EXPECT_TRUE(a().durable_here("s", second));
  EXPECT_FALSE(a().durable_here("s", unrecorded));
  EXPECT_TRUE(a().check_invariants());
}

TEST_F(CoreLeases, an_equal_summary_does_not_cover_a_commit_that_is_still_in_the_lease) {
  // A write makes "a" compare the space at the next equal summary.
  commit_in_lease("one");
  leave_space();
  const Dot unrecorded = commit_in_lease("two");
  w.now += seconds(2);
  b().tick(w.now_of("b"));
  for (const Send& send : b().take_sends()) a().receive("b", send.bytes, w.now_of("a"));
  ASSERT_FALSE(lease->has_changes()) << "the summary has made the core take the space";
  EXPECT_FALSE(a().status("s", w.now_of("a")).peers.at(0).applied.includes(unrecorded));
}

TEST_F(CoreLeases, a_lease_ends_with_what_its_commits_depend_on) {
  w.machine("a").clock_skew_millis = 60'000;
  EXPECT_FALSE(lease->permits_writes(w.now_of("a"))) << "the wall clock has jumped";
  EXPECT_TRUE(lease->permits_reads());
  renew();
  EXPECT_TRUE(lease->permits_writes(w.now_of("a")));
}

TEST_F(CoreLeases, a_lease_is_only_so_far_ahead_of_the_core) {
  const std::string value(100'000, 'x');
  int commits = 0;
  for (; lease->permits_writes(w.now_of("a")) && commits < 100; ++commits) {
    const auto write = [&](Transaction& t) {
      return t.root().reg(std::to_string(commits)).set(value);
    };
    ASSERT_TRUE(lease->transact("", "", write, w.now_of("a")));
  }
  EXPECT_EQ(commits, 3);
  renew();
  EXPECT_TRUE(lease->permits_writes(w.now_of("a")));
}

TEST_F(CoreLeases, an_entry_expires_when_the_space_is_free_again) {
  const auto write = [](Transaction& t) -> Status {
    REJOIN_TRY(t.root().reg("brief").set(1));
    return expire_after(t, Path().child(Type::reg, "brief"), seconds(1));
  };
  ASSERT_TRUE(lease->transact("", "", write, w.now_of("a")));
  leave_space();
  lock->is_in_use = true;
  run_for(seconds(2));
  EXPECT_GT(a().next_deadline(), w.now - milliseconds(50)) << "the core does not spin meanwhile";
  EXPECT_TRUE(lease->document()->root().reg("brief").get());
  leave_space();
  EXPECT_FALSE(lease->document()->root().reg("brief").get());
  EXPECT_EQ(lock->waits, 0);
}

// ---- Checkpoints ----

class DeferredCheckpoints : public CoreLeases {
 protected:
  DeferredCheckpoints() {
    for (int key = 0; key < cells; ++key) commit_in_lease("key" + std::to_string(key));
    a().checkpoint("s", false);
    draft = a().take_draft();
    a().release_spaces();
  }
  std::size_t encoded_cells() const { return draft.batch->checkpoints.at(0).dirty_cells.size(); }

  static constexpr int cells = 100;
  BatchDraft draft;
};

TEST_F(DeferredCheckpoints, the_core_neither_encodes_one_nor_waits_for_it) {
  ASSERT_EQ(draft.checkpoints.size(), 1U);
  const Dot remote = b().transact("s", "", "", setting("remote"), w.now_of("b"))->event->id();
  run_for(seconds(1));
  EXPECT_EQ(encoded_cells(), 0U);

  draft.checkpoints[0].encode();
  EXPECT_GE(encoded_cells(), cells);
  EXPECT_TRUE(a().collect("s", w.now_of("a")));
  EXPECT_TRUE(a().document("s").clock().includes(remote));
  EXPECT_NE(draft.batch->checkpoints[0].hash, a().document("s").hash());
}

TEST_F(DeferredCheckpoints, a_commit_that_comes_first_is_not_part_of_it) {
  const StateHash before = lease->document()->hash();
  lease->prepare();
  const Dot later = commit_in_lease("later");
  draft.checkpoints.at(0).encode();
  EXPECT_EQ(draft.batch->checkpoints[0].hash, before);
  a().persisted(draft.batch->ticket, {}, w.now_of("a"));
  EXPECT_FALSE(a().durable_here("s", later));
  leave_space();
  EXPECT_TRUE(a().durable_here("s", later));
}

TEST_F(DeferredCheckpoints, an_input_that_cannot_be_deferred_encodes_it_first) {
  const StateHash before = lease->document()->hash();
  ASSERT_TRUE(a().transact("s", "", "", setting("later"), w.now_of("a")));
  EXPECT_GE(encoded_cells(), cells);
  EXPECT_EQ(draft.batch->checkpoints[0].hash, before);
}

// ---- Sending before the disk has a write ----

void send_early(CoreOptions& options) { options.sends_before_durable = true; }

TEST(EarlySends, a_write_that_a_crash_undoes_returns_from_the_peer) {
  World w(2);
  w.check_gate = false;
  w.add_mesh({"a", "b"}, send_early);
  w.put("a", "first", 1);
  w.run_for(seconds(5));
  w.machine("a").disk_hangs = true;
  const Dot early = w.put("a", "early", 1).event->id();
  ASSERT_TRUE(w.run_until([&] { return w.core("b").durable_here("s", early); }, seconds(1)));
  EXPECT_FALSE(w.core("a").durable_here("s", early));

  w.crash("a");
  w.machine("a").disk_hangs = false;
  w.cut("a", "b");
  w.start("a");
  ASSERT_FALSE(w.document("a").root().reg("early").get());
  EXPECT_NE(w.put("a", "later", 1).event->writer(), early.replica);
  w.heal();
  ASSERT_TRUE(w.converge());
  EXPECT_TRUE(w.document("a").root().reg("early").get());
  EXPECT_TRUE(w.document("b").root().reg("later").get());
  w.check_everything();
}

TEST(EarlySends, a_space_with_escrow_rights_waits_for_the_disk) {
  World w(3);  // whose gate fails the test if an event leaves too early
  w.add_mesh({"a", "b"}, send_early);
  w.write("a", [](Transaction& t) { return t.root().bounded_counter("n").increment(5); });
  w.run_for(seconds(5));
  w.machine("a").disk_hangs = true;
  const Committed spent =
      w.write("a", [](Transaction& t) { return t.root().bounded_counter("n").decrement(5); });
  w.run_for(seconds(1));
  EXPECT_FALSE(w.document("b").clock().includes(spent.event->id()));
}

}  // namespace rejoin::node::core_leases_test
