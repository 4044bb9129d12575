// A member that was removed from the cluster returns with its old state. The others have dropped
// the origins of elements that it has never seen.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <string>

#include "site.h"

namespace rejoin {
namespace returning_member_test {

constexpr std::size_t length = 4;

class Cluster {
 public:
  Cluster() {
    for (std::size_t i = 0; i < length; ++i) insert(stayed, i);
    returning.pull(stayed);
  }

  void insert(Site& site, std::size_t index) {
    const Value value(++last_value_);
    site.commit([&](MapRef& root) { ASSERT_TRUE(root.list("l").insert(index, value).ok()); });
  }
  void collect() {
    (void)stayed.document.prune(stayed.document.clock());
    stayed.document.forget_elements(stayed.document.clock());
  }
  std::size_t size() const { return stayed.root().list("l").size(); }

  Site stayed{ReplicaId::from_words(1, 1)};
  Site returning{ReplicaId::from_words(2, 2)};

 private:
  std::int64_t last_value_ = 0;
};

RC_GTEST_PROP(ReturningMember, gets_the_order_of_the_others, ()) {
  Cluster cluster;
  const auto change = [&] {
    for (const std::size_t choice : *rc::gen::arbitrary<std::vector<std::uint16_t>>()) {
      const std::size_t index = choice % (cluster.size() + 1);
      if (choice % 7 > 1 || index == cluster.size()) {
        cluster.insert(cluster.stayed, index);
        continue;
      }
      cluster.stayed.commit([&](MapRef& root) {
        ListRef list = root.list("l");
        ASSERT_TRUE((choice % 7 == 0 ? list.remove(index, 1) : list.move(index, 0)).ok());
      });
    }
  };
  change();
  cluster.returning.pull(cluster.stayed);
  change();
  cluster.collect();
  change();
  cluster.returning.pull(cluster.stayed);
  RC_ASSERT(cluster.returning.document.canonical_state() ==
            cluster.stayed.document.canonical_state());
}

TEST(ReturningMember, gets_the_order_of_concurrent_elements_of_which_one_is_settled) {
  Cluster cluster;
  Site third{ReplicaId::from_words(3, 3)};
  third.pull(cluster.stayed);
  cluster.insert(third, length);
  cluster.insert(cluster.stayed, length);
  const Clock stable = cluster.stayed.document.clock();
  cluster.stayed.pull(third);
  cluster.stayed.document.forget_elements(stable);
  cluster.returning.commit([](MapRef& root) { ASSERT_TRUE(root.list("l").remove(0, 1).ok()); });

  exchange(cluster.returning, cluster.stayed);
  EXPECT_EQ(cluster.size(), length + 1);
}

TEST(ReturningMember, agrees_on_the_place_of_its_own_insertion) {
  for (std::size_t theirs = 0; theirs <= length; ++theirs) {
    for (std::size_t own = 0; own <= length; ++own) {
      SCOPED_TRACE("theirs at " + std::to_string(theirs) + ", own at " + std::to_string(own));
      Cluster cluster;
      cluster.insert(cluster.stayed, theirs);
      cluster.collect();
      cluster.insert(cluster.returning, own);
      Site relay{ReplicaId::from_words(3, 3)};
      relay.pull(cluster.returning);
      cluster.returning.pull(cluster.stayed);
      cluster.stayed.pull(relay);
      expect_equal(cluster.stayed, cluster.returning);
    }
  }
}

}  // namespace returning_member_test
}  // namespace rejoin
