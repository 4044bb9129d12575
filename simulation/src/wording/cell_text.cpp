#include "wording/cell_text.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "core/core.h"
#include "rejoin/crdt/history.h"
#include "rejoin/crdt/json.h"
#include "wording/printable.h"

namespace rejoin::simulation {
namespace {

constexpr std::string_view reserved_key_prefix = "rejoin.";
constexpr std::size_t key_bytes_max = 40;
constexpr std::size_t path_bytes_max = 120;

// The elements that a write adds to a set or a sequence.
void append_added(std::string& text, const Written& write) {
  const auto append = [&](const Value& value) {
    if (text.size() > 2 * printed_value_bytes_max) return;
    text += (text.empty() ? "" : ", ") + printable_value(value);
  };
  if (write.path.type() == Type::element) return append(write.path.steps().back().key);
  if (!write.text.empty()) append(Value(write.text));
  for (const Value& value : write.values) {
    if (!value.is_null()) append(value);
  }
}

std::optional<std::string> describe_writes(const Path& cell,
                                           const std::vector<const Written*>& writes) {
  using Kind = Written::Kind;
  const Written& last = *writes.back();
  const Type type = cell.type();
  if (last.kind == Kind::remove_below && last.path == cell) {
    return last.keeps_self ? "is cleared" : "is removed";
  }
  if (type == Type::map) return last.kind == Kind::put ? "exists" : "is removed";
  if (type == Type::reg || type == Type::multi_register) {
    return last.values.empty() ? "is removed" : "= " + printable_value(last.values.front());
  }
  if (type != Type::set && type != Type::list && type != Type::log) return std::nullopt;
  std::string added;
  for (const Written* write : writes) {
    if (write->kind != Kind::put && write->kind != Kind::insert) return std::nullopt;
    append_added(added, *write);
  }
  if (added.empty()) return std::nullopt;
  return "gains " + printable(added, 2 * printed_value_bytes_max);
}

}  // namespace

Path cell_of(const Path& path) {
  std::vector<Step> steps;
  for (const Step& step : path.steps()) {
    steps.push_back(step);
    if (step.type != Type::map) break;
  }
  return Path(std::move(steps));
}

std::vector<Path> cells_of(const std::vector<Path>& paths) {
  std::vector<Path> cells;
  std::set<Path> sorted;
  for (const Path& path : paths) {
    if (Path cell = cell_of(path); sorted.insert(cell).second) cells.push_back(std::move(cell));
  }
  std::erase_if(cells, [&](const Path& cell) {
    const auto next = sorted.upper_bound(cell);
    return next != sorted.end() && next->starts_with(cell);
  });
  return cells;
}

bool is_internal_cell(const std::string& space, const Path& cell) {
  return node::is_system_space(space) ||
         (!cell.is_root() && cell.steps().front().key.contents().starts_with(reserved_key_prefix));
}

std::string cell_name(const std::string& space, const Path& cell) {
  std::string path = cell.is_root() ? "/" : "";
  for (const Step& step : cell.steps()) {
    path += '/' + (step.key.is_string() ? printable(step.key.as_string(), key_bytes_max)
                                        : printable_value(step.key));
  }
  return printable(space, key_bytes_max) + ' ' + printable(path, path_bytes_max) + " (" +
         std::string(to_string(cell.type())) + ')';
}

std::string cell_reading(const Document& document, const Path& cell) {
  auto json = to_json(document, cell);
  if (!json.ok()) return "is removed";
  if (cell.is_root()) {
    std::erase_if(json->get_ref<nlohmann::json::object_t&>(),
                  [](const auto& entry) { return entry.first.starts_with(reserved_key_prefix); });
  }
  if (const auto value = value_from_json(*json)) return "= " + printable_value(*value);
  return "= " + printable(json_text(*json), printed_value_bytes_max);
}

std::vector<CellWrite> cell_writes(const Event& event) {
  const std::vector<Written> writes = writes_of(event);
  std::vector<Path> paths;
  std::map<Path, std::vector<const Written*>> by_cell;
  for (const Written& write : writes) {
    paths.push_back(write.path);
    by_cell[cell_of(write.path)].push_back(&write);
  }
  std::vector<CellWrite> described;
  for (const Path& cell : cells_of(paths)) {
    described.push_back({cell, describe_writes(cell, by_cell.at(cell))});
  }
  return described;
}

}  // namespace rejoin::simulation
