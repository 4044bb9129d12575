#include "search/index/index_file.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstring>
#include <filesystem>

#include "rejoin/node/replace_file.h"
#include "search/failure.h"
#include "search/text/highlight.h"
#include "search/text/scoped_bm25.h"
#include "search/text/word_forms.h"

namespace rejoin::node::search {
namespace {

constexpr std::size_t removals_a_call = 1000;
constexpr std::size_t text_change_bytes_max = 1U << 20;

constexpr const char* index_tables = R"(
  CREATE TABLE settings(name TEXT PRIMARY KEY, value BLOB) WITHOUT ROWID;
  CREATE TABLE items(id INTEGER PRIMARY KEY, key BLOB, digest INTEGER, terms BLOB, problem TEXT,
                     text TEXT);
  CREATE INDEX items_by_key ON items(key, digest);
  CREATE INDEX items_with_problems ON items(key) WHERE problem <> '';
  CREATE TABLE entries(entry BLOB PRIMARY KEY, item INTEGER) WITHOUT ROWID;
  CREATE TABLE vectors(id INTEGER PRIMARY KEY AUTOINCREMENT, item INTEGER UNIQUE, data BLOB);
)";

// Raise it when the tables, the encodings or the tokenizer change: other files are rebuilt.
std::int64_t index_format(const Layout& layout) { return layout.has_text ? 2 : 1; }

std::string_view bytes_of(const std::vector<float>& numbers) {
  return {reinterpret_cast<const char*>(numbers.data()), numbers.size() * sizeof(float)};
}

// Returns false if this SQLite lacks FTS5.
bool extend_fts5(sqlite3* database) {
  fts5_api* api = nullptr;
  sqlite3_stmt* statement = nullptr;
  if (sqlite3_prepare_v2(database, "SELECT fts5(?)", -1, &statement, nullptr) == SQLITE_OK) {
    sqlite3_bind_pointer(statement, 1, static_cast<void*>(&api), "fts5_api_ptr", nullptr);
    sqlite3_step(statement);
  }
  sqlite3_finalize(statement);
  return api != nullptr && register_tokenizers(api) && register_phrase_counts(api) &&
         register_mark_matches(api);
}

}  // namespace

bool IndexFile::Rows::next() {
  const Result<bool> has_row = statement_.step();
  if (!has_row) file_.report(has_row.error());
  return *has_row;
}

void IndexFile::Rows::floats(int column, std::vector<float>& numbers) const {
  const std::string_view data = bytes(column);
  if (data.empty() || data.size() % (file_.layout_.dimensions * sizeof(float)) != 0) {
    file_.report(file_.connection_->corrupt("a vector has the wrong size"));
  }
  numbers.resize(data.size() / sizeof(float));
  std::memcpy(numbers.data(), data.data(), data.size());
}

IndexFile::IndexFile(const std::string& path, const Layout& layout, std::size_t cache_bytes)
    : layout_(layout) {
  constexpr int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
  const std::string directory = std::filesystem::path(path).parent_path().parent_path();
  connection_ =
      must(sqlite::Connection::open_in(directory, path.empty() ? ":memory:" : path, flags));
  if (!path.empty()) ::chmod(path.c_str(), S_IRUSR | S_IWUSR);  // its log inherits that
  const auto on_progress = [](void* self) {
    return static_cast<IndexFile*>(self)->is_cancelled() ? 1 : 0;
  };
  sqlite3_progress_handler(connection_->handle(), 1000, on_progress, this);
  // A power loss may undo the last transactions, which the check at the next start repeats.
  execute(
      "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
      "PRAGMA secure_delete = OFF; PRAGMA temp_store = MEMORY; PRAGMA wal_autocheckpoint = 4000;"
      "PRAGMA journal_size_limit = 20000000; PRAGMA cache_size = -" +
      std::to_string(cache_bytes >> 10));
  if (layout.has_text && !extend_fts5(connection_->handle())) {
    fail(ErrorCode::unsupported_version, "a text index requires SQLite with FTS5");
  }
  const std::int64_t format = number("PRAGMA user_version");
  if (format == 0) {
    create_tables();
  } else if (format != index_format(layout)) {
    throw OtherFormat(make_error(ErrorCode::corrupt,
                                 "the index file has format " + std::to_string(format), path));
  }
}

