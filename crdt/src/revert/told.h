// What events wrote at some places, and what would read there had one of them never been.
//
// What was undone does not count, nor does what undid it; of all that others wrote everything does.
// So it makes no difference in which order events are undone, and by whom.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "rejoin/crdt/history.h"
#include "rejoin/crdt/revert.h"
#include "revert/record.h"
#include "store/store.h"
#include "values/saturate.h"

namespace rejoin::reverting {

// An entry of a cell.
struct Given {
  Dot dot;
  HybridTime time;
  Value value;
};

// A counter. One that says 0 may be there, or not.
struct Counted {
  bool is_there = false;
  WideSum sum = 0;
  double score = 0;  // instead of `sum`, in a sorted set
};

// A bounded counter that is there.
struct Bounded {
  std::int64_t value;
  std::int64_t bound;
  friend bool operator==(const Bounded&, const Bounded&) = default;
};

// An element of a list or log, of a text a code point.
struct Element {
  Dot first;  // name
  Value value;
};

// Elements that something was done to, by their first names.
class Elements {
 public:
  void add(const Dot& first) { named_.push_back(first); }
  void add_all_within(Clock clock) { clocks_.push_back(std::move(clock)); }
  void sort();  // after the last
  bool has(const Dot& first) const;
  bool empty() const { return named_.empty() && clocks_.empty(); }

 private:
  std::vector<Dot> named_;
  std::vector<Clock> clocks_;
};

// All places are named by the first names of the elements that they lie in.
class Told {
 public:
  // Takes the past's document up. Elements get the order that they have with the event, or without.
  Told(const Event& event, Past& past, bool ordered_with_it);

  const Names& names() const { return names_; }
  // Whether a write is one of those that are known here.
  bool knows(const Dot& dot) const {
    return event_of(dot).has_value() || dot.sequence <= store_->writers.seen(dot.replica);
  }
  // Where the event wrote, and what lies in what it removed or in elements that it inserted. A
  // place stands before what is below it.
  std::set<Path> concerned() const;
  // Whether the place lies in something that the event made (a map in a list, a node of a tree) and
  // in which others wrote since: that stays whole.
  bool stays(const Path& place) const { return is_kept(it_, place); }

  // ---- What reads at a place, with the event or without it ----
  std::vector<Given> entries(const Path& place, bool with_it) const;
  Counted counted(const Path& place, bool with_it) const;
  std::optional<Bounded> bounded(const Path& place, bool with_it) const;
  // Whether an element that others may have removed was inserted at all.
  bool is_inserted(const Path& place, const Dot& first, bool with_it) const;

  // ---- Lists, logs, texts ----
  // All elements that were ever inserted, in order: what came back stands where it was at first.
  std::vector<Element> elements(const Path& place) const;
  struct Done {
    Elements inserted;
    Elements removed;
    Elements moved;  // by others: since the event
  };
  Done done_by_it(const Path& place) const { return done(place, true); }
  Done done_by_others(const Path& place) const { return done(place, false); }

  // Whether the event wrote at the very place in one of these ways; whether others did.
  bool wrote(const Path& place, std::initializer_list<Written::Kind> kinds) const;
  bool others_wrote(const Path& place, std::initializer_list<Written::Kind> kinds) const;
  // Places at which anything is known, at and below one.
  std::vector<Path> known_below(const Path& place) const;
  // Whether anything was there before the event.
  bool was_there(const Path& place) const;

  // ---- Marks ----
  // Whether the writer of another event had seen the event when it took this dot.
  bool saw_it(const Dot& dot) const;
  // Where all elements are by their first names.
  const Store& store() const { return *store_; }

 private:
  enum class Part : std::uint8_t { counts, is_undone, undoes, is_it };
  struct Line {
    std::size_t event;
    Written write;
  };
  struct Ground {
    std::vector<Given> entries;
    std::map<ReplicaId, CounterEntry> counted;
  };

  void take_ground(NodeIndex node);
  void find_parts(const std::vector<std::optional<Record>>& records);
  std::optional<std::size_t> event_of(const Dot& dot) const;
  bool counts(std::size_t event, const Path& place, bool with_it) const;
  bool is_kept(std::size_t event, const Path& place) const;
  bool made(std::size_t event, const Path& place) const;
  // The writes at a place, and removals of all that is below something above it, in order.
  std::vector<const Line*> lines(const Path& place) const;
  Done done(const Path& place, bool by_it) const;
  // Whether the event's writer had seen another one.
  bool was_seen(std::size_t event) const;

  std::vector<const Event*> events_;
  std::size_t it_ = 0;
  std::vector<Part> parts_;
  std::map<Dot, std::size_t> by_id_;
  std::function<Clock(const Event&)> seen_;
  Names names_;
  std::map<Path, std::vector<Line>> lines_;
  std::map<Path, Ground> ground_;
  Store* store_;
};

}  // namespace rejoin::reverting
