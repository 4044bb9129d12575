#include <algorithm>
#include <optional>
#include <utility>

#include "cells/effect.h"
#include "names/number.h"
#include "rejoin/crdt/history.h"

namespace rejoin {
namespace {

struct PartWrite {
  Path counter;  // the name of the number, as a counter
  std::size_t part = 0;
};

std::optional<PartWrite> as_part_write(const Written& write) {
  const Path cell = write.path.parent().type() == Type::counter ? write.path.parent() : write.path;
  const Path map = cell.parent();
  if (cell.is_root() || !is_float_part(cell.type(), cell.steps().back().key) || !is_name(map)) {
    return std::nullopt;
  }
  const auto* name = std::ranges::find(float_part_names, cell.steps().back().key.contents());
  return PartWrite{map.parent().child(Type::counter, map.steps().back().key),
                   static_cast<std::size_t>(name - float_part_names.begin())};
}

// An increment writes its parts in a row. An assignment writes a reset and a value for each.
void add_part_write(Written write, const PartWrite& where, FixedDecimal::Parts& parts,
                    std::vector<Written>& out) {
  using Kind = Written::Kind;
  const bool is_assigned = write.kind == Kind::put || write.kind == Kind::remove;
  write.path = is_assigned ? where.counter.child(Type::reg, set_to) : where.counter;
  const bool has_amount = write.kind == Kind::put || write.kind == Kind::add;
  const bool continues =
      where.part > 0 && !out.empty() && out.back().path.starts_with(where.counter);
  if (!has_amount) {
    if (!continues) out.push_back(std::move(write));
    return;
  }
  if (!continues || out.back().kind != write.kind) {
    parts = {};
    out.push_back(write);
  }
  const bool is_integer = write.kind == Kind::put && write.values.front().is_integer();
  parts.*float_part_fields[where.part] =
      is_integer ? write.values.front().as_integer() : write.total;
  out.back().values = {Value(FixedDecimal(parts).to_double())};
}

}  // namespace

std::vector<Written> as_values(std::vector<Written> writes) {
  std::vector<Written> out;
  FixedDecimal::Parts parts;
  for (Written& write : writes) {
    const bool renews_list = write.kind == Written::Kind::put && write.path.type() == Type::list &&
                             !write.replaced.empty() && !write.replaces_array;
    if (renews_list) continue;
    if (const std::optional<PartWrite> where = as_part_write(write)) {
      add_part_write(std::move(write), *where, parts, out);
    } else {
      out.push_back(std::move(write));
    }
  }
  return out;
}

}  // namespace rejoin
