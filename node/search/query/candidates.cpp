#include "search/query/candidates.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <tuple>

#include "rejoin/crdt/base64.h"
#include "rejoin/crdt/codec.h"
#include "search/failure.h"

namespace rejoin::node::search {

bool CandidateOrder::operator()(const Candidate& a, const Candidate& b) const {
  if (a.score != b.score) return a.score > b.score;
  if (a.term.empty() != b.term.empty()) return b.term.empty();
  const auto order = std::tie(a.term, a.key) <=> std::tie(b.term, b.key);
  return is_descending && !a.term.empty() ? order > 0 : order < 0;
}

std::optional<PageCursor> PageCursor::parse(const std::string& text) {
  if (text.empty()) return std::nullopt;
  const std::string bytes = base64url_decode(text).value_or("");
  Reader in(bytes);
  PageCursor cursor;
  cursor.passed = in.varint_at_most(UINT32_MAX);
  cursor.last.score = std::bit_cast<double>(in.fixed64());
  cursor.last.term = in.bytes(bytes.size());
  cursor.last.key = in.bytes(bytes.size());
  if (!in.ok() || !in.at_end() || std::isnan(cursor.last.score)) {
    fail(ErrorCode::invalid_argument, "the cursor is not one that a search has returned");
  }
  return cursor;
}

std::string PageCursor::text() const {
  std::string bytes;
  Writer out(bytes);
  out.varint(passed);
  out.fixed64(std::bit_cast<std::uint64_t>(last.score));
  out.bytes(last.term);
  out.bytes(last.key);
  return base64url_encode(bytes);
}

void BestCandidates::offer(Candidate candidate) {
  if (after_ != nullptr && !order_(*after_, candidate)) return;
  if (missing() == 0) {
    if (!order_(candidate, heap_.front())) return;
    std::ranges::pop_heap(heap_, order_);
    heap_.pop_back();
  }
  heap_.push_back(std::move(candidate));
  std::ranges::push_heap(heap_, order_);
}

std::vector<Candidate> BestCandidates::sorted() && {
  std::ranges::sort_heap(heap_, order_);
  return std::move(heap_);
}

}  // namespace rejoin::node::search