void IndexFile::create_tables() {
  transact([&] {
    execute(index_tables);
    execute("PRAGMA user_version = " + std::to_string(index_format(layout_)));
    if (!layout_.has_text) return;
    execute(std::string("CREATE VIRTUAL TABLE words USING fts5(text, content = items, "
                        "content_rowid = id, tokenize = '") +
            (layout_.stems_english ? "rejoin_english')" : "rejoin')"));
  });
}

void IndexFile::remove(const std::string& path) {
  bool has_removed = false;
  for (const char* suffix : {"-wal", "-journal", ".copy", ".copy-journal", ""}) {
    std::error_code code;
    has_removed |= std::filesystem::remove(path + suffix, code);
    if (code) fail(ErrorCode::io, "cannot delete the index file: " + code.message(), path);
  }
  if (has_removed) must(sync_directory(std::filesystem::path(path).parent_path()));
}

void IndexFile::report(const Error& error) const {
  if (is_cancelled()) fail(ErrorCode::timeout, "the search took longer than its timeout");
  const std::string cause = error.message.substr(error.message.find(':') + 1);
  if (error.code == ErrorCode::corrupt) {
    throw Damage(make_error(ErrorCode::corrupt,
                            "the index file is damaged and will be rebuilt:" + cause, error.where));
  }
  if (error.code == ErrorCode::disk_full) {
    fail(error.code,
         "no disk space left for the index; free some space on this disk. No data is lost, and "
         "indexing resumes automatically",
         error.where);
  }
  fail(error.code, "the index file cannot be used:" + cause, error.where);
}

sqlite::Statement& IndexFile::prepared(const char* sql) {
  const auto found = statements_.find(sql);
  if (found != statements_.end()) return found->second;
  Result<sqlite::Statement> statement = connection_->prepare(sql);
  if (!statement) report(statement.error());
  return statements_.emplace(sql, *std::move(statement)).first->second;
}

void IndexFile::execute(const std::string& sql) {
  if (const Status done = connection_->execute(sql.c_str()); !done) report(done.error());
}

void IndexFile::check_match(const std::string& expression) {
  sqlite::Statement& statement = prepared("SELECT 1 FROM words WHERE words MATCH ? AND rowid = 0");
  const Result<bool> stepped = statement.bind_text(1, expression).step();
  const bool is_invalid = !stepped && sqlite3_errcode(connection_->handle()) == SQLITE_ERROR;
  const std::string cause = is_invalid ? sqlite3_errmsg(connection_->handle()) : "";
  statement.reset();
  if (is_invalid) fail(ErrorCode::invalid_argument, "invalid FTS5 query: " + cause);
  if (!stepped) report(stepped.error());
}

std::vector<std::int64_t> IndexFile::transact(const std::function<void()>& write) {
  text_changes_.clear();
  removed_vectors_.clear();
  run("BEGIN");
  try {
    write();
    write_text_changes();
    run("COMMIT");
  } catch (...) {
    const auto cancelled = std::exchange(is_cancelled, [] { return false; });
    if (connection_->in_transaction()) (void)connection_->execute("ROLLBACK");
    is_cancelled = cancelled;
    throw;
  }
  return std::exchange(removed_vectors_, {});
}

bool IndexFile::apply(const Span& span) {
  struct Stored {
    std::int64_t id = 0;
    std::int64_t digest = 0;
  };
  std::vector<Stored> stored(span.items.size());
  std::vector<std::pair<std::int64_t, std::string>> gone;
  {
    Rows rows = query("SELECT id, key, digest FROM items WHERE key >= ? AND key < ? ORDER BY key",
                      span.keys.low, span.keys.high);
    for (std::size_t i = 0; gone.size() < removals_a_call && rows.next();) {
      const std::string_view key = rows.bytes(1);
      while (i < stored.size() && span.items[i].key < key) ++i;
      if (i < stored.size() && span.items[i].key == key) {
        stored[i++] = {rows.integer(0), rows.integer(2)};
      } else {
        gone.emplace_back(rows.integer(0), key);
      }
    }
  }
  for (const auto& [id, key] : gone) erase(id, key);
  if (gone.size() == removals_a_call) return false;
  for (std::size_t i = 0; i < stored.size(); ++i) {
    const std::int64_t digest = span.items[i].digest();
    if (stored[i].id == 0 || stored[i].digest != digest) write(stored[i].id, span.items[i], digest);
  }
  return true;
}

