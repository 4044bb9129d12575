// The expiry of unfinished uploads, and the timer that drives it.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <future>
#include <string>

#include "rejoin/node/node.h"
#include "server/attachments/uploads.h"
#include "server/io/event_loop.h"
#include "temp_directory.h"

namespace rejoin::node::idle_uploads_test {

constexpr std::chrono::minutes idle_limit{10};
constexpr std::size_t part_bytes = 256U << 10;

class IdleUploads : public testing::Test {
 protected:
  Node open_node() const {
    NodeOptions options;
    options.name = "a";
    options.directory = directory_.path();
    options.log_level = "off";
    return Node::open(options).value();
  }

  Status send_part(std::size_t number) {
    return uploads_.add(space_, {"ann", "id", number * part_bytes, std::string(part_bytes, 'x')});
  }

  bool has_files() const {
    const std::filesystem::recursive_directory_iterator all(directory_.path() + "/attachments");
    return std::any_of(begin(all), end(all), [](const auto& one) { return one.is_regular_file(); });
  }

  TempDirectory directory_;
  Node node_ = open_node();
  Space space_ = node_.open_space("s").value();
  Uploads uploads_;
};

TEST_F(IdleUploads, an_upload_is_due_ten_minutes_after_its_latest_part) {
  for (std::size_t part = 0; part < 2; ++part) {
    const Deadline before = steady_now();
    ASSERT_TRUE(send_part(part).ok());
    const Deadline after = steady_now();
    const Deadline due = uploads_.abandon_idle();
    EXPECT_GE(due, before + idle_limit);
    EXPECT_LE(due, after + idle_limit);
  }
}

TEST_F(IdleUploads, the_timer_runs_again_and_discards_the_upload_with_its_file) {
  ASSERT_TRUE(send_part(0).ok());
  ASSERT_TRUE(has_files());
  int runs = 0;
  std::promise<void> repeated;
  {
    EventLoop loop;
    loop.repeat([&] {
      if (++runs == 1) return uploads_.abandon_idle({});
      repeated.set_value();
      return uploads_.abandon_idle();  // the loop's destructor must not wait for this time
    });
    loop.start();
    ASSERT_EQ(repeated.get_future().wait_for(std::chrono::seconds(100)), std::future_status::ready);
  }
  EXPECT_EQ(runs, 2);
  EXPECT_FALSE(has_files());
  EXPECT_EQ(send_part(1).error().code, ErrorCode::not_found);
}

}  // namespace rejoin::node::idle_uploads_test
