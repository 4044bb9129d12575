// Field, full-text and vector search (docs/how-to/search.md).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/space.h"

namespace rejoin::node {

// Specifies the items of an index, and what is indexed of each. A selector is a path below an item,
// such as "/title", or "/" for the item itself. It continues into strings that contain JSON, and
// the step `*` selects every member or element.
struct IndexDefinition {
  // `*` matches any name. As the last step, it also matches the elements of a list or log.
  std::string path = {};
  // Selectors by field name. With a last step `**`, nested members become the fields "name.a.b".
  std::map<std::string, std::string> fields = {};
  std::vector<std::string> text = {};  // selectors; all strings below them are indexed
  bool stems_english = true;
  std::string vector = {};  // the selector of the item's embeddings; empty: none
  std::size_t dimensions = 0;

  // `invalid_argument` names a member that is unknown or has the wrong type.
  static Result<IndexDefinition> from_json(const nlohmann::json& json);
  nlohmann::json to_json() const;
};

// Holds if any value of the field satisfies it. Numbers compare by value, with false and true as 0
// and 1. Strings compare by code point. Values of different kinds never satisfy a bound.
struct FieldCondition {
  enum class Test : std::uint8_t {
    one_of,
    none_of,  // also holds if the field is missing
    less,
    at_most,
    greater,
    at_least,
    exists,
    missing,
  };
  std::string field = {};
  Test test = Test::one_of;
  std::vector<Value> values = {};  // one for a bound
};

enum class TextMatch : std::uint8_t {
  any,     // of the words
  all,     // of the words
  phrase,  // the words in this order
  fts5,    // the text is a query in the syntax of SQLite's FTS5
};

// Hits are ranked by `text` (BM25), by `vector` (cosine similarity), or by both. Without either,
// they are sorted by `order` and then by path.
struct SearchQuery {
  Path path = {};           // only items at or below it
  std::string prefix = {};  // and below those of its children whose names begin with this
  std::vector<FieldCondition> filter = {};  // all must hold
  std::string text = {};
  TextMatch match = TextMatch::any;
  std::vector<float> vector = {};
  // The number of neighbours that a vector search considers, and the depth of both rankings in a
  // hybrid search. More improves recall and takes longer.
  std::size_t candidates = 100;
  // A field. It replaces the ranking by `text`, and breaks ties of a ranking by `vector`. Items
  // without the field come last.
  std::string order = {};
  bool descending = false;
  std::optional<std::string> select = "/";  // the selector of SearchHit::value
  std::size_t limit = 10;
  std::size_t offset = 0;
  std::string cursor = {};  // SearchPage::next of the same query
  std::optional<CausalToken> after = {};
  bool allow_stale = false;  // does not wait for the index, so recent writes may be missed
  std::chrono::milliseconds timeout{10'000};
};

struct SnippetPart {
  std::string text;
  bool is_match = false;
};

struct SearchHit {
  std::string path = {};                     // without types
  std::optional<std::size_t> position = {};  // of an element in the list or log at `path`
  std::optional<double> score = {};          // higher is better
  std::vector<SnippetPart> snippet = {};
  std::optional<nlohmann::json> value = {};
};

struct SearchPage {
  std::vector<SearchHit> hits = {};
  std::string next = {};  // empty after the last page
  bool is_stale = false;  // `is_incomplete`, or `allow_stale` was set and the index was behind
  // Even older writes may be missed: the index is being built, or too many hits were out of date.
  bool is_incomplete = false;
  CausalToken token = {};
  std::size_t value_bytes = 0;  // about how much memory the values take
};

struct IndexStatus {
  enum class State : std::uint8_t { building, ready, failed };
  std::string name = {};
  std::optional<IndexDefinition> definition = {};  // empty if it is invalid
  State state = State::building;
  std::optional<Error> error = {};  // why it has failed
  std::uint64_t items = 0;
  std::uint64_t vectors = 0;
  std::uint64_t graph_vectors = 0;      // in the in-memory graph; a search scans the others
  std::uint64_t bytes = 0;              // on disk
  std::uint64_t rejected = 0;           // items that are indexed without their invalid embeddings
  std::optional<Error> rejection = {};  // the reason for one of them
};

// The indexes of all spaces of a node; see Node::search(). Definitions are replicated, and each
// node builds its own index data in the background. Thread-safe, but not for use in a transaction
// or a read. It may outlive the node; calls then fail with `closed`.
class Search {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;
  virtual ~Search() = default;

  // Replaces any other definition of this name. Of concurrent definitions, the last writer wins.
  virtual Result<Receipt> create_index(const std::string& space, const std::string& index,
                                       const IndexDefinition& definition,
                                       const CommitOptions& options = {}) = 0;
  // Does nothing if there is no such index.
  virtual Result<Receipt> drop_index(const std::string& space, const std::string& index,
                                     const CommitOptions& options = {}) = 0;
  virtual Result<std::vector<IndexStatus>> indexes(const std::string& space) = 0;

  // Waits for `query.after` and then for the index. Each hit is checked against the current state,
  // so removed, expired and erased content is never returned. `not_found` for an unknown index,
  // `invalid_argument` or `limit_exceeded` for a query that cannot work, `timeout`, and the error
  // of an index that has failed, such as `disk_full`.
  virtual Result<SearchPage> find(const std::string& space, const std::string& index,
                                  const SearchQuery& query) = 0;
  // Waits until the index includes everything that this node shows now. To continue after a
  // `timeout` without also waiting for newer writes, pass the time of that timeout as `until`.
  virtual Status wait_for_index(const std::string& space, const std::string& index,
                                std::chrono::milliseconds timeout,
                                std::optional<TimePoint> until = std::nullopt) = 0;
};

}  // namespace rejoin::node
