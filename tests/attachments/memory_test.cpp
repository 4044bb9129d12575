// The memory of a space's bookkeeping does not depend on the number of its attachments.
#include <gtest/gtest.h>
#include <malloc.h>

#include <cstddef>
#include <memory>
#include <string>

#include "attachments/space_sync.h"
#include "two_nodes.h"

namespace rejoin::node::attachments::memory_test {

constexpr int many = 5000;
constexpr Limits limits{.working_set = 100, .marks = 100};

std::size_t heap_bytes() {
  const struct mallinfo2 heap = ::mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

class Memory : public TwoNodes {
 protected:
  // No value refers to them. The catalog lists `holder`, and "a" has files if it is the holder.
  void add_many(const std::string& holder) {
    w.write("a", [&](Transaction& transaction) -> Status {
      for (int i = 0; i < many; ++i) {
        const Digest digest = sha256(std::to_string(++added_));
        const Reference reference{digest, 1, digest};
        if (holder == "a") REJOIN_TRY(disk->write(file_name(reference), 0, "x"));
        REJOIN_TRY(add_holder(transaction, reference, holder));
      }
      return {};
    });
    ASSERT_TRUE(w.converge());
  }

  // The memory that is freed by closing the space after it has read the catalog and begun its work.
  std::size_t bookkeeping_bytes(const AttachmentRule& rule) {
    auto space = std::make_unique<SpaceSync>(host(), w.core("a").options(), "s", rule, limits);
    EXPECT_TRUE(space->holdings().load().ok());
    for (int i = 0; i < 400; ++i) {
      space->tick();
      w.run_for(std::chrono::milliseconds(20));
    }
    const std::size_t with_space = heap_bytes();
    space.reset();
    return with_space - heap_bytes();
  }

  void expect_no_growth(const std::string& holder, const AttachmentRule& rule) {
    if (heap_bytes() == 0) GTEST_SKIP() << "a sanitizer has replaced malloc";
    add_many(holder);
    const std::size_t before = bookkeeping_bytes(rule);
    add_many(holder);
    EXPECT_LT(bookkeeping_bytes(rule), before + std::size_t{8} * many);
  }

 private:
  int added_ = 0;
};

TEST_F(Memory, does_not_grow_with_missing_content) { expect_no_growth("b", {}); }

TEST_F(Memory, does_not_grow_with_an_overfull_cache_of_unshared_content) {
  expect_no_growth("a", {.on_demand = true, .cache_bytes = 1});
}

}  // namespace rejoin::node::attachments::memory_test
