// Which cells of a document have expired, at the time that it was told.
//
// The timetable, /rejoin.expiry/at, mirrors each name that expires as a map. A multi-value register
// there is a record: under the empty name the expiry, under another one of a copy that was set
// aside (docs/internals/formats.md). This is an index of the records by time, and answers readers.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "nodes/node_tree.h"
#include "rejoin/crdt/clock_doubt.h"
#include "store/changed_nodes.h"
#include "store/memos.h"

namespace rejoin {

inline constexpr std::string_view timetable_name = "at";
inline constexpr Type expiry_record_type = Type::multi_register;

// A value of a record, in milliseconds since 1970.
struct Lifetime {
  static constexpr std::int64_t endless = std::numeric_limits<std::int64_t>::max();
  static constexpr std::int64_t time_max = 253'402'300'799'999;  // the end of 9999

  std::int64_t since = 0;  // when the first expiry was given; renewals keep it
  std::int64_t until = endless;
  std::int64_t original_since = 0;  // of a copy: `since` of the expired entry; 0: unknown

  Value encoded() const;
  static Lifetime of(const Value& value);  // endless where it is none
};

class Pager;

class Expiries {
 public:
  Expiries(NodeTree& tree, Memos& memos, ChangedNodes& changed)
      : tree_(tree), memos_(memos), changed_(changed) {}

  // After a cell was changed or loaded.
  void tell(NodeIndex index) {
    if (tree_.node(index).type == expiry_record_type) index_record(index);
  }
  void set_pager(Pager* pager) { pager_ = pager; }
  std::int64_t now() const { return now_; }
  bool set_time(std::int64_t now);
  const ClockDoubt& doubt() const { return doubt_; }
  void set_doubt(const ClockDoubt& doubt) { doubt_ = doubt; }
  // The time that is known to have passed. Only this one may cause a deletion.
  std::int64_t trusted_now() const { return std::max<std::int64_t>(0, now_ - doubt_.ahead.count()); }

  // ---- What is shown. O(1) while nothing is due, else O(depth) ----
  bool is_any_due() const { return !by_time_.empty() && by_time_.begin()->first <= now_; }
  bool has_expired(NodeIndex index) const { return expired_at(index) != no_node; }
  // The mirror of the uppermost name at or above a node that has expired, or no_node.
  NodeIndex expired_at(NodeIndex index) const { return hides() ? descend(index).expired : no_node; }
  // Whether anything lives at or below it that has not expired.
  bool shows(NodeIndex index) const {
    return tree_.node(index).live > 0 && (!hides() || shows_despite_expiries(index));
  }
  // The same, and it is no hidden map.
  bool lists(NodeIndex child) const;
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

  // Records by when they are due. An endless one is at once: it goes when all have seen it.
  using ByTime = std::set<std::pair<std::int64_t, NodeIndex>>;
  const ByTime& by_time() const { return by_time_; }
  // The records of copies, each behind its mirror.
  using Copies = std::set<std::pair<NodeIndex, NodeIndex>>;
  const Copies& copies() const { return copies_; }
  std::vector<NodeIndex> copies_at(NodeIndex mirror) const;
  bool is_of_copy(NodeIndex record) const {
    return record != no_node && copies_.contains({tree_.node(record).parent, record});
  }

 private:
  struct Descent {
    NodeIndex mirror;
    NodeIndex expired;
  };
  bool hides() const { return is_any_due() && suspensions_ == 0; }
  Descent descend(NodeIndex index) const;
  bool shows_despite_expiries(NodeIndex index) const;
  bool shows_below(NodeIndex index, NodeIndex mirror) const;
  bool is_record(NodeIndex index) const;
  void index_record(NodeIndex index);
  void tell_readers(NodeIndex record);

  NodeTree& tree_;
  Memos& memos_;
  ChangedNodes& changed_;
  Pager* pager_ = nullptr;
  std::int64_t now_ = 0;
  ClockDoubt doubt_;
  int suspensions_ = 0;
  ByTime by_time_;
  std::unordered_map<NodeIndex, std::int64_t> until_;  // looked up, never iterated
  Copies copies_;
};

}  // namespace rejoin
