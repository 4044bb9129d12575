// A replica that returns after the others have garbage-collected without it.
#include "host/rebase.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "merging_site.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/held_writes.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin::rebase_test {

using std::chrono::seconds;

void write(Document& document, const std::function<Status(Transaction&)>& change) {
  Transaction transaction = document.begin({});
  const Status done = change(transaction);
  ASSERT_TRUE(done.ok()) << done.error().to_string();
  transaction.commit();
}

void append(Document& document, const char* entry) {
  write(document, [&](Transaction& t) { return t.root().log("log").append(Value(entry)); });
}

struct Fleet {
  Fleet() { pass_time(seconds(0)); }

  void pass_time(seconds span) {
    now += span;
    set_time(hub, now);
    set_time(device, now);
  }
  void share() { ASSERT_TRUE(device.join(hub).ok()); }
  void collect_at_hub() {
    for (int round = 0; round < 2; ++round) {
      write(hub, [](Transaction& t) { return Status(collect_expired(t, {"hub", {}})); });
    }
    hub.prune(hub.clock());
    hub.forget_elements(hub.clock(), removed_min);
  }
  // Returns the number of held writes.
  std::size_t come_back() {
    const std::string by_copy = state_after_rebase_on_copy();
    const Delta upstream = hub.whole();
    Rebase rebase(device, upstream, removed_min);
    EXPECT_TRUE(rebase.join().ok());
    Result<std::size_t> held = std::size_t{0};
    while (held && !rebase.is_restored()) {
      write(device, [&](Transaction& t) { return Status(held = rebase.restore(t, "device")); });
    }
    EXPECT_TRUE(by_copy == device.canonical_state());
    EXPECT_TRUE(hub.join(device.delta_since(hub.clock())).ok());
    EXPECT_EQ(hub.clock(), device.clock());
    EXPECT_EQ(hub.hash(), device.hash());
    EXPECT_TRUE(hub.check_invariants().ok());
    EXPECT_TRUE(device.check_invariants().ok());
    return held ? *held : 0;
  }

