// One index on this node: its file and graph, the round that updates them, and queries.
#pragma once

#include <atomic>
#include <chrono>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "search/index/index_file.h"
#include "search/index/vector_graph.h"

namespace rejoin::node::search {

// What all indexes of a node share.
struct Resources {
  explicit Resources(std::uint64_t memory_max);

  std::size_t cache_bytes;  // of each open file
  std::size_t open_files_max;
  std::size_t keys_max;  // in one list: of changes that wait, or of a map's children
  GraphBudget graph_bytes;
  std::atomic<bool> is_stopping = false;
};

// The subtrees that a round brings up to date, and the state of the space when it began.
struct Round {
  std::set<std::string> subtrees = {};
  std::string erasures = {};     // identifies the erasure requests
  std::string first_state = {};  // only in the first round: the file may already match this state
};

// Thread-safe, but only one thread may run rounds. Everything throws Failure or LoadError.
class Index {
 public:
  // An empty `path` keeps the data in memory.
  Index(const IndexDefinition& definition, std::string path, Resources& resources);

  const Layout& layout() const { return layout_; }
  const std::string& path() const { return path_; }

  // Returns whether the file contains nothing that the round's erasures cover.
  bool begin_round(const Space& space, const Round& round);
  // Does some milliseconds of work. Returns true if the round is complete.
  bool continue_round(const Space& space);
  // Adds some vectors to the graph. Returns true if there is room and more to add.
  bool extend_graph();
  bool needs_graph() const { return needs_graph_; }

  SearchPage find(const Space& space, const SearchQuery& query);
  void describe(IndexStatus& status);

  // Frees the memory and descriptors of the file until its next use, unless it is in use.
  bool try_close();
  // Records that the file matches this state of the space, unless that is empty.
  void close_for_good(const std::string& state);
  // Deletes all data. The next round must cover the whole space.
  void discard();

 private:
  class Access;
  class Verifier;

  IndexFile& file();
  void write(const std::function<void()>& changes);

  const Layout layout_;
  const std::string path_;
  Resources& resources_;
  std::atomic<bool> needs_graph_ = false;

  std::mutex turnstile_;  // whoever holds it gets `mutex_` next
  std::atomic<int> waiting_ = 0;
  std::mutex mutex_;
  std::unique_ptr<IndexFile> file_;
  VectorGraph graph_;
  std::chrono::steady_clock::time_point deadline_;  // of the statements of the current Access
  std::string stored_state_;  // the file matches it; the first write clears it
  bool is_durable_ = false;
  bool has_begun_ = false;
  bool is_closed_ = false;
  std::optional<Walk> walk_;
  std::deque<Span> spans_;
  std::optional<std::string> erasures_to_scrub_;
};

}  // namespace rejoin::node::search
