// The stored catalog: a row for each dormant space, and a mark for each other durable user space.
//
// Its changes join the next batch. A space is checkpointed before it gets a row, and loses the row
// before it appends a record. So after any crash, a row describes its space exactly.
//
// Memory holds only the sum of the rows in each bucket. No catalog is stored before the first row.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "catalog/catalog_cells.h"
#include "catalog/dormant_row.h"
#include "log/batch_queue.h"

namespace rejoin::node {

using PartSums = std::array<SpaceSum, SpaceRange::parts>;

// The const functions are safe on several threads at once.
class DormantIndex : Part {
 public:
  DormantIndex(Context& context, BatchQueue& log) : Part(context), log_(log) {}

  // Reads the stored catalog, and returns the spaces that have a mark.
  Result<std::vector<std::string>> open();
  bool exists() const { return !buckets_.empty(); }
  void create(const std::vector<std::string>& awake);

  // ---- Rows ----
  const SpaceSum& total() const { return total_; }
  Result<std::optional<DormantRow>> find(const std::string& name) const;
  // In the order of their positions. `visit` must not use the store.
  Status for_each(const SpaceRange& range, const std::function<void(DormantRow&)>& visit) const;
  Result<PartSums> sums(const SpaceRange& range) const;

  void add(DormantRow& row);  // numbers it
  void remove(const DormantRow& row);
  void mark_awake(const std::string& name);
  void unmark(const std::string& name);

  // ---- Deadlines ----
  // These may be early. take_due() corrects them.
  Micros next_due() const { return next_due_; }
  std::optional<std::uint64_t> next_due_millis() const { return next_due_millis_; }
  // Up to `count` spaces whose deadline has passed. Each is due until it is removed or postponed.
  Result<std::vector<std::string>> take_due(std::size_t count);
  void postpone(DormantRow& row, Micros until);

  // ---- What has happened since a row was written ----
  std::uint64_t last_number() const { return header_.last_number; }
  bool is_of_this_process(const DormantRow& row) const { return row.number > at_start_; }
  bool has_same_members(const DormantRow& row) const { return row.number > at_member_change_; }
  bool has_lost_lineage(const DormantRow& row) const {
    return row.number <= header_.at_new_lineage;
  }
  bool is_in_doubt(const DormantRow& row) const { return row.number <= header_.at_doubt; }
  void note_member_change() { at_member_change_ = header_.last_number; }
  void note_new_lineage();
  void note_doubt();
  // What the row says about the peer, and what anti-entropy has shown since.
  suspension::PeerMemo memo_of(const DormantRow& row, const Peer& peer) const;

  // ---- Facts about all rows ----
  // Whether a row of an earlier process may have escrow rights that this one can inherit.
  bool has_stored_rights() const { return has_stored_rights_; }
  void note_rights() { header_.may_hold_rights = true; }
  HybridTime last_time() const { return HybridTime{header_.last_time}; }  // of any local write
  // Stored times are monotonic times plus this offset: the total uptime of the store's processes.
  Micros time_offset() const { return time_offset_; }

  // ---- Batches ----
  void request_batch();
  bool needs_batch() const { return needs_batch_; }
  void begin_batch();
  void end_batch();

 private:
  struct Header {
    std::uint64_t last_number = 0;
    std::uint64_t at_new_lineage = 0;
    std::uint64_t at_doubt = 0;
    bool may_hold_rights = false;
    std::uint64_t last_time = 0;
    Micros uptime{0};

    template <class Codec>
    void transcode(Codec& codec) {
      codec(last_number, at_new_lineage, at_doubt, may_hold_rights, last_time, uptime);
    }
  };

  Status read_buckets();
  Result<DormantRow> decode(std::string_view key, std::string_view bytes) const;
  void put(DormantRow& row);
  void erase(const DormantRow& row);
  void change_bucket(const DormantRow& row, bool adds);
  void record_identity();

  BatchQueue& log_;
  CatalogCells cells_;
  Header header_;
  std::vector<SpaceSum> buckets_;
  SpaceSum total_;
  Micros time_offset_ = -now();
  std::uint64_t at_start_ = 0;
  std::uint64_t at_member_change_ = 0;
  bool has_stored_rights_ = false;
  Micros next_due_ = never;
  std::optional<std::uint64_t> next_due_millis_;
  // No deadline is earlier. A scan from the start would have to skip all that were erased recently.
  std::uint64_t first_uptime_ = 0;
  std::uint64_t first_millis_ = 0;
  bool needs_batch_ = false;
  bool is_new_ = false;        // the next batch creates the stored catalog
  bool is_replacing_ = false;  // the batch in flight does
};

}  // namespace rejoin::node