  std::string state_after_rebase_on_copy() const {
    const auto site = paged_like(device, 600);
    set_time(site->document, now);
    const StagedCopy copy = stage_copy(paged_like(hub, 600)->document, "", 10'000, [] {});
    const auto merge = MergeRun{.is_rebase = true, .removed_min = removed_min}(*site, copy).value();
    for (Rebase& rebase = *merge->rebase();
         !rebase.is_restored() && !testing::Test::HasFailure();) {
      write(site->document, [&](Transaction& t) { return Status(rebase.restore(t, "device")); });
    }
    EXPECT_TRUE(site->document.check_invariants().ok());
    return site->document.canonical_state();
  }

  std::size_t removed_min = 0;
  WallTime now{seconds(1'000)};
  Document hub{ReplicaId::from_words(1, 1)};
  Document device{ReplicaId::from_words(2, 2)};
};

const Path session = Path().map("sessions").map("s1");

void let_a_renewed_session_expire(Fleet& f) {
  write(f.hub, [](Transaction& t) {
    (void)t.root().at(session).reg("card").set(Value("secret"));
    return expire_after(t, session, seconds(10));
  });
  f.share();
  write(f.device, [](Transaction& t) {
    (void)t.root().at(session).reg("note").set(Value("offline"));
    return expire_after(t, session, seconds(1'000));
  });
  f.pass_time(seconds(100));
}

TEST(Rebase, text_keeps_its_place_beside_forgotten_characters) {
  Fleet f;
  write(f.hub, [](Transaction& t) { return t.root().text("t").insert(0, "one two three"); });
  f.share();
  write(f.device, [](Transaction& t) { return t.root().text("t").insert(6, "+"); });
  write(f.hub, [](Transaction& t) { return t.root().text("t").remove(4, 4); });
  f.collect_at_hub();
  EXPECT_EQ(f.come_back(), 0U);
  EXPECT_EQ(f.hub.root().text("t").to_string(), "one +three");
}

TEST(Rebase, offline_entries_of_a_log_follow_those_of_the_hub) {
  Fleet f;
  append(f.hub, "shared");
  f.share();
  append(f.device, "offline 1");
  append(f.device, "offline 2");
  append(f.hub, "online");
  f.collect_at_hub();
  EXPECT_EQ(f.come_back(), 0U);
  const std::vector<Value> expected = {"shared", "online", "offline 1", "offline 2"};
  EXPECT_EQ(f.hub.root().log("log").values(), expected);

  append(f.device, "offline 3");
  write(f.hub, [](Transaction& t) { return t.root().remove("log", Type::log); });
  f.collect_at_hub();
  EXPECT_EQ(f.come_back(), 0U);
  EXPECT_EQ(f.hub.root().log("log").values(), std::vector<Value>{"offline 3"});
}

// Writes the record that a rebase of release 0.2.0 leaves when it inserts an element again.
Status record_reinsertion(Transaction& transaction, const Dot& old_id, const Dot& new_id) {
  std::string bytes;
  Writer out(bytes);
  out.varint(1);
  out.bytes(new_id.full_name());
  MapRef records = transaction.root().map(held_map).map("reinserted");
  return records.reg(old_id.full_name()).set(Value::bytes(bytes));
}

Dot last_write(const Document& document) {
  return {document.self(), document.clock().get(document.self())};
}

TEST(Rebase, a_log_entry_that_release_0_2_0_has_inserted_again_is_kept_once) {
  Fleet f;
  append(f.hub, "shared");
  f.share();
  append(f.device, "offline");
  const Dot old_id = last_write(f.device);
  ASSERT_TRUE(f.hub.join(f.device).ok());
  append(f.hub, "offline");
  const Dot new_id = last_write(f.hub);
  write(f.hub, [&](Transaction& t) { return record_reinsertion(t, old_id, new_id); });
  ASSERT_TRUE(f.device.join(f.hub.delta_since(f.device.clock())).ok());
  EXPECT_EQ(f.device.root().log("log").values(), (std::vector<Value>{"shared", "offline"}));
  EXPECT_TRUE(f.device.check_invariants().ok());
}

TEST(Rebase, marks_stay_on_late_text) {
  Fleet f;
  write(f.hub, [](Transaction& t) { return t.root().text("t").insert(0, "ab"); });
  f.share();
  write(f.device, [](Transaction& t) {
    (void)t.root().text("t").insert(1, "bold");
    return t.root().text("t").mark(1, 5, "b", Value(true), Grow::nowhere);
  });
  const std::vector<TextSpan> spans = f.device.root().text("t").spans();
  write(f.hub, [](Transaction& t) { return t.root().reg("other").set(Value(true)); });
  f.come_back();
  EXPECT_EQ(f.hub.root().text("t").spans(), spans);
}

TEST(Rebase, is_not_needed_while_expiry_waits_for_the_device) {
  Fleet f;
  let_a_renewed_session_expire(f);
  const ExpiryMembers members{"hub", {}, {}, true, {"device"}, seconds(500)};
  const auto is_collected = [&] {
    write(f.hub, [&](Transaction& t) { return Status(collect_expired(t, members)); });
    return !has_due_expiries(f.hub);
  };
  EXPECT_FALSE(is_collected());
  f.pass_time(seconds(500));
  EXPECT_TRUE(is_collected());
}

TEST(Rebase, a_renewal_is_merged_while_its_entry_exists) {
  Fleet f;
  let_a_renewed_session_expire(f);
  write(f.hub, [](Transaction& t) { return t.root().reg("other").set(Value(true)); });
  EXPECT_EQ(f.come_back(), 0U);
  EXPECT_EQ(f.hub.root().at(session).children().size(), 2U);
}

TEST(Rebase, a_write_to_a_collected_entry_is_held_and_can_be_reapplied) {
  Fleet f;
  let_a_renewed_session_expire(f);
  f.collect_at_hub();
  EXPECT_EQ(f.come_back(), 1U);
  EXPECT_FALSE(f.hub.exists(session));

  const std::vector<HeldWrite> held = held_writes(f.hub);
  ASSERT_EQ(held.size(), 1U);
  EXPECT_EQ(held[0].path, session);
  EXPECT_EQ(held[0].reason, HeldWrite::Reason::entry_expired);
  EXPECT_EQ(held[0].node, "device");
  EXPECT_EQ(held[0].json, R"({"note":"offline"})");

  write(f.hub, [&](Transaction& t) { return reapply_held_write(t, held[0].id); });
  EXPECT_EQ(f.hub.root().at(session).children(), (std::vector<Child>{{"note", Type::reg}}));
  EXPECT_TRUE(held_writes(f.hub).empty());
  Transaction again = f.hub.begin({});
  EXPECT_EQ(reapply_held_write(again, held[0].id).error().code, ErrorCode::not_found);
}

TEST(Rebase, a_held_write_can_be_discarded_or_erased) {
  for (const bool erases : {false, true}) {
    Fleet f;
    let_a_renewed_session_expire(f);
    f.collect_at_hub();
    f.come_back();
    const std::string id = held_writes(f.hub).at(0).id;
    write(f.hub, [&](Transaction& t) {
      return erases ? erase_from_held_writes(t, Path().map("sessions")) : discard_held_write(t, id);
    });
    EXPECT_TRUE(held_writes(f.hub).empty());
    EXPECT_EQ(f.hub.canonical_state().find("offline"), std::string::npos);
  }
}

TEST(Rebase, a_forgotten_reset_of_a_counter_stays_in_effect) {
  Fleet f;
  write(f.device, [](Transaction& t) { return t.root().counter("c").add(100); });
  ASSERT_TRUE(f.hub.join(f.device).ok());
  write(f.device, [](Transaction& t) { return t.root().counter("c").add(1); });
  write(f.hub, [](Transaction& t) { return t.root().counter("c").reset(); });
  f.collect_at_hub();
  EXPECT_EQ(f.come_back(), 1U);
  EXPECT_EQ(f.hub.root().counter("c").value(), 0);
  EXPECT_EQ(held_writes(f.hub).at(0).reason, HeldWrite::Reason::counter_reset);
}

TEST(Rebase, a_forgotten_removal_from_a_sorted_set_stays_in_effect) {
  Fleet f;
  const auto board = [](Transaction& t) { return t.root().sorted_set("board"); };
  write(f.device, [&](Transaction& t) { return Status(board(t).increment("ann", 100)); });
  ASSERT_TRUE(f.hub.join(f.device).ok());
  write(f.device, [&](Transaction& t) { return Status(board(t).increment("ann", 0.5)); });
  write(f.device, [&](Transaction& t) { return Status(board(t).increment("bob", 2)); });
  write(f.hub, [&](Transaction& t) { return board(t).remove("ann"); });
  f.collect_at_hub();
  EXPECT_EQ(f.come_back(), 1U);
  const std::vector<ScoredMember> left{{"bob", 2}};
  EXPECT_EQ(f.hub.root().sorted_set("board").range(0, 9), left);
}

TEST(Rebase, a_winning_removal_also_wins_where_it_was_forgotten) {
  Fleet f;
  const auto tags = [](Transaction& t) { return t.root().set("tags", Type::remove_wins_set); };
  write(f.hub, [&](Transaction& t) { return tags(t).add(Value(1)); });
  f.share();
  write(f.device, [&](Transaction& t) { return tags(t).add(Value(1)); });
  write(f.hub, [&](Transaction& t) { return tags(t).remove(Value(1)); });
  Document other(ReplicaId::from_words(3, 3));
  ASSERT_TRUE(other.join(f.hub).ok());
  other.prune(other.clock());
  f.come_back();
  ASSERT_TRUE(other.join(f.hub.delta_since(other.clock())).ok());
  EXPECT_EQ(other.hash(), f.hub.hash());
  EXPECT_EQ(other.root().set("tags", Type::remove_wins_set).size(), 0U);
}

TEST(Rebase, an_addition_replaces_a_collected_removal_next_to_a_late_one) {
  Fleet f;
  const auto tags = [](Transaction& t) { return t.root().set("tags", Type::remove_wins_set); };
  write(f.device, [&](Transaction& t) { return tags(t).remove(Value(1)); });
  write(f.hub, [&](Transaction& t) { return tags(t).remove(Value(1)); });
  Document other(ReplicaId::from_words(3, 3));
  ASSERT_TRUE(other.join(f.hub).ok());
  other.prune(other.clock());
  const Delta late = f.device.whole();
  f.come_back();
  ASSERT_TRUE(other.join(late).ok());

  Transaction adding = other.begin({});
  ASSERT_TRUE(tags(adding).add(Value(1)).ok());
  ASSERT_TRUE(f.hub.apply(*adding.commit()).ok());
  EXPECT_EQ(f.hub.root().set("tags", Type::remove_wins_set).size(), 1U);
  EXPECT_EQ(other.hash(), f.hub.hash());
}

TEST(Rebase, a_removal_reaches_what_a_sibling_has_rebased) {
  Fleet f;
  write(f.hub, [](Transaction& t) { return t.root().text("t").insert(0, "ad"); });
  f.share();
  write(f.device, [](Transaction& t) { return t.root().text("t").insert(1, "bXc"); });
  Document sibling(ReplicaId::from_words(3, 3));
  ASSERT_TRUE(sibling.join(f.device).ok());
  write(sibling, [](Transaction& t) { return t.root().text("t").remove(2, 1); });
  f.come_back();
  EXPECT_EQ(f.hub.root().text("t").to_string(), "abXcd");
  f.device = std::move(sibling);
  f.come_back();
  EXPECT_EQ(f.hub.root().text("t").to_string(), "abcd");
  EXPECT_TRUE(held_writes(f.hub).empty());
}

TEST(Rebase, a_write_inside_a_removed_element_is_held) {
  Fleet f;
  write(f.hub, [](Transaction& t) { return t.root().list("l").insert_map(0)->reg("a").set(1); });
  f.share();
  write(f.device, [](Transaction& t) { return t.root().list("l").map(0)->reg("b").set("kept"); });
  write(f.hub, [](Transaction& t) { return t.root().list("l").remove(0); });
  f.collect_at_hub();
  EXPECT_EQ(f.come_back(), 1U);
  EXPECT_EQ(f.hub.root().list("l").size(), 0U);
  const HeldWrite held = held_writes(f.hub).at(0);
  EXPECT_EQ(held.reason, HeldWrite::Reason::element_removed);
  EXPECT_NE(held.json.find("kept"), std::string::npos);
  Transaction transaction = f.hub.begin({});
  EXPECT_EQ(reapply_held_write(transaction, held.id).error().code, ErrorCode::invalid_argument);
}

constexpr std::size_t mebibytes_beyond_a_transaction = 36;

Value mebibyte() { return Value(std::string(std::size_t{1} << 20, 'x')); }

// The device writes so many MiB to each session, and the hub collects the sessions meanwhile.
void write_to_expiring_sessions(Fleet& f, const std::vector<std::size_t>& mebibytes) {
  for (std::size_t i = 0; i < mebibytes.size(); ++i) {
    const Path path = Path().map("sessions").map(std::to_string(i));
    write(f.hub, [&](Transaction& t) {
      (void)t.root().at(path).list("turns").insert(0, Value("secret"));
      return expire_after(t, path, seconds(10));
    });
    f.share();
    for (std::size_t turn = 0; turn < mebibytes[i]; ++turn) {
      write(f.device,
            [&](Transaction& t) { return t.root().at(path).list("turns").insert(0, mebibyte()); });
    }
  }
  f.pass_time(seconds(100));
  f.collect_at_hub();
}

TEST(Rebase, holds_more_entries_than_fit_into_one_transaction) {
  Fleet f;
  write_to_expiring_sessions(f, std::vector<std::size_t>(mebibytes_beyond_a_transaction, 1));
  EXPECT_EQ(f.come_back(), mebibytes_beyond_a_transaction);
  EXPECT_EQ(held_writes(f.hub).size(), mebibytes_beyond_a_transaction);
  EXPECT_TRUE(f.hub.root().map("sessions").children().empty());
}

TEST(Rebase, offline_writes_stay_in_an_expired_entry_that_is_too_large_to_hold) {
  Fleet f;
  write_to_expiring_sessions(f, {1, mebibytes_beyond_a_transaction, 1});
  EXPECT_EQ(f.come_back(), 2U);
  const MapView sessions = f.hub.root().map("sessions");
  EXPECT_EQ(sessions.children(), (std::vector<Child>{{"1", Type::map}}));
  EXPECT_EQ(sessions.map("1").list("turns").size(), mebibytes_beyond_a_transaction);
}

TEST(Rebase, holds_more_writes_in_a_removed_element_than_fit_into_one_transaction) {
  Fleet f;
  write(f.hub, [](Transaction& t) { return t.root().list("l").insert_map(0)->reg("a").set(1); });
  f.share();
  for (std::size_t i = 0; i < mebibytes_beyond_a_transaction; ++i) {
    write(f.device, [&](Transaction& t) {
      return t.root().list("l").map(0)->reg(std::to_string(i)).set(mebibyte());
    });
  }
  write(f.hub, [](Transaction& t) { return t.root().list("l").remove(0); });
  f.collect_at_hub();
  f.come_back();
  std::size_t bytes = 0;
  for (const HeldWrite& held : held_writes(f.hub)) bytes += held.json.size();
  EXPECT_EQ(bytes >> 20, mebibytes_beyond_a_transaction);
}

// Edits a list at random, and records which numbers must be in it in the end.
struct ListEdits {
  void edit(Document& document, int times) {
    for (int i = 0; i < times; ++i) {
      write(document, [&](Transaction& t) { return edit(t.root().list("l")); });
    }
  }
  Status edit(ListRef list) {
    const std::size_t size = list.size();
    const std::size_t action = size == 0 ? 0 : random() % 4;
    if (action < 2) {
      expected.insert(++numbers);
      return list.insert(random() % (size + 1), Value(numbers));
    }
    const std::size_t index = random() % size;
    if (action == 2) return list.move(index, random() % size);
    expected.erase(list.at(index)->as_integer());
    return list.remove(index);
  }

  std::mt19937_64 random;
  std::int64_t numbers = 0;
  std::multiset<std::int64_t> expected = {};
};

TEST(Rebase, a_list_has_every_insertion_once_and_no_removed_element) {
  for (std::uint64_t seed = 1; seed <= 500 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Fleet f;
    f.removed_min = seed % 8;
    ListEdits edits{std::mt19937_64(seed)};
    edits.edit(f.hub, 10);
    f.share();
    for (int absence = 0; absence < 3; ++absence) {
      edits.edit(f.device, 8);
      edits.edit(f.hub, 8);
      f.collect_at_hub();
      EXPECT_EQ(f.come_back(), 0U);
      std::multiset<std::int64_t> shown;
      for (const Value& value : f.hub.root().list("l").values()) shown.insert(value.as_integer());
      EXPECT_EQ(shown, edits.expected);
      EXPECT_EQ(f.hub.root().list("l").values(), f.device.root().list("l").values());
    }
  }
}

TEST(Rebase, equals_a_join_without_garbage_collection_below_the_threshold) {
  for (std::uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Fleet f;
    f.removed_min = 1'000;
    ListEdits edits{std::mt19937_64(seed)};
    edits.edit(f.hub, 10);
    f.share();
    for (int absence = 0; absence < 3; ++absence) {
      edits.edit(f.device, 8);
      edits.edit(f.hub, 8);
      Document joined(ReplicaId::from_words(3, 3));
      ASSERT_TRUE(joined.join(f.device).ok() && joined.join(f.hub).ok());
      f.collect_at_hub();
      f.come_back();
      EXPECT_EQ(f.hub.root().list("l").values(), joined.root().list("l").values());
    }
  }
}

TEST(Rebase, siblings_that_rebase_on_different_states_duplicate_nothing) {
  for (std::uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Fleet f;
    ListEdits edits{std::mt19937_64(seed)};
    edits.edit(f.hub, 10);
    f.share();
    edits.edit(f.device, 8);
    Document sibling(ReplicaId::from_words(3, 3));
    ASSERT_TRUE(sibling.join(f.device).ok());
    edits.edit(sibling, 4);
    for (Document* returning : {&f.device, &sibling}) {
      edits.edit(f.hub, 8);
      f.collect_at_hub();
      const Delta upstream = f.hub.whole();
      ASSERT_TRUE(Rebase(*returning, upstream).join().ok());
    }
    ASSERT_TRUE(f.hub.join(f.device).ok() && f.hub.join(sibling).ok());
    std::multiset<std::int64_t> shown;
    for (const Value& value : f.hub.root().list("l").values()) shown.insert(value.as_integer());
    EXPECT_EQ(shown, edits.expected);
    EXPECT_TRUE(f.hub.check_invariants().ok());
  }
}

TEST(Rebase, only_a_sequence_that_reaches_the_threshold_is_compacted) {
  Document document(ReplicaId::from_words(1, 1));
  const auto remove_and_collect = [&](std::size_t count) {
    write(document, [&](Transaction& t) { return t.root().text("t").remove(0, count); });
    document.prune(document.clock());
    return document.forget_elements(document.clock(), 5);
  };
  write(document, [](Transaction& t) { return t.root().text("t").insert(0, "abcdefgh"); });
  EXPECT_EQ(remove_and_collect(4), 0U);
  EXPECT_FALSE(document.remembers_removals() || document.remembers_elements());
  EXPECT_EQ(remove_and_collect(1), 4U);
}

}  // namespace rejoin::rebase_test
