// The database connections of a CellReader. Readers get one each, so that a slow read delays no
// other. During an update they take turns with its connection, which alone sees a consistent file.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <vector>

#include "base/fair_mutex.h"
#include "storage/snapshot/row_reader.h"
#include "storage/snapshot/update.h"

namespace rejoin::node::sqlite {

// Opens the database at its first use.
class ReaderConnection {
 public:
  ReaderConnection(sqlite3_vfs* vfs, std::string path) : vfs_(vfs), path_(std::move(path)) {}

  Result<Connection*> open() { return open(vfs_); }
  Result<Connection*> open(sqlite3_vfs* vfs);
  Result<RowReader*> rows();
  Result<Statement*> select_block();
  Connection& connection() { return *connection_; }  // after one of those has succeeded
  void close();

 private:
  sqlite3_vfs* const vfs_;
  const std::string path_;
  std::unique_ptr<Connection> connection_;
  std::optional<Statement> select_block_;
  std::optional<RowReader> rows_;
};

// Thread-safe.
class ReaderConnections {
 public:
  ReaderConnections(sqlite3_vfs* vfs, std::string path)
      : vfs_(vfs), path_(std::move(path)), first_(vfs_, path_) {}

  // A reader holds one while it relies on the database and on the commit logs that follow it.
  using Reading = std::shared_lock<FairSharedMutex>;
  using Exclusion = std::unique_lock<FairSharedMutex>;
  Result<Reading> begin_reading();       // `closed` after close()
  std::optional<Reading> try_reading();  // does not wait
  Exclusion exclude_readers();           // also closes all connections

  // The caller must hold a Reading or an Exclusion, and no other Borrowed.
  class Borrowed {
   public:
    explicit Borrowed(ReaderConnections& all);
    ~Borrowed();
    Borrowed(const Borrowed&) = delete;
    Borrowed& operator=(const Borrowed&) = delete;

    ReaderConnection& operator*() const { return spare_ ? *spare_ : all_.first_; }
    ReaderConnection* operator->() const { return &**this; }

   private:
    ReaderConnections& all_;
    std::unique_lock<std::mutex> first_lock_;
    std::unique_ptr<ReaderConnection> spare_;
  };

  // Runs `use` on a new connection to the database. Reads wait, except while `use` lets them in.
  using Use = std::function<Status(Connection&, const LetReadersIn&)>;
  Status with_database(const Use& use);
  // The same, but the connection writes and fsyncs only while reads are let in, and afterwards.
  Status with_deferred_writes(const Use& use);

  Exclusion close();  // later reads fail

 private:
  class Update;

  sqlite3_vfs* const vfs_;
  const std::string path_;

  FairSharedMutex readers_;
  bool is_closed_ = false;
  std::atomic<bool> is_updating_ = false;  // set only under an Exclusion

  std::mutex first_mutex_;
  std::atomic<int> waiting_ = 0;  // for that mutex, ahead of an update
  ReaderConnection first_;

  std::mutex spares_mutex_;
  std::vector<std::unique_ptr<ReaderConnection>> spares_;
};

}  // namespace rejoin::node::sqlite
