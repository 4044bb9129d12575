#include "history/archive/file/states.h"

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <utility>

#include "base/packing.h"
#include "history/archive/file/chunk.h"
#include "host/hosting.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"

namespace rejoin::node::history {
namespace {

constexpr std::size_t cell_bytes_max = std::size_t{1} << 30;
constexpr std::size_t worth_packing = 64;   // bytes
constexpr std::int64_t cells_swept = 1000;  // in one step

// The first byte of what is kept of a cell.
enum Form : char { as_it_is = 0, is_packed = 1 };

std::string key_of(const Path& path) {
  std::string key;
  Writer out(key);
  for (const Step& step : path.steps()) encode(step, out);
  return key;
}

// Behind all keys that begin with this one.
std::string end_of(std::string key) {
  while (!key.empty() && key.back() == '\xFF') key.pop_back();
  if (key.empty()) return "\xFF";  // no step has such a type
  ++key.back();
  return key;
}

std::string kept_form(std::string_view bytes) {
  if (bytes.size() >= worth_packing) {
    std::string frame = packed(bytes);
    if (frame.size() < bytes.size()) return std::string(1, is_packed) + frame;
  }
  return std::string(1, as_it_is).append(bytes);
}

Result<std::string> cell_of(std::string_view kept) {
  if (kept.starts_with(is_packed)) return unpacked(kept.substr(1), cell_bytes_max);
  if (kept.starts_with(as_it_is)) return std::string(kept.substr(1));
  return make_error(ErrorCode::corrupt, "it is stored in an unknown encoding");
}

std::int64_t checksum_of(std::int64_t space, std::string_view key, std::int64_t state,
                         std::string_view kept) {
  const std::uint64_t seed = hash_bytes(key, static_cast<std::uint64_t>(space)).low;
  return static_cast<std::int64_t>(hash_bytes(kept, seed + static_cast<std::uint64_t>(state)).low);
}

std::string bytes_of(const StateHash& hash) {
  std::string bytes;
  Writer out(bytes);
  out.fixed64(hash.low);
  out.fixed64(hash.high);
  return bytes;
}

}  // namespace

const char* const States::schema =
    "CREATE TABLE states(space INTEGER, number INTEGER, whole INTEGER, chunk INTEGER, time "
    "INTEGER, written INTEGER, clock BLOB, hash BLOB, header BLOB, PRIMARY KEY(space, number)) "
    "WITHOUT ROWID;"
    // WITHOUT ROWID would give every cell above 1 KB an overflow page. Older files still have it.
    "CREATE TABLE cells(space INTEGER, key BLOB, state INTEGER, checksum INTEGER, bytes BLOB, "
    "PRIMARY KEY(space, key, state));";

Result<std::unique_ptr<States>> States::open(sqlite::Connection& connection) {
  std::unique_ptr<States> states(new States(connection));
  const std::pair<sqlite::Statement*, const char*> wanted[] = {
      {&states->select_states_,
       "SELECT number, whole, chunk, time, written, clock, hash, header FROM states WHERE space = "
       "? ORDER BY number"},
      {&states->put_state_, "REPLACE INTO states VALUES(?, ?, ?, ?, ?, ?, ?, ?, ?)"},
      {&states->add_written_,
       "UPDATE states SET written = written + ? WHERE space = ? AND chunk > ?"},
      {&states->drop_state_, "DELETE FROM states WHERE space = ? AND number = ?"},
      {&states->drop_states_, "DELETE FROM states WHERE space = ? AND number > ?"},
      {&states->header_, "SELECT header FROM states WHERE space = ? AND number = ?"},
      {&states->put_cell_, "REPLACE INTO cells VALUES(?, ?, ?, ?, ?)"},
      {&states->drop_cell_, "DELETE FROM cells WHERE space = ? AND key = ? AND state = ?"},
      {&states->drop_cells_, "DELETE FROM cells WHERE space = ? AND state > ?"},
      {&states->versions_,
       "SELECT state, bytes IS NULL FROM cells WHERE space = ? AND key = ? ORDER BY state"},
      {&states->cells_,
       "SELECT key, state, checksum, bytes FROM cells WHERE space = ? AND key >= ? AND key < ? AND "
       "state BETWEEN ? AND ? ORDER BY key, state"},
      {&states->next_key_,
       "SELECT key FROM cells WHERE space = ? AND key > ? ORDER BY key LIMIT 1 OFFSET ?"},
      {&states->unclean_,
       "SELECT key FROM cells WHERE space = ? AND key >= ? AND key < ? GROUP BY key HAVING "
       "count(*) > 1 OR max(bytes IS NULL) OR min(state) < ?"},
  };
  for (const auto& [statement, sql] : wanted) {
    auto prepared = connection.prepare(sql);
    if (!prepared.ok()) return std::move(prepared).error();
    *statement = *std::move(prepared);
  }
  return states;
}

// ---- States ----

Result<std::vector<State>> States::load(std::int64_t space) const {
  std::vector<State> states;
  select_states_.bind(1, space);
  while (true) {
    auto row = select_states_.step();
    if (!row.ok()) return std::move(row).error();
    if (!*row) return states;
    State state;
    state.number = select_states_.integer(0);
    state.whole = select_states_.integer(1);
    state.chunk = select_states_.integer(2);
    state.time = HybridTime{static_cast<std::uint64_t>(select_states_.integer(3))};
    state.written = static_cast<std::uint64_t>(select_states_.integer(4));
    auto clock = Clock::decode(select_states_.bytes(5));
    if (!clock.ok()) {
      select_states_.reset();
      return connection_.corrupt("the clock of state " + std::to_string(state.number) +
                                 " of the history: " + clock.error().message);
    }
    state.clock = *std::move(clock);
    if (!select_states_.is_null(6)) {
      Reader hash(select_states_.bytes(6));
      const std::uint64_t low = hash.fixed64();
      state.hash = StateHash{low, hash.fixed64()};
    }
    state.header = hash_bytes(select_states_.bytes(7));
    states.push_back(std::move(state));
  }
}

Status States::put(std::int64_t space, const State& state, const CheckpointRecord& checkpoint,
                   const std::vector<State>& kept) {
  const std::string clock = state.clock.encoded();
  const std::string hash = state.hash ? bytes_of(*state.hash) : std::string();
  put_state_.bind(1, space)
      .bind(2, state.number)
      .bind(3, state.whole)
      .bind(4, state.chunk)
      .bind(5, static_cast<std::int64_t>(state.time.value))
      .bind(6, static_cast<std::int64_t>(state.written))
      .bind_blob(7, clock)
      .bind_blob(9, checkpoint.header);
  if (state.hash) {
    put_state_.bind_blob(8, hash);
  } else {
    put_state_.bind_null(8);
  }
  if (auto status = put_state_.run(); !status.ok()) return status;
  std::vector<State> all = kept;
  all.push_back(state);
  for (const Document::StoredCell& cell : checkpoint.dirty_cells) {
    put_cell_.bind(1, space).bind_blob(2, cell.key).bind(3, state.number);
    const std::string_view content = cell_without_garbage_state(cell.key, cell.bytes);
    const std::string bytes = kept_form(content);
    if (content.empty()) {  // it is gone
      put_cell_.bind(4, 0).bind_null(5);
    } else {
      put_cell_.bind(4, checksum_of(space, cell.key, state.number, bytes)).bind_blob(5, bytes);
    }
    if (auto status = put_cell_.run(); !status.ok()) return status;
    if (auto status = clean(space, cell.key, all); !status.ok()) return status;
  }
  return {};
}

Status States::add_written(std::int64_t space, std::int64_t chunk, std::uint64_t bytes) {
  return add_written_.bind(1, static_cast<std::int64_t>(bytes)).bind(2, space).bind(3, chunk).run();
}

Status States::drop(std::int64_t space, const State& state) {
  return drop_state_.bind(1, space).bind(2, state.number).run();
}

Status States::drop_after(std::int64_t space, std::int64_t number) {
  auto status = drop_states_.bind(1, space).bind(2, number).run();
  return status.ok() ? drop_cells_.bind(1, space).bind(2, number).run() : status;
}

// ---- Cells ----

Status States::clean(std::int64_t space, std::string_view key, const std::vector<State>& states) {
  struct Version {
    std::int64_t state;
    bool is_gone;
  };
  std::vector<Version> versions;
  versions_.bind(1, space).bind_blob(2, key);
  while (true) {
    auto row = versions_.step();
    if (!row.ok()) return std::move(row).error();
    if (!*row) break;
    versions.push_back({versions_.integer(0), versions_.integer(1) != 0});
  }
  bool there = false;  // something that a later one may have to take away
  for (std::size_t i = 0; i < versions.size(); ++i) {
    const std::int64_t from = versions[i].state;
    const bool is_last = i + 1 == versions.size();
    const bool is_needed = std::ranges::any_of(states, [&](const State& state) {
      return state.whole <= from && from <= state.number &&
             (is_last || state.number < versions[i + 1].state);
    });
    if (is_needed && (there || !versions[i].is_gone)) {
      there = true;
      continue;
    }
    auto status = drop_cell_.bind(1, space).bind_blob(2, key).bind(3, from).run();
    if (!status.ok()) return status;
  }
  return {};
}

Status States::erase(std::int64_t space, const HiddenPlace& place,
                     const std::vector<State>& after) {
  auto forget = connection_.prepare("UPDATE states SET hash = NULL WHERE space = ? AND number < ?");
  if (!forget.ok()) return std::move(forget).error();
  const std::int64_t from =
      after.empty() ? std::numeric_limits<std::int64_t>::max() : after.front().number;
  if (auto status = forget->bind(1, space).bind(2, from).run(); !status.ok()) return status;
  std::string key;
  while (true) {
    const std::string last = key;
    auto row = next_key_.bind(1, space).bind_blob(2, last).bind(3, 0).step();
    if (!row.ok()) return std::move(row).error();
    if (!*row) return {};
    key = next_key_.bytes(0);
    next_key_.reset();
    if (!place.covers_key(key)) continue;
    if (auto status = clean(space, key, after); !status.ok()) return status;
  }
}

Result<std::optional<std::string>> States::sweep(std::int64_t space, std::string_view key,
                                                 const std::vector<State>& states) {
  std::optional<std::string> next;
  next_key_.bind(1, space).bind_blob(2, key).bind(3, cells_swept);
  auto row = next_key_.step();
  if (!row.ok()) return std::move(row).error();
  if (*row) next = next_key_.bytes(0);
  next_key_.reset();
  const std::string end = next.value_or(end_of(""));
  std::vector<std::string> unclean;
  unclean_.bind(1, space).bind_blob(2, key).bind_blob(3, end);
  unclean_.bind(4, states.empty() ? 0 : states.front().whole);
  while (true) {
    row = unclean_.step();
    if (!row.ok()) return std::move(row).error();
    if (!*row) break;
    unclean.emplace_back(unclean_.bytes(0));
  }
  for (const std::string& one : unclean) {
    if (auto status = clean(space, one, states); !status.ok()) return std::move(status).error();
  }
  return next;
}

// ---- Reading ----

Status States::read_header(std::int64_t space, const State& state, Document& into) const {
  auto row = header_.bind(1, space).bind(2, state.number).step();
  if (!row.ok()) return std::move(row).error();
  const std::string name = "state " + std::to_string(state.number) + " of the history";
  if (!*row) return connection_.corrupt(name + " is missing");
  const std::string header(header_.bytes(0));
  header_.reset();
  if (hash_bytes(header) != state.header) return connection_.corrupt(name + " was modified");
  if (auto loaded = into.load_header(header); !loaded.ok()) {
    return connection_.corrupt(name + ": " + loaded.error().message);
  }
  return {};
}

Status States::read_cells(std::int64_t space, const State& state, std::string_view from,
                          std::string_view to, Document& into) const {
  struct {
    std::string key;
    std::string kept;
    bool is_there = false;
  } cell;  // as it is at the last state that was seen of it
  const auto take = [&]() -> Status {
    if (!std::exchange(cell.is_there, false)) return {};
    auto bytes = cell_of(cell.kept);
    Status loaded = bytes.ok() ? into.load_cell(cell.key, *bytes) : Status(bytes.error());
    if (loaded.ok()) return {};
    return connection_.corrupt("a cell of the history: " + loaded.error().to_string());
  };
  cells_.bind(1, space).bind_blob(2, from).bind_blob(3, to);
  cells_.bind(4, state.whole).bind(5, state.number);
  while (true) {
    auto row = cells_.step();
    if (!row.ok()) return std::move(row).error();
    if (!*row) return take();
    const std::string_view key = cells_.bytes(0);
    if (key != cell.key) {
      if (auto taken = take(); !taken.ok()) {
        cells_.reset();
        return taken;
      }
      cell.key = key;
    }
    cell.is_there = !cells_.is_null(3);
    if (!cell.is_there) continue;
    cell.kept = cells_.bytes(3);
    if (checksum_of(space, key, cells_.integer(1), cell.kept) != cells_.integer(2)) {
      cells_.reset();
      return connection_.corrupt("a cell of the history has a checksum mismatch");
    }
  }
}

Result<Document> States::read(std::int64_t space, const State& state,
                              std::span<const Path> places) const {
  Document past{ReplicaId{}};
  if (auto status = read_header(space, state, past); !status.ok()) return std::move(status).error();
  std::set<std::string> read;  // above places
  for (const Path& place : places) {
    for (Path above = place; !above.is_root();) {
      above = above.parent();
      const std::string key = key_of(above);
      if (!read.insert(key).second) break;
      if (auto status = read_cells(space, state, key, key + '\1', past); !status.ok()) {
        return std::move(status).error();
      }
    }
    const std::string key = key_of(place);
    if (auto status = read_cells(space, state, key, end_of(key), past); !status.ok()) {
      return std::move(status).error();
    }
  }
  past.finish_loading_place();
  return past;
}

Result<bool> States::holds(std::int64_t space, const State& state) const {
  const Path root;
  auto whole = read(space, state, {&root, 1});
  if (!whole.ok()) return std::move(whole).error();
  return !state.hash || whole->hash() == *state.hash;
}

}  // namespace rejoin::node::history
