// Finds the suspects of a repair by the contribution of each cell to the state hash.
#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "copies/cell_hasher.h"
#include "host/repair.h"
#include "nodes/node_paths.h"
#include "paging/pager.h"
#include "rejoin/crdt/reserved.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

// The cells of maps themselves, and the hidden ones, have no value that could be held.
void suspect(Suspects& suspects, std::string_view key) {
  std::vector<Step> steps;
  if (!decode_stored_key(key, steps) || is_hidden(steps)) return;
  const auto entry =
      std::ranges::find_if(steps, [](const Step& step) { return step.type != Type::map; });
  if (entry == steps.end()) return;
  steps.erase(entry + 1, steps.end());
  suspects.entries.emplace(std::move(steps));
}

std::map<std::string, StateHash> hashes_by_key(const Document& document) {
  Store& store = *ViewAccess::store(document.root());
  std::map<std::string, StateHash> hashes;
  store.tree.for_each([&](NodeIndex index) {
    const Node& node = store.tree.node(index);
    StateHash hash = store.cells.cell_hash(node);
    with_existing_sequence(
        node, [&](const auto& sequence) { hash += sequence.hash(store.cells.context_of(index)); });
    if (hash != StateHash{}) hashes.emplace(stored_key(store.tree, index), hash);
  });
  return hashes;
}

}  // namespace

Suspects compare_in_memory(const Document& document, const Document& successor) {
  std::vector<std::pair<std::string, StateHash>> unmatched;
  std::ranges::set_symmetric_difference(hashes_by_key(document), hashes_by_key(successor),
                                        std::back_inserter(unmatched));
  Suspects suspects;
  for (const auto& [key, hash] : unmatched) suspect(suspects, key);
  return suspects;
}

class StoredComparison::Impl {
 public:
  Impl(std::shared_ptr<CellSource> own, std::string header, std::shared_ptr<CellSource> cells)
      : header_(std::move(header)),
        ours_{CellHasher(std::move(own))},
        theirs_{CellHasher(std::move(cells))} {}

  bool advance(const Document& document, std::size_t bytes) {
    read_ours(document, bytes);
    theirs_.read(header_, bytes);
    while (ours_.is_ready() && theirs_.is_ready()) {
      suspects_.is_complete = ours_.cells.empty() && theirs_.cells.empty();
      if (suspects_.is_complete || suspects_.entries.size() >= pause_at_) return true;
      match_next();
    }
    return false;
  }

  const Suspects& suspects() const { return suspects_; }

  void resume(std::set<Path> kept) {
    pause_at_ = kept.size() + repaired_entries_max;
    suspects_.entries = std::move(kept);
  }

 private:
  struct Side {
    CellHasher hasher;
    std::deque<std::pair<std::string, StateHash>> cells = {};  // that are read, but not matched
    bool is_at_end = false;

    bool is_ready() const { return is_at_end || !cells.empty(); }
    void read(std::string_view header, std::size_t bytes) {
      if (is_ready()) return;
      is_at_end = hasher.advance(header, bytes, [&](const std::string& key, const StateHash& hash) {
        if (hash != StateHash{}) cells.emplace_back(key, hash);
      });
    }
  };

  // A checkpoint may have removed the next segment of a sequence.
  void read_ours(const Document& document, std::size_t bytes) {
    const Status read = catch_load_error([&] { ours_.read(document.header(), bytes); });
    if (read) return;
    const bool has_changed = read.error().code == ErrorCode::malformed;
    const std::string sequence = has_changed ? ours_.hasher.skip_sequence() : std::string();
    if (sequence.empty()) {
      throw LoadError(has_changed ? make_error(ErrorCode::busy, "the stored cells have changed")
                                  : read.error());
    }
    suspect(suspects_, sequence);
  }

  void match_next() {
    auto& ours = ours_.cells;
    auto& theirs = theirs_.cells;
    if (!ours.empty() && !theirs.empty() && ours.front() == theirs.front()) {
      ours.pop_front();
      theirs.pop_front();
      return;
    }
    auto& first =
        theirs.empty() || (!ours.empty() && ours.front() < theirs.front()) ? ours : theirs;
    suspect(suspects_, first.front().first);
    first.pop_front();
  }

  const std::string header_;
  Side ours_;
  Side theirs_;
  Suspects suspects_;
  std::size_t pause_at_ = repaired_entries_max;
};

StoredComparison::StoredComparison(const Document& document, std::string header,
                                   std::shared_ptr<CellSource> cells)
    : impl_(std::make_unique<Impl>(ViewAccess::store(document.root())->pager->source(),
                                   std::move(header), std::move(cells))) {}

StoredComparison::~StoredComparison() = default;

Result<bool> StoredComparison::advance(const Document& document, std::size_t bytes) {
  bool is_done = false;
  REJOIN_TRY(catch_load_error(
      [&] { is_done = impl_->advance(document, std::max<std::size_t>(bytes, 1)); }));
  return is_done;
}

const Suspects& StoredComparison::suspects() const { return impl_->suspects(); }

void StoredComparison::resume(std::set<Path> kept) { impl_->resume(std::move(kept)); }

}  // namespace rejoin