// `id` is 0 for a new item.
void IndexFile::write(std::int64_t id, const ItemCopy& item, std::int64_t digest) {
  const IndexData before = id == 0 ? IndexData() : stored_data(id);
  const IndexData after = item.index_data(layout_);
  const std::string terms = pack_terms(after.terms);
  if (id == 0) {
    run("INSERT INTO items(key, digest, terms, problem, text) VALUES(?, ?, ?, ?, ?)", item.key,
        digest, terms, Text{after.problem}, Text{after.text});
    id = sqlite3_last_insert_rowid(connection_->handle());
  } else {
    run("UPDATE items SET digest = ?, terms = ?, problem = ?, text = ? WHERE id = ?", digest, terms,
        Text{after.problem}, Text{after.text}, id);
  }
  replace_data(id, item.key, before, after);
}

void IndexFile::erase(std::int64_t id, const std::string& key) {
  replace_data(id, key, stored_data(id), {});
  run("DELETE FROM items WHERE id = ?", id);
}

IndexData IndexFile::stored_data(std::int64_t id) {
  IndexData data;
  if (Rows row = query("SELECT terms, text FROM items WHERE id = ?", id); row.next()) {
    const std::vector<std::string_view> terms = unpack_terms(row.bytes(0));
    data.terms = std::vector<std::string>(terms.begin(), terms.end());
    data.text = row.bytes(1);
  }
  if (layout_.dimensions == 0) return data;
  if (Rows row = query("SELECT data FROM vectors WHERE item = ?", id); row.next()) {
    row.floats(0, data.vectors);
  }
  return data;
}

void IndexFile::replace_data(std::int64_t id, const std::string& key, const IndexData& before,
                             const IndexData& after) {
  for (const std::string& term : before.terms) {
    if (std::ranges::binary_search(after.terms, term)) continue;
    run("DELETE FROM entries WHERE entry = ?", term + key);
  }
  for (const std::string& term : after.terms) {
    if (std::ranges::binary_search(before.terms, term)) continue;
    run("INSERT INTO entries VALUES(?, ?)", term + key, id);
  }
  if (before.vectors != after.vectors) {
    if (!before.vectors.empty()) {
      removed_vectors_.push_back(number("SELECT id FROM vectors WHERE item = ?", id));
      run("DELETE FROM vectors WHERE item = ?", id);
    }
    if (!after.vectors.empty()) {
      run("INSERT INTO vectors(item, data) VALUES(?, ?)", id, bytes_of(after.vectors));
    }
  }
  if (before.text == after.text) return;
  if (!before.text.empty()) text_changes_.push_back({id, true, before.text});
  if (!after.text.empty()) text_changes_.push_back({id, false, after.text});
  text_change_bytes_ += before.text.size() + after.text.size();
  if (text_change_bytes_ > text_change_bytes_max) write_text_changes();
}

// FTS5 writes a new segment whenever a row id is lower than the one before.
void IndexFile::write_text_changes() {
  std::ranges::stable_sort(text_changes_, {}, &TextChange::item);
  for (const TextChange& change : text_changes_) {
    run(change.is_removal ? "INSERT INTO words(words, rowid, text) VALUES('delete', ?, ?)"
                          : "INSERT INTO words(rowid, text) VALUES(?, ?)",
        change.item, Text{change.text});
  }
  text_changes_.clear();
  text_change_bytes_ = 0;
}

std::string IndexFile::setting(const char* name) {
  Rows row = query("SELECT value FROM settings WHERE name = ?", Text{name});
  return row.next() ? std::string(row.bytes(0)) : "";
}

void IndexFile::set(const char* name, const std::string& value) {
  run("REPLACE INTO settings VALUES(?, ?)", Text{name}, value);
}

void IndexFile::scrub() {
  if (layout_.has_text) {
    // FTS5 keeps the words of deleted rows until it merges their segments.
    transact([&] {
      run("INSERT INTO words(words) VALUES('delete-all')");
      run("INSERT INTO words(rowid, text) SELECT id, text FROM items WHERE text <> ''");
    });
  }
  if (const Status done = connection_->scrub(); !done) report(done.error());
}

}  // namespace rejoin::node::search
