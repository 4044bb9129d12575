// A transaction refuses writes before its event becomes too large to decode.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/limits.h"

namespace rejoin::transaction_size_test {

std::string mebibytes(std::size_t count) { return std::string(count << 20, 'x'); }

// Commits what `write` has written before it was refused.
void expect_refusal_and_valid_event(const std::function<Status(MapRef)>& write) {
  Document document(ReplicaId::from_words(1, 1));
  Transaction transaction = document.begin({});
  ASSERT_TRUE(transaction.root().reg("first").set(1).ok());
  const Status written = write(transaction.root());
  ASSERT_FALSE(written.ok());
  EXPECT_EQ(written.error().code, ErrorCode::limit_exceeded);
  EXPECT_LE(transaction.commit()->encoded().size(), limits::event_bytes_max);
}

TEST(TransactionSize, limits_one_insertion_of_many_values) {
  const std::vector<Value> values(70, Value(mebibytes(1)));
  expect_refusal_and_valid_event([&](MapRef root) { return root.list("l").insert(0, values); });
  expect_refusal_and_valid_event([&](MapRef root) { return root.log("l").append(values); });
}

TEST(TransactionSize, limits_consecutive_appends) {
  expect_refusal_and_valid_event([](MapRef root) {
    ListRef list = root.list("l");
    Status pushed;
    for (int i = 0; i < 70 && pushed; ++i) pushed = list.push(Value(mebibytes(1)));
    EXPECT_GE(list.size(), 32U);
    return pushed;
  });
}

TEST(TransactionSize, counts_the_values_of_a_list_against_a_later_text) {
  expect_refusal_and_valid_event([](MapRef root) {
    TextRef text = root.text("t");
    EXPECT_TRUE(root.list("l").insert(0, std::vector<Value>(55, Value(mebibytes(1)))).ok());
    return text.insert(0, mebibytes(16));
  });
}

}  // namespace rejoin::transaction_size_test
