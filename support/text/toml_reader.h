// Reads a TOML table key by key, with errors that name the file, the line and what was expected.
#pragma once

#include <toml++/toml.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/result.h"

namespace rejoin {

// The Levenshtein distance, for suggesting what was meant.
std::size_t edit_distance(std::string_view a, std::string_view b);

// Keeps the first error of a document, so that its reader need not check after every key.
struct TomlProblems {
  std::string source;
  std::optional<Error> first = {};
  ErrorCode code = ErrorCode::invalid_argument;
  std::map<std::string, toml::source_index> lines = {};  // of the keys that were read

  void report(const toml::source_region& where, const std::string& what);
};

// How a number of bytes may be written as a string.
struct BytesForm {
  std::optional<std::uint64_t> (*parse)(std::string_view);
  const char* hint;

  std::optional<std::uint64_t> operator()(const toml::node& node) const;  // or as an integer
};

// Each read leaves its value unchanged if the key is absent.
class TomlReader {
 public:
  // `name` is the table's, such as "network" or "spaces[0]"; empty at the top level.
  TomlReader(const toml::table& table, std::string name, TomlProblems& problems)
      : table_(table), name_(std::move(name)), problems_(problems) {}

  bool has(const std::string& key) const { return table_.contains(key); }
  void read(const std::string& key, std::string& value);
  void read(const std::string& key, bool& value);
  void read(const std::string& key, std::vector<std::string>& value);
  // `parse` returns an optional value for a toml::node.
  template <class Value, class Parse>
  void read(const std::string& key, Value& value, const std::string& expected, const Parse& parse) {
    const toml::node* found = node(key);
    if (found == nullptr) return;
    if (auto parsed = parse(*found)) {
      value = *std::move(parsed);
    } else {
      fail(key, "expected " + expected);
    }
  }

  // These return null, or no tables, if the key is absent.
  const toml::node* node(const std::string& key);
  const toml::table* table(const std::string& key, const std::string& expected = "");
  std::vector<const toml::table*> tables(const std::string& key, const std::string& expected = "");

  std::string full(const std::string& key) const { return name_.empty() ? key : name_ + '.' + key; }
  // These report at the line of the key, or of the table. fail() puts the key's name first.
  void fail(const std::string& key, const std::string& what) {
    problem(key, full(key) + ": " + what);
  }
  void wrong_type(const std::string& key, const toml::node& found, const std::string& expected);
  void problem(const std::string& key, const std::string& what);
  void problem(const std::string& what) { problems_.report(table_.source(), what); }
  // Reports a key that was not read.
  void finish();

 protected:
  TomlProblems& problems() { return problems_; }

 private:
  const toml::table& table_;
  std::string name_;
  TomlProblems& problems_;
  std::set<std::string> known_;
};

}  // namespace rejoin
