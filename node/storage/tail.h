// Does the store still hold the last write that was acknowledged?
//
// A commit that a crash cut short is dropped from the end of the log. A flipped bit in the last
// acknowledged commit looks the same, and so does a file that was cut off, or copied while a node
// wrote to it. So the number of the last acknowledged commit is kept in a second file, which is
// written after each commit and forced to disk now and then only (forcing it each time would double
// the cost of a commit):
//
// - It says more than the store holds: acknowledged commits are missing.
// - It is a copy of that file, or was put over it, and no clean end was noted in it: the node may
//   have gone on.
// - It was written since the machine last started: it is exact, whatever became of the process.
// - It was written before: a power loss may have taken its last versions. Then a log without a torn
//   end is whole, and one with a torn end is uncertain: what is torn was acknowledged or it was
//   not.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "rejoin/crdt/result.h"
#include "storage/sqlite/file.h"

namespace rejoin::node::sqlite {

struct Acknowledged {
  std::int64_t commits = 0;
  std::uint64_t boot = 0;  // names one run of the machine: hash of its boot id; 0: not known
  // Of the file itself (place_of) and of this write, by the system's clock. 0: not known.
  std::uint64_t place = 0;
  std::uint64_t written_ms = 0;
  bool uncertain = false;  // this was found before, and nobody has taken a new replica id since
  bool closed = false;     // nothing was written afterwards

  std::string encode() const;
  static std::optional<Acknowledged> decode(std::string_view bytes);
};

// Hash of this run of the machine's id (of `text`, where it is not empty); 0 when it has none.
std::uint64_t boot_hash(const std::string& text);
// Names a real file: a hash of its inode and of when that was made. A copy has another one; 0 where
// there is none.
std::uint64_t place_of(const std::string& path);
// Whether this was written where it is now, and nobody has put anything there since. `boot`: of the
// machine now.
bool is_in_its_place(const Acknowledged& acknowledged, const std::string& path, std::uint64_t boot);

// What the file beside the store holds; nothing when it is missing or damaged. `io` when it cannot
// be read.
Result<std::optional<Acknowledged>> read_acknowledged(sqlite3_vfs* vfs, const std::string& path);

// Forces the write-ahead log that `db` has open to disk, if it has one.
Status sync_log(sqlite3* db);

}  // namespace rejoin::node::sqlite
