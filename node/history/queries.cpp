#include "history/queries.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <unordered_map>
#include <utility>

#include "host/names.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/node/time_text.h"

namespace rejoin::node::history {
namespace {

constexpr char gap_words[] = " arrived without their events";

// What one feed() gives, unless a single event is larger.
constexpr std::size_t feed_bytes_max = 8u << 20;
constexpr std::int64_t chunks_at_once = 64;  // that it looks at

// Whether a write concerns what is read at a place: it was made there or below, or took away what
// was there with something above.
// (What takes away nothing, or says which event was undone, is there for the next undoing.)
bool concerns(const Written& write, const Path& place) {
  static const Path undone = Path().child(Type::reg, undone_register);
  const bool is_removal = write.kind == Written::Kind::remove;
  if (write.path == undone || (is_removal && write.replaced.empty())) return false;
  if (is_hidden(write.path.steps())) return false;
  if (write.path.starts_with(place)) return true;
  if (write.kind == Written::Kind::destroyed) {
    return std::ranges::count(write.places, place_hash(place)) > 0;
  }
  return write.kind == Written::Kind::remove_below && place.starts_with(write.path);
}

// The writes of events, by the dots that they took. Of an event that is asked for again and again
// all are kept: it may have thousands, and be behind thousands of cells.
class WritesByDot {
 public:
  // Those that took one of the dots [first, last] of the event's writer, in order. Valid until the
  // next call.
  std::span<const Written> of(const EventPtr& event, Sequence first, Sequence last) {
    if (!event) return {};
    constexpr int read_anew_max = 2;
    Known& known = known_[event.get()];
    if (++known.times <= read_anew_max) return some_ = writes_between(*event, first, last);
    if (known.times == read_anew_max + 1) known.all = writes_of(*event);
    const auto begin = std::ranges::partition_point(known.all, [&](const Written& write) {
      return write.first.sequence + write.count <= first;
    });
    const auto end = std::partition_point(
        begin, known.all.end(), [&](const Written& write) { return write.first.sequence <= last; });
    return {begin, end};
  }

