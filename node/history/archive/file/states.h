// How a space stood at some checkpoints of its storage, cell by cell: what a window of its history
// begins with when older events have left, and what is looked back from.
//
// A checkpoint brings the cells that changed since the last one. So a cell is kept as it was at one
// state, and counts for all that follow until it is kept again. Most states are let go soon, and
// then those of their cells that no other one needs.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/hybrid_time.h"
#include "rejoin/crdt/path.h"
#include "rejoin/crdt/redact.h"
#include "storage/sqlite/connection.h"
#include "store/storage.h"

namespace rejoin::node::history {

struct State {
  std::int64_t number = 0;  // later ones have greater ones
  std::int64_t whole = 0;   // the last state up to this one that came with all of its cells
  std::int64_t chunk = 0;   // what came later is in chunks from this one on
  HybridTime time;          // of the last write before it, but for those of clocks that were ahead
  std::uint64_t written = 0;      // bytes of all events before it, including trimmed ones
  Clock clock;                    // retired ids included
  StateHash header;               // hash of the document's header
  std::optional<StateHash> hash;  // of the document, where the checkpoint said it
};

// The tables `states` and `cells` of an archive. Whoever writes has a transaction open.
class States {
 public:
  static const char* const schema;
  // The connection must outlive it.
  static Result<std::unique_ptr<States>> open(sqlite::Connection& connection);

  // Those of a space, oldest first.
  Result<std::vector<State>> load(std::int64_t space) const;
  // The state of this checkpoint. `kept` are the others, those up to this one: of the cells that it
  // brings, none stays that these do not need. One that is there goes (its checkpoint came again).
  Status put(std::int64_t space, const State& state, const CheckpointRecord& checkpoint,
             const std::vector<State>& kept);
  // Counts events that were backfilled at `chunk` in the `written` of all later states.
  Status add_written(std::int64_t space, std::int64_t chunk, std::uint64_t bytes);
  Status drop(std::int64_t space, const State& state);  // without its cells
  // All that came with later checkpoints than that of this number. O(cells).
  Status drop_after(std::int64_t space, std::int64_t number);
  // Leaves of cells at a place, and below it, only what these states need; the hashes of the states
  // before them say nothing any more. O(cells).
  Status erase(std::int64_t space, const HiddenPlace& place, const std::vector<State>& after);
  // Lets go of cells that none of the states needs, some of them: those behind `key`. The key
  // to go on from; nothing when all were looked at.
  Result<std::optional<std::string>> sweep(std::int64_t space, std::string_view key,
                                           const std::vector<State>& states);

  // A document that reads as that state did at, above and below places, in order. `corrupt`.
  Result<Document> read(std::int64_t space, const State& state, std::span<const Path> places) const;
  // Whether all of its cells make up the state that it was. O(cells), also in memory.
  Result<bool> holds(std::int64_t space, const State& state) const;

 private:
  explicit States(sqlite::Connection& connection) : connection_(connection) {}
  Status read_header(std::int64_t space, const State& state, Document& into) const;
  // The cells from one key up to before another; the latter empty: only that key's.
  Status read_cells(std::int64_t space, const State& state, std::string_view from,
                    std::string_view to, Document& into) const;
  Status clean(std::int64_t space, std::string_view key, const std::vector<State>& states);

  sqlite::Connection& connection_;
  mutable sqlite::Statement select_states_, put_state_, drop_state_, header_;
  mutable sqlite::Statement put_cell_, drop_cell_, versions_, cell_, cells_, next_key_, unclean_;
  mutable sqlite::Statement drop_states_, drop_cells_, add_written_;
};

}  // namespace rejoin::node::history
