// Runs a query on an index file (docs/internals/search.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "search/index/index_file.h"
#include "search/index/vector_graph.h"
#include "search/query/candidates.h"
#include "search/query/filter.h"
#include "search/text/text_query.h"

namespace rejoin::node::search {

// Everything throws Failure. The constructor validates the query, which must outlive it.
class Ranking {
 public:
  Ranking(const SearchQuery& query, const Layout& layout, IndexFile& file,
          const VectorGraph& graph);

  // The candidates of the page, and one more if there is another page.
  std::vector<Candidate> page();
  std::string cursor_after(const Candidate& last) const;
  bool has_scores() const;
  std::vector<SnippetPart> snippet(const Candidate& hit);
  // Whether the query compared so many vectors one by one that it should use the graph.
  bool has_missed_graph() const { return has_missed_graph_; }

 private:
  std::optional<Candidate> candidate(const IndexFile::Rows& row, double score) const;
  bool offer(std::int64_t id, double score, BestCandidates& best);
  BestCandidates by_fields(const BestCandidates& none);
  BestCandidates by_text(BestCandidates best);
  BestCandidates by_text_in_scope(BestCandidates best);
  BestCandidates by_vector(const BestCandidates& none, std::size_t wanted);
  BestCandidates by_both(BestCandidates best);
  bool search_graph(std::size_t breadth, std::size_t wanted, BestCandidates& best);
  void scan_vectors(std::int64_t after_row, BestCandidates& best);
  double similarity(const IndexFile::Rows& row, int column);

  const SearchQuery& query_;
  IndexFile& file_;
  const VectorGraph& graph_;
  const Filter filter_;
  const CandidateOrder order_;
  const std::optional<PageCursor> cursor_;
  Range order_terms_;
  MatchExpression expression_;
  std::vector<float> vector_;
  std::vector<float> numbers_;  // of the row that is being compared
  bool has_missed_graph_ = false;
};

}  // namespace rejoin::node::search
