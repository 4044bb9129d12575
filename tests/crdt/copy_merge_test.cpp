#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <random>
#include <string>

#include "history.h"
#include "merging_site.h"

namespace rejoin::copy_merge_test {

const ReplicaId one = ReplicaId::from_words(1, 1);
const ReplicaId two = ReplicaId::from_words(2, 2);

// Changes something that exists, or removes it.
void change_randomly(MapRef map, std::mt19937_64& random) {
  const std::vector<Child> children = map.children();
  if (children.empty() || random() % 5 == 0) {
    ASSERT_TRUE(map.reg("local").set(Value(static_cast<std::int64_t>(random() % 100))));
    return;
  }
  const Child& child = children[random() % children.size()];
  if (random() % 4 == 0) {
    (void)map.remove(child.name, child.type);  // a bounded counter may refuse
  } else if (child.type == Type::map) {
    change_randomly(map.map(child.name), random);
  } else if (child.type == Type::counter) {
    ASSERT_TRUE(map.counter(child.name).add(1));
  } else if (child.type == Type::list) {
    ASSERT_TRUE(map.list(child.name).push(Value("local")));
  } else if (child.type == Type::text) {
    ASSERT_TRUE(map.text(child.name).insert(0, "l"));
  }
}

void expect_merge_equals_join(const std::vector<Action>& actions) {
  std::mt19937_64 random(*rc::gen::arbitrary<std::uint64_t>());
  World world(3);
  auto next = actions.begin();
  while (actions.end() - next > static_cast<std::ptrdiff_t>(actions.size() / 4))
    world.perform(*next++);
  const auto receiver = paged_like(world.peer(0).document, random() % 3 * 600);
  receiver->document.become(ReplicaId::from_words(77, 77));
  const auto sender = paged_like(world.peer(1).document, random() % 3 * 600);
  sender->cache->journal_keys_min = 1000;

  const bool asks_partial = random() % 3 > 0;
  const StagedCopy copy =
      stage_copy(sender->document, asks_partial ? partial_copy_position(receiver->document) : "",
                 random() % 200, [&] {
                   if (next == actions.end()) return;
                   world.perform(*next++);
                   RC_ASSERT(sender->document.join(world.peer(1).document).ok());
                   sender->cool();
                 });
  Document expected = copy_of(receiver->document, one);
  Document passed_on = copy_of(receiver->document, two);
  RC_ASSERT(expected.join(sender->document.whole()).ok());

  MergeRun run{.part_bytes = random() % 1000};
  run.between_parts = [&] {
    if (random() % 3 > 0) return;
    const EventPtr event =
        receiver->commit([&](const MapRef& root) { change_randomly(root, random); });
    if (event) RC_ASSERT(expected.apply(*event).ok());
  };
  const auto merged = run(*receiver, copy);
  if (!merged && merged.error().code == ErrorCode::not_found) RC_DISCARD("it lacks retired ids");
  if (!merged) RC_FAIL(merged.error().to_string());
  RC_CLASSIFY(!(*merged)->is_complete(), "partial");

  receiver->restart();
  RC_ASSERT(receiver->document.clock_with_retired() == expected.clock_with_retired());
  RC_ASSERT(receiver->document.hash() == expected.hash());
  RC_ASSERT(receiver->document.retired() == expected.retired());
  RC_ASSERT(passed_on.join(receiver->document).ok());
  RC_ASSERT(passed_on.hash() == expected.hash());
  RC_ASSERT(visible(receiver->document) == visible(expected));
  RC_ASSERT(receiver->document.check_invariants().ok());
}

RC_GTEST_PROP(CopyMerging, equals_a_join_although_both_sides_keep_writing, ()) {
  expect_merge_equals_join(*any_actions());
}

RC_GTEST_PROP(CopyMerging, equals_a_join_of_sequences, ()) {
  expect_merge_equals_join(*any_actions_on_elements_and_their_map());
}

RC_GTEST_PROP(CopyMerging, equals_a_join_with_retired_ids, ()) {
  expect_merge_equals_join(*any_actions_that_retire());
}

class LargeMerge : public testing::Test {
 protected:
  static void add(PagedSite& site, const std::string& map, int count) {
    for (int i = 0; i < count; ++i) {
      site.commit([&](MapRef root) {
        ASSERT_TRUE(root.map(map).map(std::to_string(i)).reg("v").set(std::string(50, 'v')));
      });
      if (i % 100 == 99) site.cool();
    }
    site.cool();
  }
  void share() {
    ASSERT_TRUE(b.document.join(a.document));
    b.cool();
  }
  StagedCopy partial_copy_of_a(const std::function<void()>& between_pages = [] {}) {
    return stage_copy(a.document, partial_copy_position(b.document), 2000, between_pages);
  }

