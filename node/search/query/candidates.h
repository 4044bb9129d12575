// The items that a query has found, their order, and the cursor that continues after one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace rejoin::node::search {

struct Candidate {
  double score = 0;
  std::string term = {};  // by which it is sorted; empty if it has none
  std::string key = {};
  std::int64_t id = 0;
  std::int64_t digest = 0;
};

// By score, then by term, then by key.
struct CandidateOrder {
  bool is_descending = false;
  bool operator()(const Candidate& a, const Candidate& b) const;
};

struct PageCursor {
  Candidate last;
  std::size_t passed = 0;  // hits on the pages so far

  static std::optional<PageCursor> parse(const std::string& text);  // throws Failure
  std::string text() const;
};

// Keeps the first `count` of the candidates that come after `after`, which may be null.
class BestCandidates {
 public:
  BestCandidates(std::size_t count, CandidateOrder order, const Candidate* after)
      : count_(count), order_(order), after_(after) {}

  std::size_t size() const { return heap_.size(); }
  std::size_t missing() const { return count_ - heap_.size(); }
  bool may_take(double score) const { return missing() > 0 || score >= heap_.front().score; }
  void offer(Candidate candidate);
  std::vector<Candidate> sorted() &&;

 private:
  std::size_t count_;
  CandidateOrder order_;
  const Candidate* after_;
  std::vector<Candidate> heap_;
};

}  // namespace rejoin::node::search
