// The embedded default: one SQLite file a node. The format is in docs/internals/formats.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "rejoin/node/store_file.h"
#include "store/storage.h"

namespace rejoin::node {

class Cipher;

struct SqliteOptions {
  std::string directory;   // made when absent; the file is <directory>/rejoin.db
  bool read_only = false;  // for `rejoin inspect`: leaves every file as it is
  std::string vfs = {};    // name of a registered SQLite VFS; empty: the default
  // Names this run of the machine: the same after a crash of the process, another after one of the
  // machine. Empty: the system's own boot id.
  std::string boot_id = {};
  // Records of one space beyond this size are cut into several rows.
  std::size_t log_row_bytes_max = 16u << 20;
  // Commits are applied to the database once they take at least this much. A database up to this
  // size is replaced by a new file; a larger one is updated in place.
  std::size_t vacuum_bytes_min = 16u << 20;
  // A disk that has spoiled acknowledged commits is `corrupt`; so it is opened with those before
  // them. What follows is kept in a file beside it.
  bool without_spoiled_commits = false;
  // Commits are applied at the latest when they take so much. That, and a start, reads them whole.
  std::size_t vacuum_bytes_max = 256u << 20;
  // Commits come long after their writes were shown (NodeOptions::sync_every). So a store that was
  // not closed is in doubt, and its files do not grow in advance, which writes each byte twice.
  bool has_sync_window = false;
  // A migration first converts all cells, and then indexes them. This is called with each further
  // number of cells.
  enum class MigrationStep : std::uint8_t { converting, indexing };
  std::function<void(MigrationStep, std::size_t cells)> on_migration = {};
  // If the store has a catalog, load_paged() returns only the system spaces, at a cost that does
  // not depend on the number of spaces. CellStore::load_space() opens the others.
  // Otherwise, the first write to another space drops the catalog.
  bool loads_on_demand = false;
  // Encrypts the files of a simulated disk. For a real directory, call unlock_directory() instead.
  std::shared_ptr<const Cipher> cipher = {};
};

// One database, which takes commits in large batches, and files to which the commits since go:
// a write is durable when it returns. Everything carries checksums, and missing rows show in sums,
// so that damage is noticed when the store is loaded. A lock keeps a second process out (`busy`). A
// small file says which commit was acknowledged last, so that an end that is gone is noticed, too.
class SqliteStorage : public Storage {
 public:
  // `not_found`: nothing to read there (read_only). `corrupt` and `unsupported_version` may come
  // from here as well as from load().
  static Result<std::unique_ptr<SqliteStorage>> open(SqliteOptions options);
  ~SqliteStorage() override;
  // What the files of a store take on the disk, also while it is open. 0 where there is none.
  static std::uint64_t file_bytes(const std::string& directory);
  // O(store). Anything else is `corrupt`: each row, the structure around it, and what it adds up to
  // are verified.
  Result<std::vector<StoredSpace>> load() override;
  // Replaces load() for a core. Only a small store, or one that may be an
  // inconsistent copy, is verified in full; otherwise damage fails the reads that meet it.
  Result<std::vector<StoredSpace>> load_paged(const std::shared_ptr<CellCache>& cache);
  // After load_paged(); any thread may use it.
  std::shared_ptr<CellStore> cell_store() const;
  // Beyond what Storage says: `invalid_argument` for a space that no SpaceRecord ever named.
  Status write(const PersistBatch& batch) override;
  // `disk_full` says how much room it takes.
  Status scrub() override;
  // The files that hold all that was written until now. Their first bytes, so many, stay as they
  // are, so that another process can copy them: until release_files(), or earlier where that takes
  // too much room. Then they are not held any more. `busy` while commits are being applied to the
  // database, which ends by itself.
  Result<std::vector<StoreFile>> hold_files();
  bool are_files_held() const;
  void release_files();
  // Why load() could not tell whether the last acknowledged writes are all there, and what may be
  // missing; empty when it could.
  const std::string& doubt() const;
  // The format from which load() took the store over; 0: it had the present one.
  std::int64_t migrated_from() const;
  // Returns, once, the last failure that lost no commit and so failed no write: for example, of a
  // snapshot, which is tried again later.
  Status take_maintenance_error();
  // Does what the destructor does, and reports a failure. It is the last call. Every successful
  // write is durable whatever it returns.
  Status close();

 private:
  struct Impl;
  explicit SqliteStorage(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

// Moves the files of a store that cannot be read into a new directory beside them whose name says
// when ("rejoin.db.corrupt-<unix seconds>", and a number where that is taken); returns its path,
// which `rejoin inspect` reads. Nothing is overwritten. No process may have the store open.
// `not_found` when there is none.
Result<std::string> set_aside(const std::string& directory, std::uint64_t unix_seconds);

}  // namespace rejoin::node
