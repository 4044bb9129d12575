// Applies commits to a store's database in place, in one SQLite transaction with a rollback
// journal.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "storage/changes.h"
#include "storage/commits.h"
#include "storage/format.h"

namespace rejoin::node::sqlite {

std::string journal_path(const std::string& database);

// Opens the database, and rolls back an update that was interrupted. No journal remains, so the
// file can then be copied or replaced.
Result<std::unique_ptr<Connection>> open_without_journal(sqlite3_vfs* vfs, const std::string& path);

// Runs `work`, during which other threads may read through the connection that is being updated.
using LetReadersIn = std::function<void(const std::function<void()>& work)>;

// Atomic, and durable on success. `until` is the last commit in `changes`. It reads and verifies
// only the rows that it replaces, and in format 5 all spaces. It converts formats 5 and 6.
// Returns the bytes written to the database file.
Result<std::uint64_t> update_snapshot(sqlite3_vfs* vfs, Connection& connection,
                                      const Changes& changes, Position until, const Layout& layout,
                                      const LetReadersIn& let_readers_in);

}  // namespace rejoin::node::sqlite
