// A store on a file system that has no locks, as some network mounts are.
#include <gtest/gtest.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>

#include "storage/sqlite_storage.h"
#include "temp_directory.h"

namespace store_lock_test {

int lock_error = 0;  // what flock() of this program says; 0: what the system does

}  // namespace store_lock_test

extern "C" int flock(int file, int operation) {
  using store_lock_test::lock_error;
  if (lock_error == 0) return static_cast<int>(::syscall(SYS_flock, file, operation));
  errno = lock_error;
  return -1;
}

namespace rejoin::node {
namespace store_lock_test {

using ::store_lock_test::lock_error;

TEST(StoreLock, a_file_system_without_locks_is_named_as_the_cause) {
  TempDirectory directory;
  SqliteOptions options;
  options.directory = directory.path();
  for (const int error : {ENOLCK, EOPNOTSUPP, ENOSYS}) {
    lock_error = error;
    const auto storage = SqliteStorage::open(options);
    lock_error = 0;
    ASSERT_FALSE(storage.ok());
    EXPECT_EQ(storage.error().code, ErrorCode::io);
    EXPECT_NE(storage.error().message.find("does not support locks"), std::string::npos);
    EXPECT_EQ(storage.error().message.find("another process;"), std::string::npos);
  }
  EXPECT_TRUE(SqliteStorage::open(options).ok());
}

TEST(StoreLock, a_store_in_use_is_said_to_be_in_use) {
  TempDirectory directory;
  SqliteOptions options;
  options.directory = directory.path();
  const auto storage = SqliteStorage::open(options);
  ASSERT_TRUE(storage.ok());
  const auto second = SqliteStorage::open(options);
  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.error().code, ErrorCode::busy);
  EXPECT_NE(second.error().message.find("another process"), std::string::npos);
}

}  // namespace store_lock_test
}  // namespace rejoin::node
