#include "timeline/recorder.h"

#include <algorithm>
#include <set>

#include "host/paging.h"
#include "wire/message.h"
#include "wording/cell_text.h"
#include "wording/printable.h"

namespace rejoin::simulation {

namespace {

constexpr std::size_t listed_max = 6;  // events or digests of one message
constexpr std::size_t author_bytes_max = 40;
constexpr std::string_view group_reading = "is updated";

std::string range_of(const Event& event) {
  std::string text = Dot{event.writer(), event.first()}.to_string();
  if (event.last() != event.first()) text += '-' + std::to_string(event.last());
  return text;
}

// Bodies in words.
struct Words {
  std::string operator()(const transport::Hello& hello) const {
    if (hello.answer == 0) return "handshake request";
    return hello.challenge == 0 ? "handshake reply" : "handshake reply and request";
  }
  std::string operator()(const transport::Summary& summary) const {
    return "summary of " + std::to_string(summary.spaces) + " spaces " +
           summary.of_all.to_string().substr(0, 8);
  }
  std::string operator()(const transport::Digests& digests) const {
    std::string text;
    for (const auto& digest : digests.digests) {
      if (text.size() > 200) return text + ", ...";
      text += (text.empty() ? "" : ", ") + digest.space + ": clock " +
              digest.clock.to_string().substr(0, 8) + ", state " +
              digest.state.to_string().substr(0, 8);
    }
    return text;
  }
  std::string operator()(const transport::ClockReport& report) const {
    return report.space + ": applied " + report.applied.to_string() + ", durable " +
           report.durable.to_string() + ", state " + report.state.to_string().substr(0, 8) +
           (report.want_reply ? ", requests a reply" : "") + (report.gap ? ", has a gap" : "") +
           (report.puzzled ? ", could not decode the previous report" : "") +
           (report.retired == StateHash{}
                ? ""
                : ", omits retired IDs " + report.retired.to_string().substr(0, 8));
  }
  std::string operator()(const transport::Events& events) const {
    std::string text = events.space + ':';
    for (std::size_t i = 0; i < events.events.size(); ++i) {
      if (i == listed_max) {
        return text + " and " + std::to_string(events.events.size() - i) + " more events";
      }
      text += (i == 0 ? " " : ", ") + range_of(*events.events[i]);
    }
    return text;
  }
  std::string operator()(const transport::Ack& ack) const {
    return ack.space + ": durable " + ack.durable.to_string();
  }
  std::string operator()(const transport::Chunk& chunk) const {
    return chunk.space + ": transfer " + std::to_string(chunk.transfer) + ", bytes " +
           std::to_string(chunk.offset) + " to " +
           std::to_string(chunk.offset + chunk.bytes.size()) + " of " +
           std::to_string(chunk.total_bytes);
  }
  std::string operator()(const transport::ChunkAck& ack) const {
    return ack.space + ": transfer " + std::to_string(ack.transfer) + ", received the first " +
           std::to_string(ack.received) + " bytes";
  }
  std::string operator()(const transport::Sketch& sketch) const {
    return sketch.space + ": symbols starting at " + std::to_string(sketch.from) + " for " +
           std::to_string(sketch.cells) + " cells at " + sketch.clock.to_string();
  }
  std::string operator()(const transport::SketchAnswer& answer) const {
    return answer.space + ": " +
           (answer.done ? "requests " + std::to_string(answer.wanted.size()) + " cells"
                        : "has " + std::to_string(answer.have) + " symbols");
  }
  std::string operator()(const transport::Neighbour& neighbour) const {
    switch (neighbour.step) {
      case transport::Neighbour::Step::ask:
        return neighbour.urgent ? "urgent neighbour request" : "neighbour request";
      case transport::Neighbour::Step::accept:
        return "neighbour request accepted";
      case transport::Neighbour::Step::refuse:
        return "neighbour request rejected: no free slot";
      case transport::Neighbour::Step::part:
        return "neighbour link closed";
    }
    return {};
  }
  std::string operator()(const transport::WantHistory& want) const {
    return "requests the history of " + std::to_string(want.missing.size()) + " writers";
  }
  std::string operator()(const transport::Piece& piece) const {
    if (piece.message == 0) return "requests a delivery confirmation";
    return "bytes " + std::to_string(piece.offset) + " to " +
           std::to_string(piece.offset + piece.bytes.size()) + " of " +
           std::to_string(piece.total_bytes) + " of a fragmented message";
  }
  std::string operator()(const transport::Census& census) const {
    return census.space + ": stability round " + std::to_string(census.number) +
           (census.entries.empty() ? ", failed" : "");
  }
  std::string operator()(const transport::PieceAck& ack) const {
    return ack.message == 0
               ? "all fragments received"
               : "received " + std::to_string(ack.received) + " bytes of a fragmented message";
  }
  std::string operator()(const transport::Copy& m) const {
    constexpr const char* verbs[] = {"offers a copy of ",        "requests a page of ",
                                     "refuses a copy of ",       "asks for a check of ",
                                     "confirms that it stores ", "reports the deletion of "};
    return verbs[static_cast<std::size_t>(m.kind)] + m.space;
  }
  std::string operator()(const transport::Range& m) const {
    const std::string range = "a range at depth " + std::to_string(m.range.depth);
    if (m.kind == transport::Range::Kind::request) return "asks for " + range;
    return m.kind == transport::Range::Kind::sums ? "the sums of " + range
                                                  : (*this)(transport::Digests{m.digests});
  }
  std::string operator()(const transport::Attachment& m) const {
    constexpr const char* kinds[] = {"request", "retry", "chunk",  "missing",
                                     "busy",    "check", "pinned", "kept"};
    return m.space + ": " + kinds[static_cast<std::size_t>(m.kind)] + ' ' + std::to_string(m.index);
  }
  std::string operator()(const transport::History& history) const {
    return "history: " + std::to_string(history.events.size()) + " events";
  }
  std::string operator()(const transport::Rumours& rumours) const {
    constexpr const char* lives[] = {" is alive", " is suspected", " is dead"};
    std::string text;
    for (const auto& rumour : rumours.rumours) {
      if (text.size() > 200) return text + ", ...";
      text += (text.empty() ? "" : ", ") + rumour.member + lives[static_cast<int>(rumour.life)] +
              " at " + std::to_string(rumour.number);
    }
    return text;
  }
  std::string operator()(const transport::Reject& reject) const { return reject.reason; }
};

void add(std::vector<Recording::PathIndex>& to, const std::vector<Recording::PathIndex>& paths) {
  for (const auto path : paths) {
    if (std::find(to.begin(), to.end(), path) == to.end()) to.push_back(path);
  }
}

}  // namespace

std::string words_of_message(std::string_view bytes) {
  const auto message = transport::decode(bytes);
  return message.ok() ? std::visit(Words(), message->body) : message.error().message;
}

Recorder::Recorder(Recording& into, std::vector<std::string> nodes, const EventQueue& queue,
                   const RecordedPart& part)
    : into_(into), queue_(queue), part_(part) {
  into_ = Recording();
  into_.nodes = std::move(nodes);
  into_.has_internals = part.has_internals;
}

std::string Recorder::contents_of(std::string_view bytes,
                                  std::vector<Recording::PathIndex>& paths) const {
  const auto message = transport::decode(bytes);
  if (!message.ok()) return message.error().message;
  if (const auto* events = std::get_if<transport::Events>(&message->body)) {
    for (const auto& event : events->events) {
      const auto written = paths_of_.find(event->id());
      if (written != paths_of_.end()) add(paths, written->second);
    }
  }
  return part_.has_internals ? std::visit(Words(), message->body) : "";
}

std::size_t Recorder::sent(NodeIndex from, NodeIndex to, const char* kind, std::string_view bytes) {
  if (is_before_part()) {
    into_.part_from = queue_.now();
    ++messages_;
    return left_out;
  }
  if (++messages_in_part_ > part_.messages_max) return left_out;
  into_.part_to = queue_.now();
  Recording::Message message;
  message.from = from;
  message.to = to;
  message.sent = message.ended = queue_.now();
  message.kind = kind;
  message.bytes = bytes.size();
  message.contents = contents_of(bytes, message.paths);
  into_.messages.push_back(std::move(message));
  return into_.messages.size() - 1;
}

std::size_t Recorder::sent_again(std::size_t message) {
  if (message == left_out) return left_out;
  into_.messages.push_back(into_.messages[message]);
  into_.messages.back().copy = true;
  return into_.messages.size() - 1;
}

void Recorder::ended(std::size_t message, Recording::Fate fate) {
  if (message == left_out) return;
  into_.messages[message].ended = queue_.now();
  into_.messages[message].fate = fate;
}

Recording::PathIndex Recorder::index_of(const std::string& path) {
  const auto [found, is_new] =
      path_indices_.try_emplace(path, static_cast<Recording::PathIndex>(into_.paths.size()));
  if (is_new) into_.paths.push_back(path);
  return found->second;
}

bool Recorder::is_hidden(const std::string& space, const Path& cell) const {
  return !part_.has_internals && is_internal_cell(space, cell);
}

void Recorder::group(const std::string& space, const std::string& key, const std::string& noun) {
  if (!part_.has_internals) nouns_[{space, key}] = noun;
}

// Returns false if the cell is in no group.
bool Recorder::add_group(Recording::Mark& mark, const std::string& space, const Path& cell) {
  const auto& steps = cell.steps();
  if (steps.empty()) return false;
  const auto noun = nouns_.find({space, std::string(steps[0].key.contents())});
  if (noun == nouns_.end()) return false;
  const std::string name = steps.size() > 1 ? ' ' + printable_value(steps[1].key) : "s";
  const Recording::PathIndex index = index_of(noun->second + name);
  if (std::ranges::count(mark.paths, index) == 0) {
    mark.paths.push_back(index);
    mark.readings.emplace_back(group_reading);
  }
  return true;
}

// One change of a group often takes several commits.
void Recorder::drop_repeated_mark() {
  constexpr std::chrono::milliseconds interval{100};
  const Recording::Mark& last = into_.marks.back();
  if (std::ranges::any_of(last.readings, [](const auto& text) { return text != group_reading; }))
    return;
  const auto earlier =
      std::find_if(into_.marks.rbegin() + 1, into_.marks.rend(), [&](const Recording::Mark& mark) {
        return mark.node == last.node || last.at - mark.at > interval;
      });
  if (earlier != into_.marks.rend() && last.at - earlier->at <= interval && !last.paths.empty() &&
      earlier->text == last.text && earlier->paths == last.paths) {
    into_.marks.pop_back();
  }
}

void Recorder::committed(NodeIndex node, const std::string& space, const Event& event) {
  if (!is_in_part()) return;
  std::vector<CellWrite> writes = cell_writes(event);
  std::erase_if(writes, [&](const CellWrite& write) { return is_hidden(space, write.cell); });
  if (writes.empty() && !part_.has_internals) return;
  const std::string& name = into_.nodes[node];
  const std::string verb = " writes" + (part_.has_internals ? ' ' + range_of(event) : "");
  mark(Recording::MarkKind::commit, node,
       event.author().empty() ? name + verb
                              : printable(event.author(), author_bytes_max) + verb + " at " + name);
  Recording::Mark& commit = into_.marks.back();
  for (const auto& [cell, text] : writes) {
    const bool is_grouped = add_group(commit, space, cell);
    recent_[{node, space}].push_back(
        {cell, into_.marks.size() - 1, commit.paths.size(), !text && !is_grouped});
    if (is_grouped) continue;
    commit.paths.push_back(index_of(cell_name(space, cell)));
    commit.readings.push_back(text.value_or("changes"));
  }
  paths_of_[event.id()] = commit.paths;
  drop_repeated_mark();
}

// Recording must not change a run, so it neither loads cells nor affects which ones are evicted.
std::string Recorder::reading(NodeIndex node, const Document& document, const Path& cell) const {
  if (small_caches_.contains(node) || has_evicted(document)) return "changes";
  return cell_reading(document, cell);
}

// The document has the result of only the last write to each cell.
void Recorder::read_results(NodeIndex node, const std::vector<RecentWrite>& writes,
                            const Document& document) {
  std::set<Path> seen;
  for (auto write = writes.rbegin(); write != writes.rend(); ++write) {
    if (!seen.insert(write->cell).second || !write->needs_reading) continue;
    into_.marks[write->mark].readings[write->position] = reading(node, document, write->cell);
  }
}

void Recorder::learned(NodeIndex node, const std::string& space, const Document& document,
                       const std::vector<Path>& paths) {
  const std::vector<RecentWrite> own = std::exchange(recent_[{node, space}], {});
  read_results(node, own, document);
  if (!is_in_part()) return;
  std::vector<Path> cells = cells_of(paths);
  std::erase_if(cells, [&](const Path& cell) {
    return is_hidden(space, cell) || std::ranges::any_of(own, [&](const RecentWrite& write) {
             return cell.starts_with(write.cell) || write.cell.starts_with(cell);
           });
  });
  if (cells.empty()) return;
  mark(Recording::MarkKind::learned, node,
       handling_ < 0 ? "applies writes"
                     : "applies writes from " +
                           into_.nodes[into_.messages[static_cast<std::size_t>(handling_)].from]);
  Recording::Mark& applied = into_.marks.back();
  applied.cause = handling_;
  for (const Path& cell : cells) {
    if (add_group(applied, space, cell)) continue;
    applied.paths.push_back(index_of(cell_name(space, cell)));
    applied.readings.push_back(reading(node, document, cell));
  }
  drop_repeated_mark();
}

void Recorder::read_last_commits(
    const std::function<const Document*(NodeIndex, const std::string& space)>& document_of) {
  for (const auto& [place, writes] : std::exchange(recent_, {})) {
    if (writes.empty()) continue;
    if (const Document* document = document_of(place.first, place.second)) {
      read_results(place.first, writes, *document);
    }
  }
}

void Recorder::mark(Recording::MarkKind kind, NodeIndex node, std::string text) {
  if (kind == Recording::MarkKind::durable && !part_.has_internals) return;
  Recording::Mark mark;
  mark.kind = kind;
  mark.node = node;
  mark.at = queue_.now();
  mark.text = std::move(text);
  into_.marks.push_back(std::move(mark));
}

void Recorder::begin(Recording::SpanKind kind, std::vector<NodeIndex> nodes, bool disk_lost) {
  if (kind == Recording::SpanKind::down) {
    std::erase_if(recent_, [&](const auto& entry) { return entry.first.first == nodes.front(); });
  }
  open_spans_.push_back(into_.spans.size());
  into_.spans.push_back({kind, std::move(nodes), queue_.now(), queue_.now(), disk_lost});
}

void Recorder::end(Recording::SpanKind kind, const std::vector<NodeIndex>& nodes) {
  const auto open = std::find_if(open_spans_.rbegin(), open_spans_.rend(), [&](std::size_t span) {
    return into_.spans[span].kind == kind && into_.spans[span].nodes == nodes;
  });
  if (open == open_spans_.rend()) return;
  into_.spans[*open].to = queue_.now();
  open_spans_.erase(std::next(open).base());
}

void Recorder::moment(std::string text) {
  if (!part_.has_internals && text == "settled")
    text = "the final checks begin; they restart the nodes";
  if (!part_.has_internals && text == "agreed") text = "all nodes have converged";
  into_.moments.push_back({queue_.now(), std::move(text)});
}

void Recorder::finish() {
  into_.ended = queue_.now();
  if (messages_in_part_ <= part_.messages_max) into_.part_to = into_.ended;
  for (const std::size_t span : open_spans_) into_.spans[span].to = queue_.now();
  for (auto& message : into_.messages) {
    if (message.fate == Recording::Fate::under_way) message.ended = queue_.now();
  }
}

}  // namespace rejoin::simulation
