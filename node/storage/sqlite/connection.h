// One connection to SQLite and its prepared statements, with errors as values.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "rejoin/crdt/result.h"

namespace rejoin::node::sqlite {

class Connection;
class EncryptingVfs;

// Of a code that SQLite gave, with errno where there is one.
bool is_out_of_space(int code, int system_error);
Error no_room_left(const std::string& path);

// A prepared statement that is kept. Parameters and columns count from 1 and 0, as in SQLite. What
// is bound must stay alive until reset(); what a column returns is valid until the next step().
class Statement {
 public:
  Statement() = default;

  Statement& bind(int parameter, std::int64_t value);
  Statement& bind_blob(int parameter, std::string_view bytes);
  Statement& bind_text(int parameter, std::string_view text);
  Statement& bind_null(int parameter);

  // True: a row is there. False: done; the statement has been reset.
  Result<bool> step();
  // Runs a statement that gives no rows.
  Status run();
  void reset();

  std::int64_t integer(int column) const;
  std::string_view bytes(int column) const;  // of a blob or text
  bool is_null(int column) const;
  // True when the column holds what the schema says: an altered record may hold anything.
  bool is_integer(int column) const;
  bool is_blob(int column) const;
  bool is_text(int column) const;

 private:
  friend class Connection;
  struct Finalize {
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
  };
  std::unique_ptr<sqlite3_stmt, Finalize> statement_;
  Connection* connection_ = nullptr;
  int bind_error_ = SQLITE_OK;
};

// Not movable: statements point to it.
class Connection {
 public:
  // `flags` are SQLite's open flags. `vfs` empty: the default one. Errors name `path`.
  static Result<std::unique_ptr<Connection>> open(const std::string& path, int flags,
                                                  const std::string& vfs);
  // The same for a database of the node in `directory`, which may be encrypted.
  static Result<std::unique_ptr<Connection>> open_in(const std::string& directory,
                                                     const std::string& path, int flags,
                                                     const std::string& vfs = "");
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection();

  Status sync();  // the database file, whatever PRAGMA synchronous is
  Status execute(const char* sql);
  Result<Statement> prepare(const char* sql);
  Status prepare_all(std::initializer_list<std::pair<Statement*, const char*>> statements);
  // The first column of the first row of a query that gives an integer.
  Result<std::int64_t> query_integer(const char* sql);
  Result<std::string> query_text(const char* sql);

  // Leaves nothing of what was deleted in the files. (Even where it is overwritten at once, copies
  // stay in the gaps of pages.) O(file), and needs twice as much room for a while, beside the file;
  // `disk_full` says how much.
  Status scrub();

  bool in_transaction() const { return sqlite3_get_autocommit(db_) == 0; }
  // The error for what the last call on this connection returned.
  Error error(int code) const;
  Error corrupt(std::string what) const;

  sqlite3_vfs* vfs() const;
  sqlite3* handle() const { return db_; }
  const std::string& path() const { return path_; }

 private:
  Connection(sqlite3* db, std::string path);
  Status take_back_from(sqlite3_vfs* vfs, const std::string& copy);

  sqlite3* db_;
  std::string path_;
  std::unique_ptr<EncryptingVfs> encryption_;  // of open_in()
};

}  // namespace rejoin::node::sqlite
