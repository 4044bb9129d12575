#include "history/archive/archived_space.h"

#include <algorithm>

namespace rejoin::node::history {

ArchivedWriter& ArchivedSpace::writer_of(const ReplicaId& replica) {
  ArchivedWriter& writer = writers[replica];
  writer.replica = replica;
  return writer;
}

void ArchivedSpace::add(const EventPtr& event) {
  ArchivedWriter& writer = writer_of(event->writer());
  if (event->last() <= writer.last) return;
  skip({event->writer(), event->first() - 1}, true);
  writer.last = event->last();
  writer.link = next_link(writer.link, digest_of(*event));
  newest.push_back({event, beginning(writer.link)});
  newest_links.emplace(event->id(), writer.link);
  newest_bytes += event->encoded().size();
}

void ArchivedSpace::skip(const Dot& last, bool placed) {
  ArchivedWriter& writer = writer_of(last.replica);
  if (last.sequence <= writer.last) return;
  // One gap of a writer at one place.
  const NewGap gap{{last.replica, writer.last + 1, last.sequence}, newest.size(), placed};
  const auto longer = std::ranges::find_if(new_gaps, [&](const NewGap& g) {
    return g.gap.writer == last.replica && g.gap.last == writer.last && g.before == gap.before &&
           g.placed == placed;
  });
  if (longer != new_gaps.end()) {
    longer->gap.last = last.sequence;
  } else {
    new_gaps.push_back(gap);
  }
  writer.last = last.sequence;
  writer.link = {};
  has_gap_since_state = true;
  ++gaps_found;
}

bool ArchivedSpace::has_open_erasure() const {
  return std::ranges::any_of(erasures,
                             [](const auto& entry) { return entry.second.next.has_value(); });
}

bool ArchivedSpace::has_trimmed_any(const std::vector<Gap>& writes) const {
  return std::ranges::any_of(writes, [&](const Gap& range) {
    const auto writer = writers.find(range.writer);
    return writer != writers.end() && range.first <= writer->second.cut.last;
  });
}

ChunkId ArchivedSpace::first_chunk() const { return begins_later ? states.front().chunk : 0; }

const State* ArchivedSpace::next_base() const {
  if (!policy.is_window()) return nullptr;
  const State* base = nullptr;
  std::uint64_t before = 0;  // bytes written at the state before
  for (const State& state : states) {
    if (!last_is_confirmed && &state == &states.back()) break;
    const bool is_old = policy.age.count() > 0 && state.time <= window_begins;
    const bool is_too_much = policy.bytes > 0 && written - before > policy.bytes;
    // After a burst of writes, states can be further apart than the whole window.
    const bool keeps_enough =
        written - state.written >= policy.bytes - policy.bytes / steps_a_window;
    const bool is_base = begins_later && &state == &states.front();
    if ((is_old || (is_too_much && keeps_enough)) && !is_base) base = &state;
    before = state.written;
  }
  return base;
}

void ArchivedSpace::add(OpenErasure open) {
  const std::string key = open.erasure.id;
  const Archive::Erasure& kept = erasures.emplace(key, std::move(open)).first->second.erasure;
  erased_places.emplace(kept.place, &kept);
  erased_depths.insert(kept.place.depth);
}

}  // namespace rejoin::node::history