 private:
  struct Known {
    int times = 0;
    std::vector<Written> all;
  };
  std::unordered_map<const Event*, Known> known_;
  std::vector<Written> some_;
};

std::optional<Value> value_of(WritesByDot& writes, const EventPtr& event, const Dot& dot) {
  for (const Written& write : writes.of(event, dot.sequence, dot.sequence)) {
    if (write.kind == Written::Kind::put && write.path.parent().type() == Type::counter) {
      // A float counter is assigned in parts, which follow this one.
      return as_values(writes_between(*event, dot.sequence, event->last())).front().values.front();
    }
    if (write.kind == Written::Kind::put) return write.values.front();
    if (write.kind == Written::Kind::add) return write.total_value();
  }
  return std::nullopt;
}

// What the event of a reason put into a list of what is there.
std::vector<Value> values_of(WritesByDot& writes, const Reason& reason) {
  std::vector<Value> values;
  const Sequence first = reason.origin.first.sequence;
  const Sequence last = first + reason.origin.count - 1;
  for (const Written& write : writes.of(reason.event, first, last)) {
    if (write.kind != Written::Kind::insert) continue;
    for (std::size_t i = 0; i < write.values.size(); ++i) {
      const Sequence sequence = write.first.sequence + i;
      if (first <= sequence && sequence <= last) values.push_back(write.values[i]);
    }
  }
  return values;
}

bool has(const Event& event, const Dot& dot) {
  return event.writer() == dot.replica && event.first() <= dot.sequence &&
         dot.sequence <= event.last();
}

// How many of the writes of an origin are one event's, or, without an event, missing together.
Result<Sequence> made_together(const Archive& archive, const std::string& space,
                               const EventPtr& event, const Origin& origin) {
  const Sequence first = origin.first.sequence;
  if (event) return std::min(origin.count, event->last() - first + 1);
  auto gaps = archive.gaps(space);
  if (!gaps.ok()) return std::move(gaps).error();
  for (const Gap& gap : *gaps) {
    const bool here = gap.writer == origin.first.replica && gap.first <= first && first <= gap.last;
    if (here) return std::min(origin.count, gap.last - first + 1);
  }
  return origin.count;
}

// Takes the first `count` writes from an origin, and from a text their code points.
Origin take_first(Sequence count, Origin& rest) {
  Origin taken = rest;
  taken.count = count;
  rest.first.sequence += count;
  rest.count -= count;
  rest.at += count;
  if (rest.count == 0) return taken;
  const std::string_view text = taken.value.as_string();
  std::size_t end = 0;
  for (; end < text.size(); ++end) {
    const bool begins = (static_cast<unsigned char>(text[end]) & 0xC0) != 0x80;
    if (begins && count-- == 0) break;
  }
  rest.value = Value(text.substr(end));
  taken.value = Value(text.substr(0, end));
  return taken;
}

// Whether the next element of a list was made with those before it, or is missing like them.
bool goes_on(const Reason& last, const Origin& next, const EventPtr& event) {
  return next.path.type() != Type::text && last.event == event && last.origin.path == next.path &&
         last.origin.first.replica == next.first.replica &&
         last.origin.first.sequence + last.origin.count == next.first.sequence &&
         last.origin.at + last.origin.count == next.at;
}

Error unknown_version(const std::string& space, const std::string& what) {
  return make_error(ErrorCode::not_found, "this version is unknown to this node: " + what,
                    "space " + space);
}

Error left(const std::string& space, const HistoryStart& start, const std::string& what) {
  return make_error(ErrorCode::expired,
                    what + " before this node's history window, which begins at " +
                        time_text(start.time.millis()) +
                        "; query a member with a longer history, or use a later version",
                    "space " + space);
}

std::string writes_of_writer(Sequence first, Sequence last, const ReplicaId& writer) {
  return "the writes " + std::to_string(first) + " to " + std::to_string(last) + " of " +
         writer.to_string();
}

bool is_expired(const Status& status) {
  return !status.ok() && status.error().code == ErrorCode::expired;
}

// A gap beyond what is known of it all the same; and, where there is a version, within that.
Result<std::optional<Gap>> first_gap(const Archive& archive, const std::string& space,
                                     const Clock& known, const Clock* version = nullptr) {
  auto gaps = archive.gaps(space);
  if (!gaps.ok()) return std::move(gaps).error();
  for (const Gap& gap : *gaps) {
    if (known.includes(gap.end())) continue;
    if (version == nullptr || version->get(gap.writer) >= gap.first) return std::optional(gap);
  }
  return std::optional<Gap>();
}

void flatten(const nlohmann::json& json, const std::string& at,
             std::map<std::string, std::string>& leaves) {
  const bool is_number = json.is_object() && json.size() == 1 && json.contains("$number") &&
                         !json_text(json).starts_with('{');
  if (json.is_object() && !json.empty() && !is_number) {
    for (const auto& [name, value] : json.items()) {
      std::string escaped;
      for (const char c : name) {
        if (c == '~') {
          escaped += "~0";
        } else if (c == '/') {
          escaped += "~1";
        } else {
          escaped += c;
        }
      }
      flatten(value, at + "/" + escaped, leaves);
    }
  } else {
    leaves.emplace(at, json_text(json));
  }
}

}  // namespace

Status for_each_touching(const Archive& archive, const std::string& space,
                         std::span<const Path> wanted, bool newest_first,
                         const std::function<bool(const EventPtr&)>& visit, ChunkId from) {
  auto places = archive.touching(space, wanted, from);
  if (!places.ok()) return std::move(places).error();
  const auto show = [&](std::vector<EventPtr> events) {
    if (newest_first) std::reverse(events.begin(), events.end());
    return std::all_of(events.begin(), events.end(), [&](const EventPtr& event) {
      return !touches_any(*event, wanted) || visit(event);
    });
  };
  if (newest_first) {
    std::reverse(places->chunks.begin(), places->chunks.end());
    if (!show(places->newest)) return {};
  }
  for (const ChunkId id : places->chunks) {
    auto events = archive.chunk(space, id);
    if (!events.ok()) {
      if (newest_first && events.error().code == ErrorCode::expired) return {};
      return std::move(events).error();
    }
    if (!show(*std::move(events))) return {};
  }
  if (!newest_first) show(places->newest);
  return {};
}

Result<Clock> whole_version(const Archive& archive, const std::string& space, const Clock& stated) {
  Clock version = stated;
  const Clock here = archive.clock(space);
  const bool names_all =
      std::ranges::all_of(here, [&](const auto& entry) { return stated.get(entry.first) > 0; });
  if (names_all) return version;
  for (const auto& [writer, last] : stated) {
    if (last > here.get(writer)) continue;  // it is not known here
    auto seen = archive.seen(space, writer, last);
    if (!seen.ok()) return seen;
    version.join(*seen);
  }
  return version;
}

Result<std::vector<PastEvent>> past_of(const Archive& archive, const std::string& space,
                                       const Path& place, const HistoryQuery& query) {
  std::vector<PastEvent> past;
  if (query.limit == 0) return past;
  const auto start = archive.start(space);
  if (start && query.until && !query.until->includes(start->clock)) {
    return left(space, *start, "this version depends on writes from");
  }
  const std::vector<Path> places = with_every_type(place);
  auto status = for_each_touching(archive, space, places, true, [&](const EventPtr& event) {
    if (query.until && !query.until->includes(event->id())) return true;
    PastEvent entry{event, {}};
    for (Written& write : as_values(writes_near(*event, places))) {
      const auto is_concerned = [&](const Path& typed) { return concerns(write, typed); };
      if (std::ranges::any_of(places, is_concerned)) entry.writes.push_back(std::move(write));
    }
    if (!entry.writes.empty()) past.push_back(std::move(entry));
    return past.size() < query.limit;
  });
  if (!status.ok()) return std::move(status).error();
  return past;
}

Result<std::vector<Reason>> reasons_for(const Archive& archive, const std::string& space,
                                        const std::vector<Origin>& origins) {
  std::map<Dot, EventPtr> known;  // by their ends, or the dot that was asked for in vain
  const auto find = [&](const Dot& dot) -> Result<EventPtr> {
    const auto found = known.lower_bound(dot);
    if (found != known.end() &&
        (found->first == dot || (found->second && has(*found->second, dot)))) {
      return found->second;
    }
    auto event = archive.event(space, dot);
    if (event.ok()) known.emplace(*event ? (*event)->id() : dot, *event);
    return event;
  };
  WritesByDot writes;
  const auto overwritten = [&](const EventPtr& event,
                               const Dot& by) -> Result<std::vector<Reason::Former>> {
    std::vector<Reason::Former> formers;
    std::vector<Dot> replaced;
    for (const Written& write : writes.of(event, by.sequence, by.sequence)) {
      replaced = write.replaced;
    }
    std::sort(replaced.begin(), replaced.end());
    for (const Dot& dot : replaced) {
      auto former = find(dot);
      if (!former.ok()) return std::move(former).error();
      formers.push_back({dot, *former, value_of(writes, *former, dot)});
    }
    std::stable_sort(formers.begin(), formers.end(),
                     [](const Reason::Former& a, const Reason::Former& b) {
                       const auto time = [](const Reason::Former& former) {
                         return former.event ? former.event->time() : HybridTime{};
                       };
                       return time(a) < time(b);
                     });
    return formers;
  };
  std::vector<Reason> reasons;
  for (Origin rest : origins) {
    while (rest.count > 0) {
      auto event = find(rest.first);
      if (!event.ok()) return std::move(event).error();
      if (!reasons.empty() && goes_on(reasons.back(), rest, *event)) {
        reasons.back().origin.count += rest.count;
        break;
      }
      auto count = made_together(archive, space, *event, rest);
      if (!count.ok()) return std::move(count).error();
      Reason reason{take_first(*count, rest), *event, {}, {}};
      auto formers = overwritten(*event, reason.origin.first);
      if (!formers.ok()) return std::move(formers).error();
      reason.overwrote = *std::move(formers);
      reasons.push_back(std::move(reason));
    }
  }
  for (Reason& reason : reasons) {
    const Type type = reason.origin.path.type();
    if (type == Type::list || type == Type::log) reason.values = values_of(writes, reason);
  }
  return reasons;
}

Result<Document> state_at(const Archive& archive, const std::string& space, const Path& place,
                          const Clock& stated) {
  const Clock here = archive.clock(space);
  auto whole = whole_version(archive, space, stated);
  if (!whole.ok()) return std::move(whole).error();
  const Clock& version = *whole;
  if (const Clock beyond = version.beyond(here); !beyond.empty()) {
    const auto& [writer, last] = *beyond.begin();
    return unknown_version(space, writes_of_writer(here.get(writer) + 1, last, writer) +
                                      " have not arrived; query a member that has them, or wait");
  }
  const auto start = archive.start(space);
  if (start && !version.includes(start->clock)) {
    return left(space, *start, "this version depends on writes from");
  }
  const std::vector<Path> places = with_every_type(place);
  auto ground = archive.ground(space, places, version);
  if (!ground.ok()) return std::move(ground).error();
  auto gap = first_gap(archive, space, ground->clock, &version);
  if (!gap.ok()) return std::move(gap).error();
  if (*gap) {
    return unknown_version(space, writes_of_writer((*gap)->first, (*gap)->last, (*gap)->writer) +
                                      gap_words + "; query a member that has them");
  }
  auto status = for_each_touching(
      archive, space, places, false,
      [&](const EventPtr& event) {
        const bool is_news = !ground->clock.includes(event->id());
        if (is_news && version.includes(event->id())) ground->document.replay_at(*event, places);
        return true;
      },
      ground->chunk);
  // The window has moved on meanwhile.
  if (is_expired(status)) return state_at(archive, space, place, stated);
  if (!status.ok()) return std::move(status).error();
  return std::move(ground->document);
}

bool is_due_to_gap(const Error& error) {
  return error.code == ErrorCode::not_found && error.message.find(gap_words) != std::string::npos;
}

Status check_gaps(const Archive& archive, const std::string& space, const Clock& known) {
  auto gap = first_gap(archive, space, known);
  if (!gap.ok()) return std::move(gap).error();
  if (!*gap) return {};
  return make_error(ErrorCode::not_found,
                    writes_of_writer((*gap)->first, (*gap)->last, (*gap)->writer) + gap_words +
                        " and may affect the same paths; query a "
                        "member that has them, or wait",
                    "space " + space);
}

Result<Clock> version_until(const Archive& archive, const std::string& space, HybridTime time) {
  const auto start = archive.start(space);
  if (start && time < start->time) return left(space, *start, "this time is");
  Clock version;
  for (const auto& [writer, last] : archive.clock(space)) {
    auto until = archive.last_until(space, writer, time);
    if (!until.ok()) return std::move(until).error();
    if (*until > 0) version.set(writer, *until);
  }
  // What somebody had seen by then was there, whatever time it bears: its clock was ahead.
  for (const auto& [writer, last] : Clock(version)) {
    auto seen = archive.seen(space, writer, last);
    if (!seen.ok()) return std::move(seen).error();
    version.join(*seen);
  }
  return version;
}

Result<Clock> version_before(const Archive& archive, const std::string& space, const Dot& dot) {
  auto event = archive.event(space, dot);
  if (!event.ok()) return std::move(event).error();
  const auto start = archive.start(space);
  if (!*event && start && start->clock.includes(dot)) {
    return left(space, *start, "event " + dot.full_name() + " was committed");
  }
  if (!*event) {
    return make_error(ErrorCode::not_found,
                      "event " + dot.replica.to_string() + ":" + std::to_string(dot.sequence) +
                          " is unknown to this node",
                      "space " + space);
  }
  auto seen = archive.seen(space, dot.replica, (*event)->last());
  if (!seen.ok()) return std::move(seen).error();
  seen->set(dot.replica, (*event)->first() - 1);
  if (start && !seen->includes(start->clock)) {
    return left(space, *start, "the event's writer had not seen all writes from");
  }
  return *std::move(seen);
}

Result<Feed> feed(const Archive& archive, const std::string& space, const Clock& cursor,
                  std::size_t limit, bool is_final) {
  Feed feed;
  // In this order, so that no event within `known` comes after a gap that is not listed.
  const Clock known = archive.clock(space);
  REJOIN_TRY_ASSIGN(const auto gaps, archive.known_gaps(space));
  Clock reached = cursor;
  std::size_t bytes = 0;
  std::optional<Gap> awaited;
  const auto skip = [&](const MissingWrites& missing) {
    reached.set(missing.writer, missing.last);
    feed.steps.push_back({nullptr, missing, reached});
  };
  // False at a gap that may still be filled.
  const auto skip_gaps = [&](const Clock& wanted) {
    for (const auto& [gap, is_awaited] : gaps) {
      const Sequence next = reached.get(gap.writer) + 1;
      if (gap.last < next || wanted.get(gap.writer) < std::max(next, gap.first)) continue;
      if (is_awaited && !is_final) {
        awaited = gap;
        return false;
      }
      if (gap.first <= next) skip({gap.writer, next, gap.last});
    }
    return true;
  };
  const auto finish = [&]() -> Result<Feed> {
    if (!awaited || !feed.steps.empty()) return std::move(feed);
    return make_error(ErrorCode::busy,
                      writes_of_writer(awaited->first, awaited->last, awaited->writer) + gap_words +
                          ", which a peer may still supply; repeat the request, and start or "
                          "remove any member that is unreachable",
                      "space " + space);
  };
  // False when it is enough.
  const auto give = [&](const std::vector<EventPtr>& events) {
    for (const EventPtr& event : events) {
      if (feed.steps.size() >= limit) return false;
      if (reached.includes(event->id())) continue;
      if (!known.includes(event->id())) return false;
      if (bytes > 0 && bytes + event->encoded().size() > feed_bytes_max) return false;
      bytes += event->encoded().size();
      // What it depends on and was not given came without events.
      if (!skip_gaps(event->dependencies())) return false;
      if (const Sequence before = event->first() - 1; reached.get(event->writer()) < before) {
        Clock earlier;
        earlier.set(event->writer(), before);
        if (!skip_gaps(earlier)) return false;
        // The window has moved meanwhile.
        const Sequence next = reached.get(event->writer()) + 1;
        if (next <= before) skip({event->writer(), next, before});
      }
      reached.advance(event->id());
      feed.steps.push_back({event, std::nullopt, reached});
    }
    return true;
  };
  if (const auto start = archive.start(space)) {
    for (const auto& [writer, last] : start->clock) {
      if (reached.get(writer) < last) skip({writer, reached.get(writer) + 1, last});
    }
  }
  for (ChunkId next = 0;;) {
    auto places = archive.beyond(space, cursor, next, chunks_at_once);
    if (!places.ok()) return std::move(places).error();
    for (const ChunkId id : places->chunks) {
      next = id + 1;
      auto events = archive.chunk(space, id);
      if (!events.ok()) {
        const bool has_moved = events.error().code == ErrorCode::expired;
        return has_moved ? history::feed(archive, space, cursor, limit, is_final)
                         : std::move(events).error();
      }
      if (!give(*events)) return finish();
    }
    if (!places->are_all) continue;
    if (!give(places->newest)) return finish();
    break;
  }
  skip_gaps(known);
  return finish();
}

Result<std::vector<Difference>> differences(const Document& before, const Document& after,
                                            const Path& place) {
  std::map<std::string, std::string> sides[2];
  for (const auto& [document, leaves] :
       {std::pair{&before, &sides[0]}, std::pair{&after, &sides[1]}}) {
    const std::optional<Path> found = find_named(*document, place);
    if (!found) continue;
    auto json = to_json(*document, *found);
    if (!json.ok()) return std::move(json).error();
    flatten(*json, "", *leaves);
  }
  std::map<std::string, Difference> found;
  for (const auto& [path, value] : sides[0]) found[path] = {path, value, ""};
  for (const auto& [path, value] : sides[1]) {
    Difference& difference = found[path];
    difference.path = path;
    difference.after = value;
  }
  std::vector<Difference> differences;
  for (auto& [path, difference] : found) {
    if (difference.before != difference.after) differences.push_back(std::move(difference));
  }
  return differences;
}

}  // namespace rejoin::node::history
