#include "wire/shared_encoding.h"

#include <gtest/gtest.h>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin::transport::shared_encoding_test {

EventPtr event_of(std::size_t bytes, char filler) {
  Document document(ReplicaId::from_words(1, 2));
  Transaction transaction = document.begin({HybridTime::from_millis(1), "", ""});
  EXPECT_TRUE(transaction.root().reg("k").set(Value::bytes(std::string(bytes, filler))));
  return transaction.commit();
}

// The sizes cover packed and flat messages, and the receivers all patterns that pack differently.
TEST(SharedEncoding, each_receiver_decodes_what_encode_would_have_sent_it) {
  for (const std::size_t size : {0, 100, 3000, 65'300, 65'500, 200'000}) {
    for (const char filler : {'\0', 'x'}) {
      Message message{"cluster", "a", UINT64_MAX - 1, 7, Events{"s", {event_of(size, filler)}}};
      const SharedEncoding shared(message);
      for (const std::uint64_t receiver : {1ULL, 0x0100FF0000000100ULL, 0x1122334455667788ULL}) {
        message.receiver = receiver;
        const Result<Message> decoded = decode(shared.for_receiver(receiver));
        ASSERT_TRUE(decoded) << size << ": " << decoded.error().to_string();
        EXPECT_EQ(decoded->receiver, receiver);
        EXPECT_TRUE(encode(*decoded) == encode(message)) << size;
      }
    }
  }
}

}  // namespace rejoin::transport::shared_encoding_test
