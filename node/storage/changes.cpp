#include "storage/changes.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <set>
#include <utility>
#include <vector>

#include "rejoin/crdt/codec.h"

namespace rejoin::node::sqlite {
namespace {

constexpr std::size_t any_size = std::numeric_limits<std::size_t>::max();

// A batch that drops, moves or writes cells outside a checkpoint begins with this in place of its
// number of space records.
constexpr std::uint64_t paging_marker = UINT32_MAX;

// The size of what append_record() writes: a kind, a length as a varint, and the bytes.
std::size_t appended_record_size(std::string_view bytes) {
  return 1 + (static_cast<std::size_t>(std::bit_width(bytes.size() | 1)) + 6) / 7 + bytes.size();
}

void append_cells(Writer& to, const StoredCells& cells) {
  to.varint(cells.size());
  for (const Document::StoredCell& cell : cells) {
    to.bytes(cell.key);
    to.bytes(cell.bytes);
  }
}

}  // namespace

void append_changes(std::string& out, const PersistBatch& batch) {
  Writer to(out);
  const bool is_paged = !batch.dropped.empty() || !batch.moved.empty() || !batch.cells.empty();
  if (is_paged) {
    to.varint(paging_marker);
    to.varint(batch.dropped.size());
    for (const std::string& space : batch.dropped) to.bytes(space);
    to.varint(batch.moved.size());
    for (const MoveRecord& move : batch.moved) {
      to.bytes(move.from);
      to.bytes(move.to);
    }
  }
  to.varint(batch.spaces.size());
  for (const SpaceRecord& record : batch.spaces) {
    to.bytes(record.space);
    to.replica(record.replica);
    to.varint(record.last_time.value);
  }
  // A checkpoint comes after all of the batch's records and makes them superfluous.
  std::set<std::string_view> checkpointed;
  for (const CheckpointRecord& checkpoint : batch.checkpoints) {
    checkpointed.insert(checkpoint.space);
  }
  std::map<std::string_view, std::vector<const LogRecord*>> records;
  for (const LogRecord& record : batch.log) {
    if (checkpointed.contains(record.space)) continue;
    records[record.space].push_back(&record);
  }
  to.varint(records.size());
  for (const auto& [space, its] : records) {
    std::size_t bytes = 0;
    for (const LogRecord* record : its) bytes += appended_record_size(record->bytes);
    to.bytes(space);
    to.varint(bytes);
    for (const LogRecord* record : its) append_record(out, record->kind, record->bytes);
  }
  to.varint(batch.checkpoints.size());
  for (const CheckpointRecord& checkpoint : batch.checkpoints) {
    to.bytes(checkpoint.space);
    to.varint(checkpoint.last_time.value);
    to.bytes(checkpoint.hash ? encode_hash(*checkpoint.hash) : std::string());
    to.bytes(checkpoint.header);
    append_cells(to, checkpoint.dirty_cells);
  }
  if (!is_paged) return;
  to.varint(batch.cells.size());
  for (const CellsRecord& record : batch.cells) {
    to.bytes(record.space);
    append_cells(to, record.cells);
  }
}

bool read_changes(std::string_view batch, BatchVisitor& visitor) {
  Reader in(batch);
  // Calls `read` with the name that begins each item of a list.
  const auto for_each_item = [&](const auto& read) {
    for (std::uint64_t count = in.varint(); count > 0 && in.ok(); --count) read(in.bytes(any_size));
  };
  const auto read_cells = [&](std::string_view space) {
    for_each_item([&](std::string_view key) { visitor.cell(space, key, in.bytes(any_size)); });
  };
  const bool is_paged = Reader(batch).varint() == paging_marker;
  if (is_paged) {
    in.varint();
    for_each_item([&](std::string_view space) { visitor.dropped(space); });
    for_each_item([&](std::string_view from) { visitor.moved(from, in.bytes(any_size)); });
  }
  for_each_item([&](std::string_view space) {
    const ReplicaId replica = in.replica();
    visitor.replica(space, replica, HybridTime{in.varint()});
  });
  for_each_item([&](std::string_view space) { visitor.records(space, in.bytes(any_size)); });
  for_each_item([&](std::string_view space) {
    const HybridTime last_time{in.varint()};
    const std::string_view hash = in.bytes(any_size);
    if (!hash.empty() && !decode_hash(hash)) in.fail();
    visitor.checkpoint(space, last_time, decode_hash(hash), in.bytes(any_size));
    read_cells(space);
  });
  if (is_paged) for_each_item(read_cells);
  return in.ok() && in.at_end();
}

// ---- Changes ----

Changes::Space& Changes::at(std::string_view name) {
  if (const auto found = spaces_.find(name); found != spaces_.end()) return found->second;
  Space& space = spaces_[std::string(name)];
  space.number = next_number_++;
  if (!vacated_.contains(name)) space.origin = name;
  return space;
}

void Changes::dropped(std::string_view space) {
  spaces_.erase(std::string(space));
  vacated_.emplace(space);
}

void Changes::moved(std::string_view from, std::string_view to) {
  Space space = std::move(at(from));
  dropped(from);
  dropped(to);
  spaces_.emplace(to, std::move(space));
}

void Changes::replica(std::string_view name, const ReplicaId& replica, HybridTime last_time) {
  Space& space = at(name);
  space.replica = replica;
  space.last_time_min = std::max(space.last_time_min, last_time);
}

void Changes::records(std::string_view name, std::string_view records) {
  at(name).records += records;
}

void Changes::checkpoint(std::string_view name, HybridTime last_time,
                         const std::optional<StateHash>& hash, std::string_view header) {
  Space& space = at(name);
  space.last_time = last_time;
  space.last_time_min = HybridTime{};
  space.hash = hash;
  space.header = header;
  space.has_checkpoint = true;
  space.records.clear();
}

void Changes::cell(std::string_view name, std::string_view key, std::string_view bytes) {
  at(name).cells.insert_or_assign(key, bytes);
}

std::set<std::string_view> Changes::affected_names() const {
  std::set<std::string_view> names(vacated_.begin(), vacated_.end());
  for (const auto& [name, space] : spaces_) {
    if (space.origin) names.insert(*space.origin);
  }
  return names;
}

void Changes::Space::apply_to(SpaceRow& row) const {
  if (replica) row.replica = *replica;
  row.last_time = std::max(last_time.value_or(row.last_time), last_time_min);
  if (!has_checkpoint) return;
  row.state_hash = hash;
  row.header = header;
}

// ---- ChangedRows ----

ChangedRows::ChangedRows(const Changes& changes) : changes_(changes) {
  for (const auto& named : changes.spaces_) {
    const Changes::Space& space = named.second;
    if (space.origin) by_origin_.emplace(*space.origin, &named);
    added_.emplace(space.number, &named);
  }
}

ChangedRows::Row ChangedRows::changed(SpaceRow row, Named named) {
  row.name = named->first;
  named->second.apply_to(row);
  return {std::move(row), &named->second};
}

ChangedRows::Row ChangedRows::apply_to(SpaceRow stored) {
  if (const auto found = by_origin_.find(stored.name); found != by_origin_.end()) {
    added_.erase(found->second->second.number);
    return changed(std::move(stored), found->second);
  }
  const bool is_dropped = changes_.vacated_.contains(stored.name);
  return {std::move(stored), nullptr, is_dropped};
}

Result<std::vector<ChangedRows::Row>> ChangedRows::added(std::int64_t last_id,
                                                         const std::string& path) const {
  std::vector<Row> rows;
  for (const auto& [number, named] : added_) {
    if (!named->second.replica) {
      return make_error(
          ErrorCode::corrupt,
          "the store is damaged: it contains commits for an unknown space: " + named->first, path);
    }
    SpaceRow row;
    row.id = ++last_id;
    rows.push_back(changed(std::move(row), named));
  }
  return rows;
}

// ---- ChangedVisitor ----

Status ChangedVisitor::space(const SpaceRow& row) {
  last_id_ = row.id;
  return hand_out(rows_.apply_to(row));
}

Status ChangedVisitor::hand_out(const ChangedRows::Row& changed) {
  const auto& [row, changes, is_dropped] = changed;
  if (is_dropped) {
    dropped_.insert(row.id);
    return {};
  }
  if (changes != nullptr) changed_.push_back({row.id, changes, changes->cells.begin()});
  return to_.space(row);
}

Status ChangedVisitor::all_spaces() {
  if (std::exchange(has_all_spaces_, true)) return {};
  const auto rows = rows_.added(last_id_, path_);
  if (!rows) return rows.error();
  for (const ChangedRows::Row& row : *rows) {
    if (auto status = hand_out(row); !status.ok()) return status;
  }
  return {};
}

// Hands out those up to a place in the order of the table, and says whether the one there is among
// them.
Status ChangedVisitor::changed_cells(std::int64_t space, std::string_view key, bool* is_replaced) {
  *is_replaced = false;
  for (; at_ < changed_.size() && changed_[at_].id <= space; ++at_) {
    ChangedSpace& changed = changed_[at_];
    const bool is_here = changed.id == space;
    for (auto& next = changed.next_cell; next != changed.changes->cells.end(); ++next) {
      if (is_here && next->first > key) return {};
      *is_replaced = is_here && next->first == key;
      if (next->second.empty()) continue;
      if (auto status = to_.cell(changed.id, next->first, next->second); !status.ok()) {
        return status;
      }
    }
    if (is_here) return {};
  }
  return {};
}

Status ChangedVisitor::cell(std::int64_t space, std::string_view key, std::string_view bytes) {
  if (auto status = all_spaces(); !status.ok()) return status;
  bool is_replaced = false;
  if (auto status = changed_cells(space, key, &is_replaced); !status.ok()) return status;
  return is_replaced || dropped_.contains(space) ? Status() : to_.cell(space, key, bytes);
}

Status ChangedVisitor::all_cells() {
  if (std::exchange(has_all_cells_, true)) return {};
  if (auto status = all_spaces(); !status.ok()) return status;
  bool is_replaced = false;
  return changed_cells(std::numeric_limits<std::int64_t>::max(), {}, &is_replaced);
}

Status ChangedVisitor::record(std::int64_t space, RecordKind kind, std::string_view bytes) {
  if (auto status = all_cells(); !status.ok()) return status;
  const auto changed = std::ranges::lower_bound(changed_, space, {}, &ChangedSpace::id);
  const bool is_gone =
      changed != changed_.end() && changed->id == space && changed->changes->has_checkpoint;
  return is_gone || dropped_.contains(space) ? Status() : to_.record(space, kind, bytes);
}

Status ChangedVisitor::end() {
  if (auto status = all_cells(); !status.ok()) return status;
  for (const ChangedSpace& changed : changed_) {
    const Error damage =
        make_error(ErrorCode::corrupt, "the store is damaged: a commit cannot be parsed", path_);
    auto status = deliver_records(to_, changed.id, changed.changes->records, damage);
    if (!status.ok()) return status;
  }
  return to_.end();
}

Result<Changes> changes_of(const Connection& connection, const FoundCommits& found) {
  Changes changes;
  for (const auto& commit : found.commits) {
    if (changes.add(commit.changes)) continue;
    return connection.corrupt("commit " + std::to_string(commit.position.commits) +
                              " cannot be parsed");
  }
  return changes;
}

Status scan_changed(Connection& connection, const FoundCommits& found, ScanVisitor& visitor,
                    Scan what) {
  const auto changes = changes_of(connection, found);
  if (!changes.ok()) return changes.error();
  ChangedVisitor changed(*changes, visitor, connection.path());
  auto scanned = scan(connection, changed, what);
  return scanned.ok() ? Status() : Status(std::move(scanned).error());
}

}  // namespace rejoin::node::sqlite
