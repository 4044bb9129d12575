// Computes each stored cell's contribution to the state hash, in key order and in bounded memory.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "host/paging.h"
#include "state/state.h"
#include "values/function_ref.h"

namespace rejoin {

class CellHasher {
 public:
  using Visit = FunctionRef<void(const std::string& key, const StateHash& hash)>;

  explicit CellHasher(std::shared_ptr<CellSource> cells) : cells_(std::move(cells)) {}

  // Reads about `bytes` more, and returns true if no cell is left. `header` defines the replica
  // numbers. Throws LoadError: `malformed`, or `io`, after which it may be called again.
  bool advance(std::string_view header, std::size_t bytes, Visit visit);
  // Gives up the sequence whose segments are being read, and returns its key. Empty if there is
  // none.
  std::string skip_sequence();

 private:
  bool hash_cells(State& part, std::size_t bytes, Visit visit);
  void hash_segments(State& part, std::size_t bytes);
  template <class Buffer, class Piece>
  StateHash hash_piece(const SequenceContext& context, const Piece& piece);

  const std::shared_ptr<CellSource> cells_;
  std::string cursor_;
  // The sequence whose head was the last cell.
  std::string sequence_;
  StateHash sequence_hash_;              // so far
  std::vector<std::uint64_t> segments_;  // that remain; the next one is last
  ElementId before_;                     // its last live element so far
};

}  // namespace rejoin
