#include "text/toml_reader.h"

#include <algorithm>
#include <sstream>
#include <utility>

namespace rejoin {

std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::size_t diagonal = std::exchange(row[0], i);
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t change = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = std::exchange(row[j], std::min({row[j] + 1, row[j - 1] + 1, change}));
    }
  }
  return row.back();
}

namespace {

// The known key that was probably meant, or all of them.
std::string suggestion(std::string_view key, const std::set<std::string>& known) {
  const auto nearest = std::min_element(
      known.begin(), known.end(),
      [&](const auto& a, const auto& b) { return edit_distance(key, a) < edit_distance(key, b); });
  if (nearest != known.end() &&
      edit_distance(key, *nearest) <= std::max<std::size_t>(2, nearest->size() / 3)) {
    return "did you mean \"" + *nearest + "\"?";
  }
  std::string all;
  for (const std::string& name : known) all += (all.empty() ? "" : ", ") + name;
  return "valid keys: " + all;
}

}  // namespace

void TomlProblems::report(const toml::source_region& where, const std::string& what) {
  if (!first) first = make_error(code, what, source + ':' + std::to_string(where.begin.line));
}

std::optional<std::uint64_t> BytesForm::operator()(const toml::node& node) const {
  return node.is_integer() ? node.value<std::uint64_t>() : parse(node.value_or(std::string_view()));
}

const toml::node* TomlReader::node(const std::string& key) {
  known_.insert(key);
  const toml::node* found = table_.get(key);
  if (found != nullptr) problems_.lines[full(key)] = found->source().begin.line;
  return found;
}

void TomlReader::read(const std::string& key, std::string& value) {
  const toml::node* found = node(key);
  if (found == nullptr) return;
  if (!found->is_string())
    return wrong_type(key, *found, "a string, such as " + key + " = \"...\"");
  value = found->as_string()->get();
}

void TomlReader::read(const std::string& key, bool& value) {
  const toml::node* found = node(key);
  if (found == nullptr) return;
  if (!found->is_boolean()) return wrong_type(key, *found, "true or false");
  value = found->as_boolean()->get();
}

void TomlReader::read(const std::string& key, std::vector<std::string>& value) {
  const toml::node* found = node(key);
  if (found == nullptr) return;
  const std::string expected = "a list of strings, such as " + key + R"( = ["a", "b"])";
  if (!found->is_array()) return wrong_type(key, *found, expected);
  value.clear();
  for (const toml::node& item : *found->as_array()) {
    if (!item.is_string()) return wrong_type(key, item, expected);
    value.push_back(item.as_string()->get());
  }
}

const toml::table* TomlReader::table(const std::string& key, const std::string& expected) {
  const toml::node* found = node(key);
  if (found == nullptr) return nullptr;
  if (!found->is_table()) {
    wrong_type(key, *found, expected.empty() ? "a table, [" + full(key) + "]" : expected);
  }
  return found->as_table();
}

std::vector<const toml::table*> TomlReader::tables(const std::string& key,
                                                   const std::string& expected) {
  std::vector<const toml::table*> all;
  const toml::node* found = node(key);
  if (found == nullptr) return all;
  const auto refuse = [&](const toml::node& wrong) {
    wrong_type(key, wrong,
               expected.empty() ? "tables, each beginning with [[" + full(key) + "]]" : expected);
    return std::vector<const toml::table*>();
  };
  if (!found->is_array()) return refuse(*found);
  for (const toml::node& item : *found->as_array()) {
    if (!item.is_table()) return refuse(item);
    all.push_back(item.as_table());
  }
  return all;
}

void TomlReader::wrong_type(const std::string& key, const toml::node& found,
                            const std::string& expected) {
  std::ostringstream type;
  type << found.type();
  const char* article = type.str().find_first_of("aeiou") == 0 ? "an " : "a ";
  problems_.report(found.source(),
                   full(key) + ": expected " + expected + ", not " + article + type.str());
}

void TomlReader::problem(const std::string& key, const std::string& what) {
  const toml::node* at = table_.get(key);
  problems_.report(at != nullptr ? at->source() : table_.source(), what);
}

void TomlReader::finish() {
  for (const auto& [key, value] : table_) {
    const std::string name(key.str());
    if (known_.contains(name)) continue;
    return problems_.report(key.source(),
                            full(name) + ": unknown key; " + suggestion(name, known_));
  }
}

}  // namespace rejoin
