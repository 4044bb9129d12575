// Concurrent assignments of arrays (docs/concepts/data-types.md, "Assigning arrays").
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <array>
#include <set>

#include "json_site.h"

namespace rejoin::assigned_arrays_test {

class AssignedArrays : public TwoSites {
 protected:
  std::string merge(std::string_view base, std::string_view on_a, std::string_view on_b) {
    if (!base.empty()) begin_with(base);
    assign_x(a, on_a);
    assign_x(b, on_b);
    return merged();
  }
};

void push(Site& site, const Value& value) {
  site.commit([&](MapRef root) { ASSERT_TRUE(root.list("x").push(value)); });
}

void set_element(Site& site, std::size_t index, const Value& value) {
  site.commit([&](MapRef root) { ASSERT_TRUE(root.list("x").set(index, value)); });
}

TEST_F(AssignedArrays, the_later_of_two_new_arrays_wins) {
  EXPECT_EQ(merge("", "[48.1,11.6]", "[52.5,13.4]"), "[52.5,13.4]");
  EXPECT_EQ(superseded_json(a.document), Texts{"[48.1,11.6]"});
  EXPECT_EQ(a.root().list("x").size(), 2U);
  EXPECT_EQ(*a.root().list("x").at(1), Value(13.4));
}

TEST_F(AssignedArrays, a_replacement_does_not_mix_with_another) {
  EXPECT_EQ(merge("[1,2,3]", "[9,2,3]", "[1,2,7]"), "[1,2,7]");
}

TEST_F(AssignedArrays, equal_arrays_do_not_double) {
  EXPECT_EQ(merge("", "[1,1,2]", "[1,1,2]"), "[1,1,2]");
  EXPECT_EQ(superseded_json(a.document), Texts());
}

TEST_F(AssignedArrays, insertions_and_removals_merge) {
  EXPECT_EQ(merge("[1,2,3]", "[0,1,2,3]", "[1,3]"), "[0,1,3]");
}

TEST_F(AssignedArrays, a_reordering_merges_with_an_insertion) {
  EXPECT_EQ(merge("[1,2,3]", "[2,3,1]", "[1,2,9,3]"), "[2,9,3,1]");
}

TEST_F(AssignedArrays, identical_insertions_appear_once) {
  EXPECT_EQ(merge("[1]", "[0,1,2]", "[1,2]"), "[0,1,2]");
}

TEST_F(AssignedArrays, identical_pushes_all_stay) {
  begin_with("[1]");
  push(a, 2);
  push(b, 2);
  EXPECT_EQ(merged(), "[1,2,2]");
}

TEST_F(AssignedArrays, a_push_survives_the_loss_of_its_array) {
  assign_x(a, "[1,2]");
  push(a, 3);
  assign_x(b, "[7,8]");
  exchange(a, b);
  std::vector<Value> values = a.root().list("x").values();
  std::ranges::sort(values);
  EXPECT_EQ(values, (std::vector<Value>{3, 7, 8}));
}

TEST_F(AssignedArrays, objects_merge_by_field) {
  EXPECT_EQ(merge(R"([{"id":1,"n":0,"s":"new"}])", R"([{"id":1,"n":5,"s":"new"}])",
                  R"([{"id":1,"n":0,"s":"done"}])"),
            R"([{"id":1,"n":5,"s":"done"}])");
}

TEST_F(AssignedArrays, the_next_write_ends_the_conflict) {
  merge("", "[1,2]", "[7,8]");
  a.commit([](MapRef root) { ASSERT_TRUE(root.list("x").remove(0, 2)); });
  EXPECT_EQ(merged(), "[]");
  EXPECT_EQ(superseded_json(b.document), Texts());
}

TEST_F(AssignedArrays, concurrent_replacements_of_an_element_leave_one) {
  begin_with("[1,2,3]");
  set_element(a, 1, "a");
  set_element(a, 0, "first");
  set_element(b, 1, "b");
  EXPECT_EQ(merged(), R"(["first","b",3])");
  EXPECT_EQ(superseded_json(a.document), Texts{R"("a")"});
}

// Assigned elements are unique to their assignment, so every assignment is a replacement.
RC_GTEST_PROP(AssignedArraysProperty, one_assigned_array_and_all_later_pushes_remain, ()) {
  std::array sites{Site(ReplicaId::from_words(1, 1)), Site(ReplicaId::from_words(2, 2)),
                   Site(ReplicaId::from_words(3, 3))};
  std::set<std::vector<Value>> assigned{{}};
  std::set<Value> pushed;
  for (int step = *rc::gen::inRange(1, 16); step > 0; --step) {
    Site& site = sites[*rc::gen::inRange<std::size_t>(0, 3)];
    const int action = *rc::gen::inRange(0, 4);
    if (action == 0) {
      push(site, -step);
      pushed.emplace(-step);
    } else if (action == 1) {
      for (const Value& seen : site.root().list("x").values()) pushed.erase(seen);
      assign_x(site, json_text(nlohmann::json{step, 100 + step}));
      assigned.insert({step, 100 + step});
    } else {
      site.pull(sites[*rc::gen::inRange<std::size_t>(0, 3)]);
    }
  }
  exchange(sites[0], sites[1]);
  exchange(sites[0], sites[2]);
  std::vector<Value> values = sites[0].root().list("x").values();
  RC_ASSERT(values == sites[2].root().list("x").values());
  for (const Value& value : pushed) RC_ASSERT(std::ranges::count(values, value) == 1);
  std::erase_if(values, [](const Value& value) { return value.as_integer() < 0; });
  RC_ASSERT(assigned.contains(values));
  RC_ASSERT(!values.empty() || assigned.size() == 1);
}

}  // namespace rejoin::assigned_arrays_test
