#include "storage/overlay.h"

#include <algorithm>

namespace rejoin::node::sqlite {
namespace {

constexpr std::size_t location_overhead_bytes = 128;

std::size_t entry_bytes(std::string_view key) { return location_overhead_bytes + key.size(); }

}  // namespace

void Overlay::put_cell(std::string_view key, const LogLocation& bytes, OverlayBytes& used) {
  const std::size_t count = cells_.size();
  // Keys that contain a time or a sequence number arrive in ascending order.
  const auto entry = cells_.try_emplace(cells_.end(), std::string(key));
  const bool is_new = cells_.size() > count;
  if (is_new) used.all += entry_bytes(key);
  if (!is_new && entry->second.size == 0) used.deleted -= entry_bytes(key);
  if (bytes.size == 0) used.deleted += entry_bytes(key);
  entry->second = bytes;
}

void Overlay::put_replica(std::int64_t commit, const ReplicaId& replica, HybridTime last_time) {
  if (replica_) last_time = std::max(last_time, replica_->last_time_min);
  replica_ = Replica{commit, replica, last_time};
}

void Overlay::put_checkpoint(const LogLocation& header, HybridTime last_time,
                             const std::optional<StateHash>& hash, OverlayBytes& used) {
  checkpoint_ = Checkpoint{header, last_time, hash};
  if (replica_) replica_->last_time_min = {};
  used.all -= records_.size() * sizeof(LogLocation);
  records_.clear();
}

void Overlay::add_records(const LogLocation& records, OverlayBytes& used) {
  records_.push_back(records);
  used.all += sizeof(LogLocation);
}

std::size_t Overlay::trim(std::int64_t commit, std::size_t log_bytes, OverlayBytes& used) {
  std::erase_if(cells_, [&](const Cells::value_type& cell) {
    if (cell.second.commit > commit) return false;
    used.all -= entry_bytes(cell.first);
    if (cell.second.size == 0) used.deleted -= entry_bytes(cell.first);
    return true;
  });
  if (replica_ && replica_->commit <= commit) replica_.reset();
  if (checkpoint_ && checkpoint_->header.commit <= commit) {
    checkpoint_.reset();
    log_bytes = 0;
  }
  const auto kept = std::ranges::upper_bound(records_, commit, {}, &LogLocation::commit);
  for (auto applied = records_.begin(); applied != kept; ++applied) {
    log_bytes += applied->size;
    used.all -= sizeof(LogLocation);
  }
  records_ = std::vector(kept, records_.end());
  return log_bytes;
}

void Overlay::apply_to(SpaceRow& row) const {
  if (checkpoint_) {
    row.last_time = checkpoint_->last_time;
    row.state_hash = checkpoint_->hash;
  }
  if (replica_) {
    row.replica = replica_->id;
    row.last_time = std::max(row.last_time, replica_->last_time_min);
  }
}

}  // namespace rejoin::node::sqlite
