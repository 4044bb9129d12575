// What the commits since the snapshot have changed in one space, as positions in the commit logs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/format.h"

namespace rejoin::node::sqlite {

struct LogLocation {
  std::int64_t commit = 0;
  std::size_t file = 0;
  std::size_t offset = 0;
  std::size_t size = 0;  // 0: the cell is deleted
  std::uint64_t checksum = 0;
};

// An estimate of the memory that overlays take.
struct OverlayBytes {
  std::size_t all = 0;
  std::size_t deleted = 0;  // the part for deleted cells
};

class Overlay {
 public:
  using Cells = std::map<std::string, LogLocation, std::less<>>;

  void put_cell(std::string_view key, const LogLocation& bytes, OverlayBytes& used);
  void put_replica(std::int64_t commit, const ReplicaId& replica, HybridTime last_time);
  void put_checkpoint(const LogLocation& header, HybridTime last_time,
                      const std::optional<StateHash>& hash, OverlayBytes& used);
  void add_records(const LogLocation& records, OverlayBytes& used);

  // Removes the commits up to this one, which the snapshot now has. Returns the size of the space's
  // log there, which was `log_bytes` before.
  std::size_t trim(std::int64_t commit, std::size_t log_bytes, OverlayBytes& used);

  // Sets all but the header. The result is the same if `row` already has some of these commits.
  void apply_to(SpaceRow& row) const;
  const Cells& cells() const { return cells_; }
  // Not null if a checkpoint replaces the snapshot's header and log.
  const LogLocation* header() const { return checkpoint_ ? &checkpoint_->header : nullptr; }
  const std::vector<LogLocation>& records() const { return records_; }

 private:
  struct Replica {
    std::int64_t commit = 0;
    ReplicaId id;
    HybridTime last_time_min;
  };
  struct Checkpoint {
    LogLocation header;
    HybridTime last_time;
    std::optional<StateHash> hash;
  };

  Cells cells_;
  std::optional<Replica> replica_;
  std::optional<Checkpoint> checkpoint_;
  std::vector<LogLocation> records_;  // since the checkpoint
};

}  // namespace rejoin::node::sqlite