  PagedSite a{one};
  PagedSite b{two};
  MergeRun run{.part_bytes = 10'000};
};

TEST_F(LargeMerge, takes_little_memory_and_sends_only_the_difference) {
  add(a, "shared", 2000);
  share();
  add(a, "of a", 2000);
  add(b, "of b", 2000);
  const StagedCopy copy = partial_copy_of_a();
  EXPECT_EQ(copy.cells->cells.size(), 2000U);
  ASSERT_TRUE(run(b, copy));
  EXPECT_EQ(b.document.cell_count(), 6000U);
  EXPECT_LT(run.peak_bytes, 50'000U);
}

TEST_F(LargeMerge, applies_a_subtree_removal_that_does_not_fit_into_memory) {
  add(a, "old", 2000);
  share();
  b.commit([](MapRef root) { ASSERT_TRUE(root.map("old").reg("concurrent").set(1)); });
  a.commit([](MapRef root) { ASSERT_TRUE(root.remove("old", Type::map)); });
  a.cool();
  b.cache->load_bytes_max = 50'000;
  ASSERT_TRUE(run(b, partial_copy_of_a()));
  EXPECT_EQ(b.document.cell_count(), 1U);
}

TEST_F(LargeMerge, keeps_what_survives_a_removal_that_arrives_during_the_copy) {
  Site remover(ReplicaId::from_words(3, 3));
  remover.commit([](MapRef root) { ASSERT_TRUE(root.map("a").reg("seen").set(1)); });
  ASSERT_TRUE(a.document.join(remover.document));
  a.commit([](MapRef root) { ASSERT_TRUE(root.map("a").reg("unseen").set(1)); });
  share();
  add(a, "z", 200);
  const EventPtr removal =
      remover.commit([](MapRef root) { ASSERT_TRUE(root.remove("a", Type::map)); });
  int pages = 0;
  const StagedCopy copy = partial_copy_of_a([&] {
    if (++pages != 5) return;
    ASSERT_TRUE(a.document.apply(*removal));
    a.cool();
  });
  ASSERT_GT(pages, 5);
  ASSERT_TRUE(run(b, copy));
  EXPECT_EQ(b.document.hash(), a.document.hash());
}

TEST_F(LargeMerge, a_receiver_that_lacks_collected_tombstones_gets_a_complete_copy) {
  add(a, "m", 10);
  share();
  a.commit([](MapRef root) { ASSERT_TRUE(root.map("m").map("3").remove("v", Type::reg)); });
  a.document.prune(a.document.clock());
  a.cool();
  const auto merged = run(b, partial_copy_of_a());
  ASSERT_TRUE(merged);
  EXPECT_TRUE((*merged)->is_complete());
  EXPECT_EQ(b.document.hash(), a.document.hash());
}

TEST_F(LargeMerge, a_partial_copy_is_not_enough_after_the_receiver_has_lost_writes) {
  add(a, "m", 10);
  share();
  add(a, "n", 10);
  PagedSite restored(two);
  EXPECT_EQ(run(restored, partial_copy_of_a()).error().code, ErrorCode::not_found);
}

TEST_F(LargeMerge, the_result_is_not_copied_before_its_first_checkpoint) {
  add(a, "m", 200);
  ASSERT_TRUE(run(b, partial_copy_of_a()));
  EXPECT_EQ(copy_page(b.document, "", 1'000'000).error().code, ErrorCode::not_found);
  b.checkpoint();
  EXPECT_FALSE(copy_page(b.document, "", 1'000'000)->header.empty());
}

TEST_F(LargeMerge, continues_after_a_read_has_failed) {
  add(a, "m", 200);
  share();
  a.commit([](MapRef root) { ASSERT_TRUE(root.map("m").clear()); });
  add(a, "n", 200);
  run.reads_between_failures = 7;
  ASSERT_TRUE(run(b, partial_copy_of_a()));
  EXPECT_GT(run.failures, 10U);
  EXPECT_EQ(b.document.hash(), a.document.hash());
  EXPECT_TRUE(b.document.check_invariants());
}

TEST_F(LargeMerge, stops_if_the_receiver_gets_the_same_writes_from_elsewhere) {
  add(a, "m", 200);
  run.between_parts = [&] { ASSERT_TRUE(b.document.join(a.document)); };
  EXPECT_EQ(run(b, partial_copy_of_a()).error().code, ErrorCode::busy);
}

TEST_F(LargeMerge, a_sender_cannot_change_a_write_that_the_receiver_has) {
  add(a, "m", 1);
  share();
  const StateHash honest = b.document.hash();
  const StagedCopy copy = stage_copy(a.document, "", 2000, [] {});
  for (auto& [key, bytes] : copy.cells->cells) {
    if (!is_index_key(key)) std::ranges::replace(bytes, 'v', 'w');
  }
  run.verifies = false;
  ASSERT_TRUE(run(b, copy));
  EXPECT_EQ(b.document.hash(), honest);
}

RC_GTEST_PROP(CopyMerging, a_damaged_copy_fails_or_leaves_a_sound_document, ()) {
  std::mt19937_64 random(*rc::gen::arbitrary<std::uint64_t>());
  World world(2);
  world.perform(*any_actions());
  const auto receiver = paged_like(world.peer(0).document, 600);
  const auto sender = paged_like(world.peer(1).document, 600);
  const StagedCopy honest = stage_copy(sender->document, "", 1000, [] {});
  StagedCopy copy{.last = honest.last};
  const auto damaged = [&](std::string bytes) {
    if (!bytes.empty() && random() % 8 == 0)
      bytes[random() % bytes.size()] = static_cast<char>(random() % 8);
    return bytes;
  };
  for (const auto& [key, bytes] : honest.cells->cells)
    copy.cells->cells[damaged(key)] = damaged(bytes);
  copy.last.header = damaged(copy.last.header);
  const StateHash before = receiver->document.hash();
  if (MergeRun{.verifies = random() % 2 == 0}(*receiver, copy)) {
    receiver->restart();
  } else {
    RC_ASSERT(receiver->document.hash() == before);
  }
  const Status sound = receiver->document.check_invariants();
  if (!sound) RC_FAIL(sound.error().to_string());
}

}  // namespace rejoin::copy_merge_test
