// A name has one value, and increments of any form add up.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <array>

#include "cells_of.h"
#include "host/merges.h"
#include "json_site.h"
#include "paged_site.h"
#include "rejoin/crdt/held_writes.h"
#include "rejoin/crdt/types/float_counter.h"

namespace rejoin::names_test {

class Names : public TwoSites {};

void add(Site& site, std::int64_t amount) {
  site.commit([&](MapRef root) { ASSERT_TRUE(root.counter("x").add(amount)); });
}

void add_fraction(Site& site, double amount) {
  site.commit([&](MapRef root) { ASSERT_TRUE(FloatCounterRef(root.map("x")).add(amount)); });
}

void write_text(Site& site, std::string_view text) {
  site.commit([&](MapRef root) { ASSERT_TRUE(root.text("x").append(text)); });
}

TEST_F(Names, an_assignment_replaces_a_value_of_any_type) {
  write_text(a, "draft");
  a.commit([](MapRef root) { ASSERT_TRUE(root.flag("x").set(true)); });
  EXPECT_EQ(a.root().children(), (std::vector<Child>{{"x", Type::enable_flag}}));
  EXPECT_EQ(a.root().text("x").size(), 0U);
  EXPECT_EQ(superseded_json(a.document), Texts());
  a.commit([](MapRef root) { ASSERT_TRUE(root.remove("x")); });
  EXPECT_EQ(json_of_x(a), "");
}

TEST_F(Names, an_edit_of_another_type_is_refused_and_writes_nothing) {
  assign_x(a, R"("open")");
  const EventPtr event = a.commit([](MapRef root) {
    for (const Status& status : {root.list("x").push(1), root.counter("x").add(1),
                                 root.map("x").reg("y").set(1), root.text("x").append("!")}) {
      ASSERT_FALSE(status);
      EXPECT_EQ(status.error().code, ErrorCode::wrong_type);
    }
  });
  EXPECT_EQ(event, nullptr);
  EXPECT_EQ(json_of_x(a), R"("open")");
}

TEST_F(Names, an_edit_converts_an_empty_value) {
  assign_x(a, "null");
  a.commit([](MapRef root) { ASSERT_TRUE(root.map("x").reg("y").set(1)); });
  EXPECT_EQ(json_of_x(a), R"({"y":1})");
  assign_x(a, "[]");
  a.commit([](MapRef root) { ASSERT_TRUE(root.set("x").add(1)); });
  EXPECT_EQ(a.root().type_of("x"), Type::set);
  assign_x(a, R"("")");
  write_text(a, "hello");
  EXPECT_EQ(a.root().type_of("x"), Type::text);
  EXPECT_EQ(superseded_json(a.document), Texts());
}

TEST_F(Names, concurrent_types_are_a_conflict_that_the_next_write_ends) {
  note_merges(a.document);
  assign_x(a, R"({"k":1})");
  write_text(b, "notes");
  EXPECT_EQ(merged(), R"({"k":1})");
  EXPECT_EQ(superseded_json(a.document), Texts{R"("notes")"});
  EXPECT_EQ(take_conflict_count(a.document), 1U);
  b.commit([](MapRef root) { ASSERT_TRUE(root.map("x").remove("k")); });
  EXPECT_EQ(merged(), "{}");
  EXPECT_EQ(superseded_json(a.document), Texts());
  EXPECT_EQ(take_conflict_count(a.document), 0U);
}

TEST_F(Names, an_empty_value_loses_to_one_with_content) {
  assign_x(a, "{}");
  write_text(b, "notes");
  EXPECT_EQ(merged(), R"("notes")");
}

TEST_F(Names, a_removal_takes_the_superseded_value_too) {
  assign_x(a, "[1]");
  write_text(b, "notes");
  exchange(a, b);
  ASSERT_EQ(a.root().type_of("x"), Type::list);
  a.commit([](MapRef root) { ASSERT_TRUE(root.remove("x", Type::list)); });
  EXPECT_EQ(merged(), "");
}

TEST_F(Names, two_sites_add_to_an_assigned_number) {
  begin_with("10");
  add(a, 1);
  add_fraction(b, 0.25);
  add(b, 2);
  EXPECT_EQ(merged(), "13.25");
  EXPECT_EQ(a.root().children(), (std::vector<Child>{{"x", Type::counter}}));
  EXPECT_EQ(a.root().reg("x").get(), Value(13.25));
  EXPECT_EQ(superseded_json(a.document), Texts());
}

TEST_F(Names, a_concurrent_first_assignment_cancels_no_increment) {
  assign_x(a, R"("100")");
  add(a, -25);
  assign_x(b, R"("100")");
  EXPECT_EQ(merged(), "75");
}

TEST_F(Names, an_assignment_cancels_only_the_increments_that_it_has_seen) {
  add_fraction(a, 0.5);
  add(a, 3);
  exchange(a, b);
  assign_x(b, "100");
  add_fraction(a, 0.25);
  add(a, 1);
  EXPECT_EQ(merged(), "101.25");
}

TEST_F(Names, concurrent_assignments_to_a_float_counter_are_one_conflict) {
  add_fraction(a, 0.5);
  exchange(a, b);
  assign_x(a, "7.5");
  assign_x(b, "2.25");
  EXPECT_EQ(merged(), "2.25");
  EXPECT_EQ(superseded_json(a.document), Texts{"7.5"});
  assign_x(a, "2.25");
  EXPECT_EQ(superseded_json(a.document), Texts());
}

TEST_F(Names, a_write_into_a_removed_element_is_held_once) {
  note_merges(a.document);
  begin_with(R"([{"task":"pack"}])");
  a.commit([](MapRef root) { ASSERT_TRUE(root.list("x").remove(0)); });
  a.receive(
      b.commit([](MapRef root) { ASSERT_TRUE(root.list("x").map(0)->reg("by").set("ann")); }));
  ASSERT_TRUE(has_orphaned_writes(a.document));
  for (const std::size_t expected : {1U, 0U}) {
    Transaction transaction = a.begin();
    EXPECT_EQ(hold_orphaned_writes(transaction, "a"), expected);
    transaction.commit();
  }
  const std::vector<HeldWrite> held = held_writes(a.document);
  ASSERT_EQ(held.size(), 1U);
  EXPECT_EQ(held[0].reason, HeldWrite::Reason::element_removed);
  EXPECT_NE(held[0].json.find("ann"), std::string::npos);
}

TEST(NamesOnDisk, a_write_finds_the_evicted_values_of_its_name) {
  PagedSite site(ReplicaId::from_words(1, 1), 200);
  site.commit([](MapRef root) {
    for (int i = 0; i < 200; ++i) ASSERT_TRUE(root.map("m").reg("k" + std::to_string(i)).set(i));
  });
  const auto cold = [&](auto write) {
    site.restart();
    site.commit([&](MapRef root) { write(root.map("m")); });
    site.cool();
  };
  cold([](MapRef map) { ASSERT_TRUE(map.counter("k7").add(1)); });
  cold([](MapRef map) { ASSERT_TRUE(map.flag("k8").set(true)); });
  cold([](MapRef map) { ASSERT_FALSE(map.list("k9").push(1)); });
  const MapView map = site.document.root().map("m");
  EXPECT_EQ(map.counter("k7").value(), 8);
  EXPECT_EQ(map.type_of("k8"), Type::enable_flag);
  EXPECT_EQ(map.children().size(), 200U);
  EXPECT_EQ(superseded_json(site.document), std::vector<std::string>());
}

// ---- Stores of 0.3.0 ----

// Each kind writes a mark that is easy to find in JSON.
void write_cell(CellsOf cells, unsigned kind, const std::string& mark) {
  const Status status = kind == 0   ? cells.reg("x").set(mark)
                        : kind == 1 ? cells.list("x").push(mark)
                        : kind == 2 ? cells.set("x").add(mark)
                        : kind == 3 ? cells.text("x").append(mark)
                        : kind == 4 ? cells.map("x").reg(mark).set(1)
                        : kind == 5 ? cells.log("x").append(mark)
                                    : cells.counter("x").add(1);
  ASSERT_TRUE(status);
}

Document reopened(Document& document) {
  Document opened(document.self());
  EXPECT_TRUE(opened.load_header(document.header()));
  document.make_all_dirty();
  document.take_dirty([&](const Document::StoredCell& cell) {
    EXPECT_TRUE(cell.bytes.empty() || opened.load_cell(cell.key, cell.bytes));
  });
  EXPECT_TRUE(opened.finish_load());
  return opened;
}

RC_GTEST_PROP(NamesOfOldStores, upgrading_and_merging_commute_and_lose_nothing, ()) {
  std::array sites{Site(ReplicaId::from_words(1, 1)), Site(ReplicaId::from_words(2, 2))};
  std::vector<std::string> marks;
  for (int step = *rc::gen::inRange(1, 12); step > 0; --step) {
    const auto who = *rc::gen::inRange<std::size_t>(0, 2);
    const auto kind = *rc::gen::inRange(0U, 8U);
    if (kind == 7) {
      sites[who].pull(sites[1 - who]);
      continue;
    }
    const std::string mark = "<" + std::to_string(step) + ">";
    sites[who].commit([&](MapRef root) { write_cell(CellsOf(root), kind, mark); });
    if (kind >= 1 && kind <= 5) marks.push_back(mark);  // a register's may be overwritten
  }
  Document upgraded_first = reopened(sites[1].document);
  RC_ASSERT(upgraded_first.clock() == sites[1].document.clock());
  RC_ASSERT(upgraded_first.join(reopened(sites[0].document)).ok());
  sites[0].pull(sites[1]);
  const Document merged_first = reopened(sites[0].document);

  RC_ASSERT(merged_first.hash() == sites[0].document.hash());
  RC_ASSERT(upgraded_first.hash() == merged_first.hash());
  RC_ASSERT(json_of_x(upgraded_first) == json_of_x(merged_first));
  RC_ASSERT(superseded_json(upgraded_first) == superseded_json(merged_first));
  std::string readable = json_of_x(merged_first);
  for (const std::string& lost : superseded_json(merged_first)) readable += lost;
  for (const std::string& mark : marks) RC_ASSERT(readable.find(mark) != std::string::npos);
}

}  // namespace rejoin::names_test
