// State-based catching up: what another replica lacks, as cells.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/crdt/delta.h"
#include "rejoin/crdt/document.h"
#include "store/store.h"

namespace rejoin {

class DeltaWriter {
 public:
  explicit DeltaWriter(const Store& store)
      : tree_(store.tree),
        writers_(store.writers),
        written_(store.written),
        cells_(store.cells),
        pager_(store.pager.get()) {
    store.exclude_readers();
  }

  bool tells_since(const Clock& base, Delta::Scope scope = Delta::Scope::since) const;
  Delta since(const Clock& base) const;
  std::size_t since_bytes_estimate(const Clock& reported) const;

  Delta whole(bool with_retired) const;
  Delta whole_in_parts(std::size_t part_bytes) const;
  std::vector<std::string> parts(const Partition& partition,
                                 const std::vector<std::uint32_t>& numbers) const;
  std::size_t whole_bytes_estimate() const;
  // The cells with writes beyond `since`. Loads those that are evicted.
  std::vector<NodeIndex> touched_since(const std::vector<Sequence>& since) const;

  // For comparing states cell by cell.
  std::vector<Document::CellHash> cell_hashes(std::uint64_t seed) const;
  std::optional<Delta> of_cells(const std::vector<std::uint64_t>& places, std::uint64_t comparison,
                                const Clock& compared, bool with_retired) const;

 private:
  class BodyWriter;

  // One of this state, without a body.
  Delta begun(Delta::Scope scope, bool with_retired) const;
  // From where on what is missing is told, where it can be (tells_since).
  Clock base_of(const Clock& reported) const;
  // The removal's clock with the retired ids that it omits.
  Clock completed_clock(const SubtreeRemoval& removal) const;
  std::size_t bytes_estimate(const std::vector<Sequence>& since) const;
  // Fills the body of a delta whose clocks and scope are set: `nodes` with what is new beyond
  // `since`, and removals of subtrees beyond `removed_since`.
  void encode_body(Delta& delta, std::vector<NodeIndex> nodes, const std::vector<Sequence>& since,
                   const std::vector<Sequence>& removed_since, const Clock& floor,
                   const Clock& element_floor) const;
  // The cells of a body. `alike`: so that equal cells give equal bytes, wherever they are.
  void encode_cells(const std::vector<NodeIndex>& nodes, const std::vector<Sequence>& since,
                    bool alike, BodyWriter& out) const;
  Partition partition(std::size_t part_bytes) const;
  std::uint32_t part_of(NodeIndex index, const Partition& partition) const;
  std::string encode_part(std::vector<NodeIndex> nodes) const;

  const NodeTree& tree_;
  const Writers& writers_;
  const WriteIndex& written_;
  const Cells& cells_;
  Pager* const pager_;  // null unless the document is paged
};

}  // namespace rejoin
