// The elements that a subtree removal took stay until it is stable, although its record does not.
#include <gtest/gtest.h>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin {
namespace pinned_elements_test {

// `writer` inserts into a text while `remover` removes the map above it.
class PinnedElements : public testing::Test {
 protected:
  PinnedElements() {
    apply(writer, fill);
    stable = writer.clock();
    concurrent = {insert(writer, 3, "r"), insert(writer, 2, "l")};
    apply(writer, removal);
  }

  static Transaction begin(Document& document) {
    return document.begin({HybridTime::from_millis(1), "", ""});
  }
  static EventPtr insert(Document& document, std::size_t index, std::string_view text) {
    Transaction transaction = begin(document);
    EXPECT_TRUE(transaction.root().map("m").text("t").insert(index, text).ok());
    return transaction.commit();
  }
  static EventPtr remove_map(Document& document) {
    Transaction transaction = begin(document);
    EXPECT_TRUE(transaction.root().remove("m", Type::map).ok());
    return transaction.commit();
  }
  static void apply(Document& document, const EventPtr& event) {
    EXPECT_EQ(document.apply(*event).value(), Applied::applied);
  }
  void drop_records(Document& document) const { document.prune(stable, document.clock(), stable); }

  void expect_kept_until_stable(Document& document) const {
    drop_records(document);
    EXPECT_EQ(document.forget_elements(stable), 0U);
    for (const EventPtr& event : concurrent) apply(document, event);
    EXPECT_EQ(document.root().map("m").text("t").to_string(), "lr");
    EXPECT_EQ(document.hash(), writer.hash());

    document.prune(writer.clock());
    EXPECT_EQ(document.forget_elements(writer.clock()), 1U);  // "x"
    EXPECT_FALSE(document.remembers_removals());
  }

  Document remover{ReplicaId::from_words(0xA, 1)};
  Document writer{ReplicaId::from_words(0xB, 1)};
  Document other{ReplicaId::from_words(0xC, 1)};
  const EventPtr fill = insert(remover, 0, "wxyz");
  const EventPtr removal = remove_map(remover);
  Clock stable;
  std::vector<EventPtr> concurrent;
};

TEST_F(PinnedElements, stay_on_the_remover) { expect_kept_until_stable(remover); }

TEST_F(PinnedElements, leave_no_work_for_each_prune) {
  drop_records(remover);
  EXPECT_FALSE(remover.remembers_removals());
  EXPECT_TRUE(remover.remembers_elements());
}

TEST_F(PinnedElements, stay_while_a_member_is_away) {
  remover.prune(stable, remover.clock(), remover.clock());
  ASSERT_TRUE(other.join(remover).ok());
  expect_kept_until_stable(remover);
  expect_kept_until_stable(other);
}

TEST_F(PinnedElements, stay_when_the_removal_arrives_as_an_event) {
  apply(other, fill);
  apply(other, removal);
  expect_kept_until_stable(other);
}

TEST_F(PinnedElements, stay_when_they_arrive_in_one_delta_with_the_removal) {
  ASSERT_TRUE(other.join(remover.delta_since(other.clock())).ok());
  expect_kept_until_stable(other);
}

TEST_F(PinnedElements, stay_when_a_state_arrives_without_the_record) {
  drop_records(remover);
  apply(other, fill);
  ASSERT_TRUE(other.join(remover).ok());
  expect_kept_until_stable(other);
}

TEST_F(PinnedElements, stay_across_a_restart) {
  drop_records(remover);
  Document loaded(ReplicaId::from_words(0xA, 1));
  ASSERT_TRUE(loaded.load_header(remover.header()).ok());
  remover.take_dirty([&](const Document::StoredCell& cell) {
    ASSERT_TRUE(loaded.load_cell(cell.key, cell.bytes).ok());
  });
  ASSERT_TRUE(loaded.finish_load().ok());
  expect_kept_until_stable(loaded);
}

TEST_F(PinnedElements, do_not_hold_up_the_elements_of_an_earlier_removal) {
  const Clock after_first_removal = remover.clock();
  insert(remover, 0, "again");
  remove_map(remover);
  stable = after_first_removal;
  drop_records(remover);
  EXPECT_EQ(remover.forget_elements(stable), 3U);  // "xyz"
}

TEST_F(PinnedElements, are_released_by_a_rollback) {
  const auto stored = [&] {
    std::string bytes;
    other.make_all_dirty();
    other.take_dirty([&](const Document::StoredCell& cell) { bytes += cell.bytes; });
    return bytes;
  };
  apply(other, fill);
  const std::string before = stored();
  ASSERT_TRUE(begin(other).root().remove("m", Type::map).ok());
  EXPECT_EQ(stored(), before);
}

}  // namespace pinned_elements_test
}  // namespace rejoin
