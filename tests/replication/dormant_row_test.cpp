#include "catalog/dormant_row.h"

#include <gtest/gtest.h>

#include <string>

#include "common/field_codec.h"

namespace rejoin::node::dormant_row_test {

DormantRow example() {
  DormantRow row;
  row.digest = {1, 2};
  row.number = 300;
  row.changed_at = Micros(-5);
  row.due_millis = 1'700'000'000'000;
  row.history = HistoryPolicy::window(std::chrono::hours(1), 7);
  row.writer = ReplicaId::from_words(3, 4);
  row.clock.set(row.writer, 9);
  row.links.push_back({2, 5, {Progress::State::absent, {}, Micros(40), true, false}});
  row.memo = "memo";
  return row;
}

std::string encoded(DormantRow row, Micros time_offset) {
  std::string bytes;
  FieldWriter(bytes, time_offset)(row);
  return bytes;
}

TEST(DormantRowTest, times_are_stored_relative_to_the_offset) {
  const std::string bytes = encoded(example(), Micros(2));
  DormantRow row;
  FieldReader reader(bytes, Micros(10));
  reader(row);
  ASSERT_TRUE(reader.ok());
  EXPECT_EQ(row.due, never);
  EXPECT_EQ(row.changed_at, Micros(-13));
  EXPECT_EQ(row.links.at(0).memo.absent_since, Micros(32));
  EXPECT_EQ(row.clock, example().clock);
  EXPECT_EQ(row.history, example().history);
  EXPECT_EQ(encoded(row, Micros(10)), bytes);
}

TEST(DormantRowTest, a_truncated_row_is_refused) {
  const std::string bytes = encoded(example(), {});
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    DormantRow row;
    FieldReader reader(std::string_view(bytes).substr(0, size));
    reader(row);
    EXPECT_FALSE(reader.ok()) << size;
  }
}

}  // namespace rejoin::node::dormant_row_test
