#include "rejoin/crdt/types/float_counter.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <cmath>
#include <nlohmann/json.hpp>

#include "cells_of.h"
#include "json_site.h"
#include "rejoin/crdt/json.h"

namespace rejoin::float_counter_test {

using nlohmann::json;

std::string reparsed(std::string_view text) {
  const auto number = FixedDecimal::parse(text);
  return number ? number->to_string() : "invalid";
}

TEST(FixedDecimal, parses_and_prints_plain_decimals) {
  for (const char* text : {"0", "-12.5", "0.000000000000000001", "999999999999999999.999999999"}) {
    EXPECT_EQ(reparsed(text), text);
  }
  EXPECT_EQ(reparsed("-0.0"), "0");
  EXPECT_EQ(reparsed("100.10"), "100.1");
  EXPECT_EQ(reparsed("-0.0000000000000000015"), "-0.000000000000000002");
  for (const char* text : {"", "-", ".5", "5.", "1e3", "+1", " 1", "1.2.3", "1000000000000000000",
                           "999999999999999999.9999999999999999999"}) {
    EXPECT_EQ(reparsed(text), "invalid") << text;
  }
}

TEST(FixedDecimal, takes_the_shortest_digits_of_a_double) {
  EXPECT_EQ(FixedDecimal::of(0.1), FixedDecimal::parse("0.1"));
  EXPECT_EQ(FixedDecimal::of(-1.2345678901234567e-15),
            FixedDecimal::parse("-0.000000000000001235"));
  EXPECT_EQ(FixedDecimal::of(5e-324), FixedDecimal());
  for (const double number : {1e18, -1e300, double{INFINITY}, double{NAN}}) {
    EXPECT_FALSE(FixedDecimal::of(number)) << number;
  }
}

class FloatCounter : public testing::Test {
 protected:
  static EventPtr add(Site& site, double amount) {
    return site.commit(
        [&](MapRef root) { EXPECT_TRUE(FloatCounterRef(root.map("n")).add(amount)); });
  }
  static void set(Site& site, double value) {
    site.commit([&](MapRef root) { EXPECT_TRUE(FloatCounterRef(root.map("n")).set(value)); });
  }
  static EventPtr put(Site& site, const json& value) {
    Transaction transaction = site.begin();
    EXPECT_TRUE(put_json(transaction, transaction.root(), "n", value));
    return transaction.commit();
  }
  static std::string shown(const Site& site) { return to_json(site.document)->dump(); }

  Site a{ReplicaId::from_words(1, 1)};
  Site b{ReplicaId::from_words(2, 2), 100};
};

TEST_F(FloatCounter, concurrent_increments_sum_as_decimals) {
  add(a, 0.1);
  add(b, 0.2);
  exchange(a, b);
  EXPECT_EQ(shown(a), R"({"n":0.3})");
}

TEST_F(FloatCounter, the_last_assignment_wins_whole_and_keeps_concurrent_increments) {
  add(a, 7.75);
  exchange(a, b);
  set(a, 1.000000000001);
  add(a, 0.5);
  set(b, 20);
  exchange(a, b);
  EXPECT_EQ(shown(a), R"({"n":20.5})");
}

TEST_F(FloatCounter, a_fraction_survives_a_concurrent_removal_as_a_number) {
  add(a, 7.75);
  exchange(a, b);
  add(a, 0.25);
  b.commit([](MapRef root) { EXPECT_TRUE(root.remove("n", Type::map)); });
  exchange(a, b);
  EXPECT_EQ(shown(b), R"({"n":0.25})");
}

TEST_F(FloatCounter, a_write_out_of_range_changes_nothing) {
  set(a, 9e17);
  const EventPtr event = a.commit([](MapRef root) {
    FloatCounterRef counter(root.map("n"));
    for (const double amount : {2e17, -1e18, double{NAN}}) {
      EXPECT_EQ(counter.add(amount).error().code, ErrorCode::out_of_range);
    }
    EXPECT_EQ(counter.set(double{INFINITY}).error().code, ErrorCode::out_of_range);
  });
  EXPECT_EQ(event, nullptr);
}

TEST_F(FloatCounter, a_part_that_would_overflow_is_carried_over) {
  add(a, 1);
  a.commit([](MapRef root) {
    EXPECT_TRUE(CellsOf(root).map("n").counter("rejoin.nanos").add(9'223'372'036'000'000'000));
  });
  add(a, 0.9);
  EXPECT_EQ(shown(a), R"({"n":9223372037.9})");
}

TEST_F(FloatCounter, json_sets_it_to_a_number_and_replaces_it_by_anything_else) {
  add(a, 1.5);
  exchange(a, b);
  EXPECT_EQ(put(a, 1.5), nullptr);
  put(a, 10);
  add(b, 0.25);
  exchange(a, b);
  EXPECT_EQ(shown(a), R"({"n":10.25})");
  for (const json& value : {json(1e300), json(1e-30), json(9007199254740993), json("text"),
                            json::object(), json{{"x", 1}}}) {
    a.commit([](MapRef root) { EXPECT_TRUE(root.clear()); });
    add(a, 1.5);
    put(a, value);
    EXPECT_EQ(shown(a), json({{"n", value}}).dump());
  }
}

TEST_F(FloatCounter, a_concurrent_map_supersedes_it) {
  add(a, 2);
  b.commit([](MapRef root) { EXPECT_TRUE(root.map("n").reg("x").set(1)); });
  exchange(a, b);
  EXPECT_EQ(shown(a), R"({"n":{"x":1}})");
  EXPECT_EQ(superseded_json(a.document), std::vector<std::string>{"2.0"});
}

RC_GTEST_PROP(FloatCounterProperty, every_order_gives_the_exact_sum, ()) {
  const auto micros = *rc::gen::container<std::vector<std::int64_t>>(
      rc::gen::resize(rc::kNominalSize, rc::gen::inRange<std::int64_t>(-5'000'000, 5'000'000)));
  std::vector<EventPtr> events;
  std::int64_t sum = 0;
  for (const std::int64_t amount : micros) {
    Site writer(ReplicaId::from_words(3, events.size() + 1));
    events.push_back(writer.commit([&](MapRef root) {
      RC_ASSERT(FloatCounterRef(root.map("n")).add(static_cast<double>(amount) / 1e6).ok());
    }));
    sum += amount;
  }
  Site forwards(ReplicaId::from_words(1, 1));
  Site backwards(ReplicaId::from_words(2, 2));
  for (std::size_t i = 0; i < events.size(); ++i) {
    forwards.receive(events[i]);
    backwards.receive(events[events.size() - 1 - i]);
  }
  for (const Site* site : {&forwards, &backwards}) {
    RC_ASSERT(FloatCounterView(site->root().map("n")).value() == static_cast<double>(sum) / 1e6);
  }
}

}  // namespace rejoin::float_counter_test
