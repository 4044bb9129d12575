// Backups: the store of a running node, with the history that it keeps, as one stream of bytes that
// is checked from end to end. docs/internals/formats.md has the format, docs/how-to/backups.md how
// it is used.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/id.h"
#include "rejoin/crdt/result.h"
#include "rejoin/node/encryption_options.h"
#include "rejoin/node/store_file.h"

namespace rejoin::node {

// A backup contains all spaces, but Backup::spaces and Restored::spaces list only so many.
inline constexpr std::size_t listed_spaces_max = 100'000;

// What a backup says of itself.
struct Backup {
  std::string node;
  std::string cluster;
  std::string version;            // of rejoin
  std::uint64_t time_millis = 0;  // when it was begun; all that was durable then is in it
  std::vector<std::string> spaces;
  std::uint64_t bytes = 0;            // of the files in it
  std::uint64_t unlisted_spaces = 0;  // beyond the `listed_spaces_max` in `spaces`

  std::uint64_t space_count() const { return spaces.size() + unlisted_spaces; }
};

// Called again and again: how much of all bytes is done. An error ends the work, and is passed on.
using BackupProgress = std::function<Status(std::uint64_t done, std::uint64_t total)>;

// Verifies these files of a store and its history and writes them to `out`. They must stay as they
// are for so long: a running node keeps them so for whoever asks (docs/reference/commands.md,
// `hold_files`). `progress` is called once more before the backup is declared whole. Of `about`,
// spaces and bytes are found out. Holds the commits since the database was written in memory. Never
// from the node's own process, whose locks would go.
//
// The backup of an encrypted directory is encrypted; call unlock_directory() first.
//
// `corrupt` names the damaged row; `io` when a file cannot be read.
Result<Backup> make_backup(const std::string& directory, const std::vector<StoreFile>& files,
                           Backup about, const std::function<Status(std::string_view)>& out,
                           const BackupProgress& progress);

// Verifies a backup by a trial of restore_backup() in a temporary directory below $TMPDIR, or
// /var/tmp. `malformed` when it is none, `corrupt` when it is
// damaged or cut short, with the byte; `unsupported_version` for one of a newer rejoin.
// `descriptor` may be that of a pipe; `name` is what errors call it. An encrypted backup needs
// the key that its node had at the time.
Result<Backup> check_backup(int descriptor, const std::string& name, const BackupProgress& progress,
                            const EncryptionConfig& key = {});

struct RestoredSpace {
  std::string name;
  std::uint64_t writes = 0;
  std::size_t cells = 0;
};
struct Restored {
  Backup backup;
  std::vector<RestoredSpace> spaces;
};

// Makes the store of a node out of a backup, in a directory that has none; the node that is started
// there goes on from it, under new replica ids. `node` is its name, where that is not the one that
// was backed up. Everything is verified before the first file
// gets its place, histories included. Who was a member of the cluster is left out: the node finds
// out anew. Takes as much memory as the spaces do.
//
// With `key`, the backup must be encrypted, and the store then is, too.
//
// Errors as above; `busy` when there is a store in that directory, `disk_full`, `io`.
Result<Restored> restore_backup(int descriptor, const std::string& name,
                                const std::string& directory, const std::string& node,
                                const BackupProgress& progress, const EncryptionConfig& key = {});

// For a process that is about to exit while another thread may be restoring or seeding. Afterwards
// `directory` has either a whole store or no part of one, and no check leaves files. Restores in
// this process then block forever. Call it at most once.
void abandon_restore(const std::string& directory);

}  // namespace rejoin::node
