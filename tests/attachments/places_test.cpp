// The catalog's record of the paths that have referred to an attachment.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <set>
#include <string>

#include "attachments/content.h"
#include "attachments/space_sync.h"
#include "two_nodes.h"

namespace rejoin::node::attachments::places_test {

using References = std::set<Reference>;

class RecordedPlaces : public TwoNodes {
 protected:
  Reference upload(const std::string& bytes) {
    Upload file(disk, 1);
    EXPECT_TRUE(file.write(bytes).ok());
    const Reference reference = file.finish().value();
    EXPECT_TRUE(space.add(reference, file.name()).ok());
    return reference;
  }
  // Commits as a node does, with the renewal.
  void refer(const Path& map, const Reference& reference) {
    const auto commit = [&](const Renewal& write) {
      return w.core("a").transact("s", "", "", write, w.now_of("a")).value();
    };
    const Committed committed = commit(
        [&](Transaction& t) { return t.root().at(map).reg("file").set(reference.to_string()); });
    renew_references(*committed.event, commit);
    w.drain("a");
  }
  References former(const Path& path) {
    References found;
    for (std::optional<std::string> page = ""; page;)
      page = collect_former_references(w.document("a"), path, *page, found);
    return found;
  }
  static Path user(int number) { return Path().map("users").map(std::to_string(number)); }

  SpaceSync space{host(), w.core("a").options(), "s", {}};
};

TEST_F(RecordedPlaces, all_pages_of_the_catalog_are_searched) {
  References even;
  for (int i = 0; i < 300; ++i) {
    const Reference reference = upload(std::to_string(i));
    refer(user(i % 2), reference);
    if (i % 2 == 0) even.insert(reference);
  }
  EXPECT_EQ(former(user(0)), even);
  EXPECT_EQ(former(Path().map("users")).size(), 300U);
  EXPECT_TRUE(former(user(2)).empty());
}

TEST_F(RecordedPlaces, many_writes_to_one_subtree_do_not_displace_another) {
  const Reference reference = upload("shared");
  refer(user(1), reference);
  for (std::size_t i = 0; i < 4 * places_max; ++i) refer(user(2).map(std::to_string(i)), reference);
  refer(user(3), reference);
  for (const int number : {1, 2, 3}) EXPECT_EQ(former(user(number)), References{reference});
  const MapView entry = w.document("a").root().map(attachments_map).map(file_name(reference));
  EXPECT_EQ(entry.set("places").size(), places_max);
}

TEST_F(RecordedPlaces, an_erasure_removes_only_its_own) {
  const Reference reference = upload("shared");
  for (const int number : {1, 2}) refer(user(number), reference);
  w.write("a", [&](Transaction& t) { return mark_erased(t, {reference}, user(1)); });
  EXPECT_TRUE(former(user(1)).empty());
  EXPECT_EQ(former(user(2)), References{reference});
}

TEST_F(RecordedPlaces, a_scan_records_those_of_an_earlier_release_once) {
  const Reference reference = upload("old");
  w.write("a", [&](Transaction& t) {
    return t.root().at(user(1)).log("mail").append(Value(reference.to_string()));
  });
  ASSERT_TRUE(former(user(1)).empty());
  const auto run_scans = [&] {
    for (int i = 0; i < 100; ++i) {
      w.run_for(std::chrono::milliseconds(100));
      space.tick();
    }
  };
  run_scans();
  EXPECT_EQ(former(user(1).child(Type::log, Value("mail"))), References{reference});
  const Clock recorded = w.document("a").clock_with_retired();
  run_scans();
  EXPECT_EQ(w.document("a").clock_with_retired(), recorded);
}

}  // namespace rejoin::node::attachments::places_test
