// The commits since the last snapshot, in two files by turns (docs/internals/formats.md). Each frame is tied
// to the one before by its checksum, so that what is left of other commits is never taken for the
// next one.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/cipher.h"
#include "storage/sqlite/file.h"

namespace rejoin::node::sqlite {

struct Position {
  std::int64_t commits = 0;  // since the store was made
  std::uint64_t link = 0;    // names the last of them, and by it all before
  friend bool operator==(const Position&, const Position&) = default;
};

inline constexpr std::size_t commit_files = 2;
std::string commits_path(const std::string& directory, std::size_t file);
// Where those go that were found and follow none.
std::string unused_path(const std::string& directory, std::size_t file);

// What is read of both files.
struct FoundCommits {
  struct Commit {
    Position position;
    std::string_view changes;  // in `contents`
  };
  std::array<std::string, commit_files> contents;
  std::vector<Commit> commits;  // beyond the snapshot, in order, none missing
  Position last;                // the snapshot's where there are none
  std::size_t file = 0;         // which to go on with
  std::size_t end = 0;          // of the last commit in it; 0: it is begun anew
  std::int64_t begins_at = 0;   // so many commits were before those of that file
  bool has_torn_end = false;    // behind that, something was written
  // The file has commits that do not follow: some are missing between, or they are of another
  // store.
  std::array<bool, commit_files> is_other{};
  bool has_others() const { return is_other[0] || is_other[1]; }
};
using CommitFiles = std::array<std::string, commit_files>;  // what is in them
// `unread`: the number of one that is not needed.
Result<CommitFiles> read_commit_files(sqlite3_vfs* vfs, const std::string& directory,
                                      std::size_t unread = commit_files);
// Those beyond `from`, up to a commit. With a cipher, it decrypts them in place.
FoundCommits find_commits(CommitFiles files, Position from, std::int64_t until,
                          const Cipher* cipher = nullptr);
Result<FoundCommits> find_commits(sqlite3_vfs* vfs, const std::string& directory, Position from,
                                  std::int64_t until);

class CommitLog {
 public:
  // Goes on behind what was found, which is durable then. What does not follow is lost.
  static Result<std::unique_ptr<CommitLog>> open(sqlite3_vfs* vfs, const std::string& directory,
                                                 const FoundCommits& found);

  // One commit: its changes are to be appended to what begin_frame() gives. Durable when it
  // succeeds; otherwise nothing of it is kept.
  static std::string begin_frame();
  Status append(std::string& frame);
  // The changes in a frame that was appended, and where those of the last one begin in file().
  std::string_view batch_in(std::string_view frame, std::size_t batch_bytes) const;
  std::size_t batch_offset() const { return batch_offset_; }
  // From now on files do not grow in advance: syncs are slower, and less is written.
  void grow_as_needed() { grows_ahead_ = false; }
  // From now on commits go to the other file, whose own are lost.
  void turn();
  // The commits of the other file go now. False when there is nothing to be had.
  bool drop_other();
  // All commits go.
  Status clear();

  const Position& last() const { return last_; }
  std::size_t file() const { return file_; }  // the present one
  std::size_t other_file() const { return 1 - file_; }
  std::size_t bytes() const { return end_; }                       // in the present file
  std::int64_t file_begins_at() const { return file_begins_at_; }  // so many commits were before it

 private:
  CommitLog() = default;
  Status write_frame(std::string& frame);

  const Cipher* cipher_ = nullptr;
  std::size_t batch_offset_ = 0;
  std::array<std::unique_ptr<File>, commit_files> files_;
  std::size_t file_ = 0;
  std::size_t end_ = 0;       // of what is written there
  std::size_t size_ = 0;      // of the file: the rest are zeros
  bool has_remains_ = false;  // of what failed, behind the end
  Position last_;
  std::int64_t file_begins_at_ = 0;
  bool grows_ahead_ = true;
  bool has_other_ = true;  // commits in the other file, perhaps
};

}  // namespace rejoin::node::sqlite
