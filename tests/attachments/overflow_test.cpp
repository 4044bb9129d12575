// Work that does not fit in the working sets is still done completely.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "attachments/content.h"
#include "attachments/space_sync.h"
#include "two_nodes.h"

namespace rejoin::node::attachments::overflow_test {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr Limits tiny{.working_set = 3, .marks = 4};
constexpr int attachment_count = 40;

// Only "a" holds the attachments, and no value refers to them.
class Overflow : public TwoNodes {
 protected:
  void SetUp() override {
    for (int i = 0; i < attachment_count; ++i) {
      Upload upload(disk, 1);
      ASSERT_TRUE(upload.write(std::to_string(100 + i)).ok());
      references.push_back(upload.finish().value());
      ASSERT_TRUE(disk->rename(upload.name(), file_name(references.back())).ok());
    }
    std::ranges::sort(references);
    open();
    change_each([](Transaction& t, const Reference& one) { return add_holder(t, one, "a"); });
  }

  void open(const AttachmentRule& rule = {}) {
    space = std::make_unique<SpaceSync>(host(), w.core("a").options(), "s", rule, tiny);
    ASSERT_TRUE(space->holdings().load().ok());
  }
  // Writes on "b", and reports the changed entries to the space.
  void change_each(const std::function<Status(Transaction&, const Reference&)>& change) {
    ASSERT_TRUE(w.converge());
    for (const Reference& one : references) {
      w.write("b", [&](Transaction& t) { return change(t, one); });
    }
    ASSERT_TRUE(w.converge());
    for (const Reference& one : references) {
      space->changed(Path().map(attachments_map).map(file_name(one)));
    }
  }
  // Returns those that it refers to.
  std::vector<Reference> refer_to_every_other() {
    std::vector<Reference> referenced;
    for (std::size_t i = 0; i < references.size(); i += 2) {
      w.put("a", std::to_string(i), references[i].to_string());
      referenced.push_back(references[i]);
    }
    return referenced;
  }
  std::vector<Reference> copies() const {
    std::vector<Reference> found;
    for (const std::string& name : disk->names()) {
      if (const auto reference = parse_file_name(name)) found.push_back(*reference);
    }
    return found;
  }
  bool run_until(const std::function<bool()>& is_done, Micros span = minutes(2)) {
    for (const Micros end = w.now + span; !is_done(); space->tick()) {
      if (w.now >= end) return false;
      w.run_for(std::chrono::milliseconds(5));
    }
    return true;
  }
  bool lists_a(const Reference& reference) {
    return space->holdings().entry(reference).value().lists("a");
  }

  std::vector<Reference> references;  // in the order of the catalog
  std::unique_ptr<SpaceSync> space;
};

TEST_F(Overflow, one_pass_deletes_all_garbage_and_nothing_else) {
  const std::vector<Reference> referenced = refer_to_every_other();
  ASSERT_TRUE(run_until([&] { return copies() != references; }));
  EXPECT_TRUE(run_until([&] { return copies() == referenced; }, seconds(2)));
  EXPECT_FALSE(run_until([&] { return copies() != referenced; }, seconds(30)));
  EXPECT_EQ(disk->names().size(), referenced.size());
}

TEST_F(Overflow, garbage_is_deleted_on_a_full_disk) {
  const std::vector<Reference> referenced = refer_to_every_other();
  expects_warnings = true;
  disk->set_full(true);
  EXPECT_TRUE(run_until([&] { return copies() == referenced; }, minutes(5)));
}

TEST_F(Overflow, the_candidates_are_stored_in_the_format_of_0_2_0) {
  const Clock clock = w.core("a").document("s").clock_with_retired();
  std::string rest = clock.encoded() + clock.encoded();
  Candidates candidates(space->holdings());
  for (const Reference& reference : references) {
    candidates.add_next(attachment_id(reference));
    rest += sha256(file_name(reference)).view();
  }
  ASSERT_TRUE(candidates.replace({clock, clock}).ok());
  EXPECT_EQ(disk->read("candidates", 0, 1U << 20).value(), std::string(sha256(rest).view()) + rest);
}

TEST_F(Overflow, an_erasure_ends_only_when_all_its_content_is_deleted) {
  const std::vector<Reference> referenced = refer_to_every_other();
  ASSERT_TRUE(run_until([&] { return !space->is_erasing(); }));
  change_each([](Transaction& t, const Reference& one) { return mark_erased(t, {one}, Path()); });
  ASSERT_TRUE(run_until([&] { return !space->is_erasing(); }, seconds(5)));
  EXPECT_EQ(copies(), referenced);
}

TEST_F(Overflow, the_last_unshared_attachment_is_found) {
  const auto has_unshared = [&] {
    EXPECT_TRUE(run_until([&] { return space->has_unshared().has_value(); }));
    return space->has_unshared().value_or(false);
  };
  EXPECT_TRUE(has_unshared());
  const Reference last = references[attachment_count / 2];
  change_each([&](Transaction& t, const Reference& one) {
    return one == last ? Status() : add_holder(t, one, "b");
  });
  EXPECT_TRUE(has_unshared());
  change_each([&](Transaction& t, const Reference& one) {
    return one == last ? remove_entry(t, one) : Status();
  });
  EXPECT_FALSE(has_unshared());
}

TEST_F(Overflow, a_node_that_lost_its_files_leaves_all_lists_of_holders) {
  disk->clear();
  open();
  const auto is_unlisted = [&] {
    return std::ranges::none_of(references, [&](const Reference& one) { return lists_a(one); });
  };
  EXPECT_TRUE(run_until(is_unlisted, seconds(1)));
}

TEST_F(Overflow, a_node_stops_disclaiming_what_a_clone_lists_again) {
  disk->clear();
  open();
  int rounds = 0;
  for (bool has_disclaimed = true; has_disclaimed && rounds < 10; ++rounds) {
    change_each([](Transaction& t, const Reference& one) { return add_holder(t, one, "a"); });
    ASSERT_TRUE(run_until([&] { return !space->is_erasing(); }));
    has_disclaimed =
        !std::ranges::all_of(references, [&](const Reference& one) { return lists_a(one); });
  }
  EXPECT_LT(rounds, 10);
}

TEST_F(Overflow, a_cache_reaches_the_one_copy_that_it_may_evict) {
  for (const Reference& one : references) w.put("a", file_name(one), one.to_string());
  open({.on_demand = true, .cache_bytes = 1});
  Responder responder(host());
  const Reference last = references.back();
  const auto is_evicted = [&] {
    space->receive("b", {"s", file_name(last), Message::Kind::kept}, responder);
    return !space->holdings().has(last);
  };
  EXPECT_TRUE(run_until(is_evicted, minutes(5)));
  EXPECT_EQ(copies().size(), references.size() - 1);
}

TEST_F(Overflow, a_cache_notices_that_its_files_were_deleted) {
  open({.on_demand = true, .cache_bytes = 1});
  disk->clear();
  EXPECT_TRUE(run_until([&] { return space->holdings().bytes() == 0; }, seconds(5)));
}

}  // namespace rejoin::node::attachments::overflow_test
