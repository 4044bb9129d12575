// Which cells of a document have expired, at the time that it was told.
//
// The timetable, /rejoin.expiry/at, mirrors each name that expires as a map. A multi-value register
// there is a record: under the empty name the expiry, under another one of a copy that was set
// aside (docs/internals/formats.md). This keeps the records indexed, and answers readers.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "index/expiry_index.h"
#include "nodes/memos.h"
#include "nodes/node_tree.h"
#include "rejoin/crdt/clock_doubt.h"
#include "state/changed_nodes.h"
#include "writers/writers.h"

namespace rejoin {

inline constexpr std::string_view timetable_name = "at";
inline constexpr Type expiry_record_type = Type::multi_register;

// A value of a record, in milliseconds since 1970.
struct Lifetime {
  static constexpr std::int64_t endless = std::numeric_limits<std::int64_t>::max();
  static constexpr std::int64_t time_max = 253'402'300'799'999;  // the end of 9999

  std::int64_t since = 0;  // when the first expiry was given; renewals keep it
  std::int64_t until = endless;
  std::int64_t original_since = 0;      // of a copy: `since` of the expired entry; 0: unknown
  std::uint32_t provisional_clock = 0;  // as in ClockDoubt
  std::int64_t correction = 0;          // of that clock; `until` includes it

  Value encoded() const;
  static Lifetime of(const Value& value);  // endless where it is none
};

class Expiries {
 public:
  Expiries(NodeTree& tree, const Writers& writers, Memos& memos, ChangedNodes& changed)
      : tree_(tree), writers_(writers), memos_(memos), changed_(changed) {}

  // After a cell was changed.
  void tell(NodeIndex index) {
    if (tree_.node(index).type == expiry_record_type) index_record(index);
  }
  void note_loaded(NodeIndex index);
  void note_evicted(NodeIndex index) {
    if (tree_.node(index).type == expiry_record_type) indexed_.erase(index);
  }
  std::int64_t now() const { return now_; }
  bool set_time(std::int64_t now);
  const ClockDoubt& doubt() const { return doubt_; }
  void set_doubt(const ClockDoubt& doubt) {
    if (doubt.corrections != doubt_.corrections) correction_position_.emplace();
    doubt_ = doubt;
  }
  // The time that is known to have passed. Only this one may cause a deletion.
  std::int64_t trusted_now() const {
    return std::max<std::int64_t>(0, now_ - doubt_.ahead.count());
  }

  // ---- Provisional TTLs ----
  bool awaits_corrections() const {
    return doubt_.corrections && correction_position_ && has_records();
  }
  // The last key that correct_ttls() has examined; unset once it has examined all.
  std::optional<std::string>& correction_position() { return correction_position_; }
  Lifetime corrected(Lifetime lifetime) const;
  // When this document last received one; 0 if it has not since it was loaded.
  std::int64_t provisional_arrival() const { return has_new_provisional_ ? now_ : arrival_; }

  // ---- What is shown. O(1) while nothing is due, else O(depth) ----
  bool is_any_due() const { return index_.first_due() <= now_; }
  bool has_expired(NodeIndex index) const { return expired_at(index) != no_node; }
  // The mirror of the uppermost name at or above a node that has expired, or no_node.
  NodeIndex expired_at(NodeIndex index) const { return hides() ? descend(index).expired : no_node; }
  // Whether anything lives at or below it that has not expired.
  bool shows(NodeIndex index) const {
    return tree_.node(index).live > 0 && (!hides() || shows_despite_expiries(index));
  }
  // The same, and it is no hidden map.
  bool lists(NodeIndex child) const;
  bool hides() const { return is_any_due() && suspensions_ == 0; }
  // While one lives, nothing counts as expired: for writes that work on the state as it is held.
  class Suspension {
   public:
    explicit Suspension(Expiries& expiries) : expiries_(expiries) { ++expiries_.suspensions_; }
    ~Suspension() { --expiries_.suspensions_; }
    Suspension(const Suspension&) = delete;
    Suspension& operator=(const Suspension&) = delete;

   private:
    Expiries& expiries_;
  };

  // ---- The timetable. Each takes and gives no_node for what is not there ----
  NodeIndex timetable() const;
  NodeIndex below(NodeIndex mirror, const Value& name) const;
  NodeIndex record_at(NodeIndex mirror) const;  // of its expiry
  std::int64_t until(NodeIndex record) const;   // the latest
  Path mirrored_path(NodeIndex mirror) const;   // all its steps are maps
  // The nodes that have the last name of a path, below `top`, and hold something.
  std::vector<NodeIndex> named(const Path& path, NodeIndex top = NodeTree::root) const;

  // ---- The index. An endless record is due at once: it goes when all have seen it ----
  ExpiryIndex& index() { return index_; }
  const ExpiryIndex& index() const { return index_; }
  bool has_records() const { return index_.first_due() != ExpiryIndex::never; }
  // When set_time() must be called next; ExpiryIndex::never if there is no such time.
  std::int64_t next_due() const { return retry_at_.value_or(index_.next_due()); }
  NodeIndex record_of(std::string_view key) const;  // no_node if the key is out of date
  // The records of the copies at a mirror that expire at `from` or later.
  std::vector<NodeIndex> copies_at(NodeIndex mirror, std::int64_t from = 0,
                                   std::size_t count_max = SIZE_MAX) const;
  bool is_of_copy(NodeIndex record) const {
    return indexed_.contains(record) && !tree_.node(record).key.contents().empty();
  }

  // Where collect_expired() continues. It examines the copies, and then the records that are due.
  struct Sweep {
    bool has_passed_copies = false;
    bool has_found_early_copy = false;
    std::string position = {};     // the last key that was examined
    std::size_t kept = 0;          // records that earlier calls examined and left
    std::string large_entry = {};  // the key of one that is being removed in parts
    std::string within_entry = {};
  };
  Sweep& sweep() { return sweep_; }
  const Sweep& sweep() const { return sweep_; }

 private:
  // What the keys of a record were made of.
  struct Indexed {
    std::int64_t until = 0;
    std::int64_t since = 0;  // 0 unless it is of a copy
    bool is_provisional = false;
  };
  struct Descent {
    NodeIndex mirror;
    NodeIndex expired;
  };
  Descent descend(NodeIndex index) const;
  bool shows_despite_expiries(NodeIndex index) const;
  bool shows_below(NodeIndex index, NodeIndex mirror) const;
  bool is_record(NodeIndex index) const;
  std::optional<Indexed> read_record(NodeIndex record) const;
  template <class Visit>
  void for_each_key(NodeIndex record, std::string_view path, const Indexed& indexed,
                    Visit visit) const;
  std::string path_below_timetable(NodeIndex record) const;
  void index_record(NodeIndex index);
  void tell_readers(const Path& path);

  NodeTree& tree_;
  const Writers& writers_;
  Memos& memos_;
  ChangedNodes& changed_;
  std::int64_t now_ = 0;
  ClockDoubt doubt_;
  std::optional<std::string> correction_position_;
  bool has_new_provisional_ = false;  // since the last set_time()
  std::int64_t arrival_ = 0;
  int suspensions_ = 0;
  ExpiryIndex index_;
  std::unordered_map<NodeIndex, Indexed> indexed_;  // those in memory; looked up, never iterated
  std::optional<std::int64_t> retry_at_;            // the last attempt to read the index has failed
  Sweep sweep_;
};

}  // namespace rejoin
