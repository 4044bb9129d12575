// A transfer is reassembled from overlapping chunks, because a retransmission may change their
// size.
#include "sending/chunks.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace rejoin::node::chunks_test {

class IncomingTransferTest : public ::testing::Test {
 protected:
  void add(std::uint64_t offset, std::uint64_t size) {
    transfer.add(offset, whole.substr(offset, size), whole.size(), Micros{0});
  }

  const std::string whole = "0123456789";
  IncomingTransfer transfer{1, whole.size(), Micros{0}};
};

TEST_F(IncomingTransferTest, an_overlapping_chunk_adds_only_its_new_bytes) {
  add(0, 4);
  add(2, 6);
  EXPECT_EQ(transfer.received(), 8U);
  EXPECT_FALSE(transfer.complete());
  add(8, 2);
  EXPECT_EQ(transfer.take(), whole);
}

TEST_F(IncomingTransferTest, buffered_chunks_add_only_their_new_bytes) {
  add(2, 2);
  add(4, 6);
  EXPECT_EQ(transfer.received(), 0U);
  add(0, 6);
  EXPECT_EQ(transfer.buffered(), whole.size());
  EXPECT_EQ(transfer.take(), whole);
}

}  // namespace rejoin::node::chunks_test
