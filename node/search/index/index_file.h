// The SQLite database of one index (docs/internals/search.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "search/index/walk.h"
#include "storage/sqlite/connection.h"

namespace rejoin::node::search {

// Not thread-safe. Everything throws Failure, or Damage.
class IndexFile {
 public:
  // The rows of a statement. What is bound must outlive it.
  class Rows {
   public:
    Rows(IndexFile& file, sqlite::Statement& statement) : file_(file), statement_(statement) {}
    ~Rows() { statement_.reset(); }
    Rows(const Rows&) = delete;
    Rows& operator=(const Rows&) = delete;

    bool next();
    std::int64_t integer(int column) const { return statement_.integer(column); }
    std::string_view bytes(int column) const { return statement_.bytes(column); }
    // Replaces `numbers` by the vectors in a column.
    void floats(int column, std::vector<float>& numbers) const;

   private:
    IndexFile& file_;
    sqlite::Statement& statement_;
  };
  struct Text {  // other strings are bound as blobs
    std::string_view text;
  };

  // With an empty path, the database is in memory.
  IndexFile(const std::string& path, const Layout& layout, std::size_t cache_bytes);
  static void remove(const std::string& path);

  // `sql` must be a literal. One statement cannot be used twice at a time.
  template <class... Parameters>
  Rows query(const char* sql, const Parameters&... parameters) {
    sqlite::Statement& statement = prepared(sql);
    [[maybe_unused]] int number = 0;
    (bind(statement, ++number, parameters), ...);
    return {*this, statement};
  }
  template <class... Parameters>
  std::int64_t number(const char* sql, const Parameters&... parameters) {
    Rows rows = query(sql, parameters...);
    return rows.next() ? rows.integer(0) : 0;
  }
  template <class... Parameters>
  void run(const char* sql, const Parameters&... parameters) {
    query(sql, parameters...).next();
  }
  // Throws `invalid_argument` unless this is a valid FTS5 query.
  void check_match(const std::string& expression);

  // Runs `write` in a transaction. Returns the rows of vectors that it removed.
  std::vector<std::int64_t> transact(const std::function<void()>& write);
  // Within a transaction. Returns false if it must be called again, because many items are gone.
  bool apply(const Span& span);

  std::string setting(const char* name);
  void set(const char* name, const std::string& value);
  // Leaves nothing in the files of what was removed. O(index).
  void scrub();

  // Statements fail with `timeout` once this returns true.
  std::function<bool()> is_cancelled = [] { return false; };

 private:
  struct TextChange {
    std::int64_t item;
    bool is_removal;
    std::string text;
  };

  static void bind(sqlite::Statement& to, int at, std::int64_t value) { to.bind(at, value); }
  static void bind(sqlite::Statement& to, int at, std::string_view blob) { to.bind_blob(at, blob); }
  static void bind(sqlite::Statement& to, int at, Text text) { to.bind_text(at, text.text); }
  sqlite::Statement& prepared(const char* sql);
  void execute(const std::string& sql);
  [[noreturn]] void report(const Error& error) const;

  void create_tables();
  void write(std::int64_t id, const ItemCopy& item, std::int64_t digest);
  void erase(std::int64_t id, const std::string& key);
  void replace_data(std::int64_t id, const std::string& key, const IndexData& before,
                    const IndexData& after);
  IndexData stored_data(std::int64_t id);
  void write_text_changes();

  const Layout& layout_;
  std::unique_ptr<sqlite::Connection> connection_;
  std::map<const char*, sqlite::Statement> statements_;
  std::vector<TextChange> text_changes_;
  std::size_t text_change_bytes_ = 0;
  std::vector<std::int64_t> removed_vectors_;
};

}  // namespace rejoin::node::search
