// Fills a Recording while a run goes on. Asked for through Trace: there is none when nobody looks.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/event.h"
#include "rejoin/simulation/recording.h"
#include "timeline/event_queue.h"

namespace rejoin::simulation {

// What a message says, in words.
std::string words_of_message(std::string_view bytes);

class Recorder {
 public:
  Recorder(Recording& into, std::vector<std::string> nodes, const EventQueue& queue,
           const RecordedPart& part);

  bool is_in_part() const { return !is_before_part() && messages_in_part_ <= part_.messages_max; }
  // Gives the message's index.
  std::size_t sent(NodeIndex from, NodeIndex to, const char* kind, std::string_view bytes);
  std::size_t sent_again(std::size_t message);  // a copy that takes its own time
  void ended(std::size_t message, Recording::Fate fate);
  // What nodes learn until the next call came with this message; -1: with none.
  void handling(std::ptrdiff_t message) { handling_ = message; }

  // Shows everything below /KEY/NAME as one object, for a library that spreads it over many cells.
  void group(const std::string& space, const std::string& key, const std::string& noun);
  // Results that the event does not contain, like a counter's value, come with the next learned().
  void committed(NodeIndex node, const std::string& space, const Event& event);
  // These paths of the document have changed there.
  void learned(NodeIndex node, const std::string& space, const Document& document,
               const std::vector<Path>& paths);
  void note_small_cache(NodeIndex node) { small_caches_.insert(node); }
  void mark(Recording::MarkKind kind, NodeIndex node, std::string text);
  void begin(Recording::SpanKind kind, std::vector<NodeIndex> nodes, bool disk_lost = false);
  void end(Recording::SpanKind kind, const std::vector<NodeIndex>& nodes);  // the last one alike
  void moment(std::string text);
  void explain(std::string text) { into_.explanations.push_back(std::move(text)); }
  // Completes the commits that no learned() has followed. The function returns null for a node
  // that is down.
  void read_last_commits(
      const std::function<const Document*(NodeIndex, const std::string& space)>& document_of);
  void finish();

 private:
  static constexpr std::size_t left_out = ~std::size_t{0};  // in the place of a message's index

  // A cell of a commit that no learned() has followed yet.
  struct RecentWrite {
    Path cell;
    std::size_t mark = 0;
    std::size_t position = 0;  // in the mark's paths
    bool needs_reading = false;
  };

  std::string reading(NodeIndex node, const Document& document, const Path& cell) const;
  void read_results(NodeIndex node, const std::vector<RecentWrite>& writes,
                    const Document& document);
  bool is_hidden(const std::string& space, const Path& cell) const;
  bool add_group(Recording::Mark& mark, const std::string& space, const Path& cell);
  void drop_repeated_mark();
  bool is_before_part() const {
    return messages_ < part_.messages_before || queue_.now() < part_.from.value_or(Duration(0));
  }
  Recording::PathIndex index_of(const std::string& path);
  std::string contents_of(std::string_view bytes, std::vector<Recording::PathIndex>& paths) const;

  Recording& into_;
  std::set<NodeIndex> small_caches_;
  const EventQueue& queue_;
  const RecordedPart part_;
  std::uint64_t messages_ = 0, messages_in_part_ = 0;
  std::map<std::string, Recording::PathIndex> path_indices_;
  std::map<std::pair<NodeIndex, std::string>, std::vector<RecentWrite>> recent_;  // by node and space
  std::map<Dot, std::vector<Recording::PathIndex>> paths_of_;  // by event
  std::map<std::pair<std::string, std::string>, std::string> nouns_;  // by space and key
  std::vector<std::size_t> open_spans_;
  std::ptrdiff_t handling_ = -1;
};

}  // namespace rejoin::simulation
