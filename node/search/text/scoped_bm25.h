// BM25 with the statistics of a subtree. FTS5's own function uses those of the whole index, which
// would let a client find out which words occur outside the paths that it may read.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

struct fts5_api;

namespace rejoin::node::search {

// Adds the FTS5 function phrase_counts(), which returns what ScopedBm25 needs of a matching row.
bool register_phrase_counts(fts5_api* api);

class ScopedBm25 {
 public:
  explicit ScopedBm25(std::int64_t items) : items_(static_cast<double>(items)) {}

  // Must be called for every matching row of the subtree before the first score.
  void count(std::string_view phrase_counts);
  double score(std::string_view phrase_counts);

 private:
  void read(std::string_view phrase_counts);

  double items_;
  double matches_ = 0;
  double tokens_ = 0;                // of the matches
  std::vector<double> frequencies_;  // how many items contain each phrase
  std::vector<int> row_;             // its tokens, and then the occurrences of each phrase
};

}  // namespace rejoin::node::search
