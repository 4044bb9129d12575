#include "rejoin/node/replace_file.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "storage/badge_file.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace replace_file_test {

namespace fs = std::filesystem;

std::string whole_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
}

std::size_t files_in(const std::string& folder) {
  return static_cast<std::size_t>(
      std::distance(fs::directory_iterator(folder), fs::directory_iterator()));
}

// While one exists, this process can write no more than so many bytes into a file, as on a disk
// that is full.
class FilesUpTo {
 public:
  explicit FilesUpTo(rlim_t bytes) {
    former_handler_ = std::signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &former_);
    const rlimit small{bytes, former_.rlim_max};
    setrlimit(RLIMIT_FSIZE, &small);
  }
  ~FilesUpTo() {
    setrlimit(RLIMIT_FSIZE, &former_);
    std::signal(SIGXFSZ, former_handler_);
  }

 private:
  rlimit former_{};
  void (*former_handler_)(int) = nullptr;
};

TEST(ReplaceFile, a_file_is_made_and_replaced) {
  TempDirectory folder;
  const std::string path = folder.file("cursor");
  ASSERT_TRUE(replace_file(path, "first"));
  EXPECT_EQ(whole_file(path), "first");
  const std::string large(300'000, 'x');
  ASSERT_TRUE(replace_file(path, large));
  EXPECT_EQ(whole_file(path), large);
  ASSERT_TRUE(replace_file(path, ""));
  EXPECT_EQ(whole_file(path), "");
  EXPECT_EQ(files_in(folder.path()), 1u);
}

TEST(ReplaceFile, a_full_disk_leaves_what_was_there_and_nothing_else) {
  TempDirectory folder;
  const std::string path = folder.file("cursor");
  ASSERT_TRUE(replace_file(path, "what was there"));
  for (const rlim_t room : {0, 1000}) {
    const FilesUpTo full(room);
    const Status status = replace_file(path, std::string(5000, 'x'));
    ASSERT_FALSE(status);
    EXPECT_EQ(status.error().code, ErrorCode::disk_full);
    EXPECT_EQ(status.error().where, path);
  }
  EXPECT_EQ(whole_file(path), "what was there");
  EXPECT_EQ(files_in(folder.path()), 1u);
}

TEST(ReplaceFile, a_badge_survives_a_full_disk) {
  TempDirectory folder;
  Badge badge = load_badge(folder.path());
  ASSERT_TRUE(save_badge(folder.path(), badge));
  {
    const FilesUpTo full(0);
    Badge other = badge;
    other.owner = "somebody else";
    const Status status = save_badge(folder.path(), other);
    ASSERT_FALSE(status);
    EXPECT_EQ(status.error().code, ErrorCode::disk_full);
  }
  EXPECT_EQ(load_badge(folder.path()).store, badge.store);
}

TEST(ReplaceFile, readers_stay_or_are_the_owner_alone) {
  TempDirectory folder;
  const std::string path = folder.file("page");
  const auto mode = [&] {
    struct stat found {};
    EXPECT_EQ(::stat(path.c_str(), &found), 0);
    return found.st_mode & 07777;
  };
  ASSERT_TRUE(replace_file(path, "a"));
  ASSERT_EQ(::chmod(path.c_str(), 0640), 0);
  ASSERT_TRUE(replace_file(path, "b"));
  EXPECT_EQ(mode(), 0640u);
  ASSERT_TRUE(replace_file(path, "c", Readers::owner));
  EXPECT_EQ(mode(), 0600u);
}

TEST(ReplaceFile, a_link_goes_on_to_lead_to_the_file) {
  TempDirectory folder;
  fs::create_directory(folder.file("real"));
  ASSERT_TRUE(replace_file(folder.file("real/cursor"), "old"));
  fs::create_symlink("real/cursor", folder.file("link"));
  ASSERT_TRUE(replace_file(folder.file("link"), "new"));
  EXPECT_TRUE(fs::is_symlink(folder.file("link")));
  EXPECT_EQ(whole_file(folder.file("real/cursor")), "new");
  fs::remove(folder.file("real/cursor"));
  ASSERT_TRUE(replace_file(folder.file("link"), "made"));
  EXPECT_TRUE(fs::is_symlink(folder.file("link")));
  EXPECT_EQ(whole_file(folder.file("real/cursor")), "made");
}

TEST(ReplaceFile, what_cannot_be_replaced_is_named) {
  TempDirectory folder;
  const Status missing = replace_file(folder.file("no/such/folder"), "x");
  ASSERT_FALSE(missing);
  EXPECT_EQ(missing.error().code, ErrorCode::io);
  EXPECT_EQ(missing.error().where, folder.file("no/such/folder"));
  EXPECT_FALSE(replace_file(folder.path(), "x"));
  EXPECT_TRUE(replace_file("/dev/null", "x"));
  EXPECT_FALSE(fs::is_regular_file("/dev/null"));
}

}  // namespace replace_file_test
}  // namespace rejoin::node
