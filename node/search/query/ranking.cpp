#include "search/query/ranking.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <set>

#include "search/failure.h"
#include "search/text/scoped_bm25.h"

namespace rejoin::node::search {
namespace {

using Rows = IndexFile::Rows;

constexpr std::size_t page_limit_max = 10'000;
constexpr std::size_t page_offset_max = 100'000;
constexpr std::size_t graph_worth_from = 2000;  // vectors
// Quantization may swap close neighbours, so at least this many extra get their exact score.
constexpr std::size_t rescored_extra = 10;
constexpr std::int64_t text_ids_max = 4096;
constexpr double bm25_unit = 1e12;

void check_between(const char* name, std::size_t value, std::size_t low, std::size_t high) {
  if (value >= low && value <= high) return;
  fail(ErrorCode::out_of_range, std::string("\"") + name + "\" must be between " +
                                    std::to_string(low) + " and " + std::to_string(high));
}

// Independent sums let the compiler use vector instructions.
float dot_product(std::span<const float> a, const float* b) {
  std::array<float, 16> sums{};
  std::size_t i = 0;
  for (; i + sums.size() <= a.size(); i += sums.size()) {
    for (std::size_t lane = 0; lane < sums.size(); ++lane) sums[lane] += a[i + lane] * b[i + lane];
  }
  float sum = 0;
  for (; i < a.size(); ++i) sum += a[i] * b[i];
  for (const float part : sums) sum += part;
  return sum;
}

}  // namespace

Ranking::Ranking(const SearchQuery& query, const Layout& layout, IndexFile& file,
                 const VectorGraph& graph)
    : query_(query),
      file_(file),
      graph_(graph),
      filter_(query, layout),
      order_{query.descending},
      cursor_(PageCursor::parse(query.cursor)),
      vector_(query.vector) {
  check_between("limit", query.limit, 1, page_limit_max);
  check_between("offset", query.offset, 0, page_offset_max);
  check_between("candidates", query.candidates, 1, page_limit_max);
  if (!query.order.empty()) {
    check_field(layout, query.order);
    order_terms_ =
        filter_.required_range(query.order).value_or(Range::with_prefix(field_prefix(query.order)));
  }
  if (!query.text.empty()) {
    if (!layout.has_text) fail(ErrorCode::invalid_argument, "this index has no text");
    expression_ = match_expression(query.text, query.match, layout.stems_english);
    if (query.match == TextMatch::fts5) file.check_match(expression_.query);
  }
  if (!vector_.empty()) {
    if (layout.dimensions == 0) fail(ErrorCode::invalid_argument, "this index has no vectors");
    const std::string problem = normalize(vector_, layout.dimensions);
    if (!problem.empty()) fail(ErrorCode::invalid_argument, problem, "vector");
  }
}

bool Ranking::has_scores() const {
  return !vector_.empty() || (!query_.text.empty() && query_.order.empty());
}

std::vector<Candidate> Ranking::page() {
  const std::size_t count = query_.offset + query_.limit + 1;
  BestCandidates best(count, order_, cursor_ ? &cursor_->last : nullptr);
  if (vector_.empty()) {
    best = query_.text.empty() ? by_fields(best) : by_text(best);
  } else {
    const std::size_t passed = cursor_ ? cursor_->passed : 0;
    best = query_.text.empty() ? by_vector(best, passed + count) : by_both(best);
  }
  std::vector<Candidate> page = std::move(best).sorted();
  const auto skipped = static_cast<std::ptrdiff_t>(std::min(query_.offset, page.size()));
  page.erase(page.begin(), page.begin() + skipped);
  return page;
}

std::string Ranking::cursor_after(const Candidate& last) const {
  return PageCursor{last, (cursor_ ? cursor_->passed : 0) + query_.offset + query_.limit}.text();
}

// The row begins with an item's id, key, digest and terms.
std::optional<Candidate> Ranking::candidate(const Rows& row, double score) const {
  const std::vector<std::string_view> terms = unpack_terms(row.bytes(3));
  if (!filter_.accepts(row.bytes(1), terms)) return std::nullopt;
  Candidate found{score, {}, std::string(row.bytes(1)), row.integer(0), row.integer(2)};
  for (const std::string_view term : terms) {
    if (order_terms_.contains(term) && (found.term.empty() || query_.descending)) found.term = term;
  }
  return found;
}

// Returns whether the filter accepts the item.
bool Ranking::offer(std::int64_t id, double score, BestCandidates& best) {
  Rows row = file_.query("SELECT id, key, digest, terms FROM items WHERE id = ?", id);
  std::optional<Candidate> found = row.next() ? candidate(row, score) : std::nullopt;
  if (!found) return false;
  best.offer(*std::move(found));
  return true;
}

// Reads items in the order of the result until the page is full. Whenever that has taken four times
// as long again, it checks whether sorting the items of the narrowest condition is cheaper.
BestCandidates Ranking::by_fields(const BestCandidates& none) {
  BestCandidates best = none;
  std::size_t scanned = 0;
  std::size_t next_check = 32;
  const auto fills_page = [&](Rows& rows) {
    while (best.missing() > 0 && rows.next()) {
      std::optional<Candidate> found = candidate(rows, 0);
      // An item with several values is listed under each. Only the one that it is sorted by counts.
      if (found && rows.bytes(4) == found->term + found->key) best.offer(*std::move(found));
      if (++scanned < next_check) continue;
      next_check *= 4;
      const std::size_t ahead = scanned * best.missing() / std::max<std::size_t>(best.size(), 1);
      const auto ids = filter_.narrow(file_, static_cast<std::int64_t>(ahead));
      if (!ids) continue;
      best = none;
      for (const std::int64_t id : *ids) offer(id, 0, best);
      return true;
    }
    return best.missing() == 0;
  };

  const bool is_past_terms = cursor_ && cursor_->last.term.empty();
  const std::string last = cursor_ ? cursor_->last.term + cursor_->last.key : "";
  if (!query_.order.empty() && !is_past_terms) {
    Range rest = order_terms_;
    if (cursor_ && query_.descending) rest.high = std::min(rest.high, last);
    if (cursor_ && !query_.descending) rest.low = std::max(rest.low, last);
    Rows rows = file_.query(
        query_.descending ? "SELECT id, key, digest, terms, entry FROM entries CROSS JOIN items "
                            "ON id = item WHERE entry >= ? AND entry < ? ORDER BY entry DESC"
                          : "SELECT id, key, digest, terms, entry FROM entries CROSS JOIN items "
                            "ON id = item WHERE entry >= ? AND entry < ? ORDER BY entry",
        rest.low, rest.high);
    if (fills_page(rows) || filter_.required_range(query_.order)) return best;
  }
  const std::string first =
      is_past_terms ? std::max(filter_.scope().low, last) : filter_.scope().low;
  Rows rows = file_.query(
      "SELECT id, key, digest, terms, key FROM items WHERE key >= ? AND key < ? ORDER BY key",
      first, filter_.scope().high);
  fills_page(rows);
  return best;
}

BestCandidates Ranking::by_text(BestCandidates best) {
  if (expression_.query.empty()) return best;
  if (has_scores() && filter_.is_scoped()) return by_text_in_scope(std::move(best));
  const IndexFile::Text expression{expression_.query};
  const auto offer_all = [&](Rows rows) {
    while (rows.next()) {
      const double score = static_cast<double>(rows.integer(1)) / bm25_unit;
      if (best.may_take(score)) offer(rows.integer(0), score, best);
    }
  };
  const auto ids = filter_.narrow(file_, text_ids_max);
  if (ids && ids->empty()) return best;
  const std::int64_t is_scored = has_scores() ? 1 : 0;
  if (!ids) {
    offer_all(
        file_.query("SELECT rowid, iif(?, CAST(bm25(words) * -1e12 AS INTEGER), 0) FROM words "
                    "WHERE words MATCH ?",
                    is_scored, expression));
    return best;
  }
  // Most of the time goes into scores, so they are computed only for these items.
  const std::string listed = nlohmann::json(*ids).dump();
  offer_all(
      file_.query("SELECT rowid, iif(?, CAST(bm25(words) * -1e12 AS INTEGER), 0) FROM words WHERE "
                  "words MATCH ? "
                  "AND rowid BETWEEN ? AND ? AND +rowid IN (SELECT value FROM json_each(?))",
                  is_scored, expression, ids->front(), ids->back(), IndexFile::Text{listed}));
  return best;
}

BestCandidates Ranking::by_text_in_scope(BestCandidates best) {
  const Range& scope = filter_.scope();
  Rows items =
      file_.query("SELECT count(*), min(id), max(id) FROM items WHERE key >= ? AND key < ?",
                  scope.low, scope.high);
  if (!items.next() || items.integer(0) == 0) return best;
  const auto matches = [&](const std::string& expression) {
    return file_.query(
        "SELECT rowid, phrase_counts(words) FROM words WHERE words MATCH ? AND rowid BETWEEN ? AND "
        "? "
        "AND +rowid IN (SELECT id FROM items WHERE key >= ? AND key < ?)",
        IndexFile::Text{expression}, items.integer(1), items.integer(2), scope.low, scope.high);
  };
  ScopedBm25 bm25(items.integer(0));
  for (Rows rows = matches(expression_.any_words); rows.next();) bm25.count(rows.bytes(1));
  for (Rows rows = matches(expression_.query); rows.next();) {
    const double score = bm25.score(rows.bytes(1));
    if (best.may_take(score)) offer(rows.integer(0), score, best);
  }
  return best;
}

// The best of an item's vectors counts.
double Ranking::similarity(const Rows& row, int column) {
  row.floats(column, numbers_);
  float best = -1;
  for (std::size_t at = 0; at < numbers_.size(); at += vector_.size()) {
    best = std::max(best, dot_product(vector_, &numbers_[at]));
  }
  return std::min(best, 1.0F);
}

// Widens the search in the graph until `wanted` items pass the filter, unless it is cheaper to
// compare all vectors, or those of the narrowest condition.
BestCandidates Ranking::by_vector(const BestCandidates& none, std::size_t wanted) {
  for (std::size_t breadth = std::max(query_.candidates, wanted + rescored_extra);; breadth *= 4) {
    BestCandidates best = none;
    const bool uses_graph = breadth * 4 < graph_.size();
    const std::int64_t unlinked = file_.number("SELECT max(id) FROM vectors") - graph_.last_row();
    const std::int64_t affordable = static_cast<std::int64_t>(breadth * 4) + unlinked / 2;
    if (const auto ids = filter_.narrow(file_, affordable)) {
      has_missed_graph_ = ids->size() >= graph_worth_from;
      for (const std::int64_t id : *ids) {
        Rows row = file_.query("SELECT data FROM vectors WHERE item = ?", id);
        if (!row.next()) continue;
        if (const double score = similarity(row, 0); best.may_take(score)) offer(id, score, best);
      }
      return best;
    }
    if (uses_graph && !search_graph(breadth, wanted, best)) continue;
    scan_vectors(uses_graph ? graph_.last_row() : 0, best);
    return best;
  }
}

bool Ranking::search_graph(std::size_t breadth, std::size_t wanted, BestCandidates& best) {
  std::set<std::int64_t> seen;
  std::size_t accepted = 0;
  for (const auto& [id, score_max] : graph_.nearest(vector_, breadth)) {
    if (accepted >= wanted + rescored_extra && !best.may_take(score_max)) break;
    if (!seen.insert(id).second) continue;
    Rows row = file_.query("SELECT item, data FROM vectors WHERE id = ?", id);
    if (!row.next()) continue;
    const double score = similarity(row, 1);
    if (!best.may_take(score) || offer(row.integer(0), score, best)) ++accepted;
  }
  return accepted >= wanted && best.missing() == 0;
}

void Ranking::scan_vectors(std::int64_t after_row, BestCandidates& best) {
  std::size_t compared = 0;
  for (Rows rows = file_.query("SELECT item, data FROM vectors WHERE id > ?", after_row);
       rows.next();) {
    const double score = similarity(rows, 1);
    compared += numbers_.size() / vector_.size();
    if (best.may_take(score)) offer(rows.integer(0), score, best);
  }
  has_missed_graph_ = compared >= graph_worth_from;
}

// The score is the mean of both, each scaled so that its ranking runs from 1 down to 0.
BestCandidates Ranking::by_both(BestCandidates best) {
  const std::size_t depth = std::max(query_.candidates, query_.limit);
  const BestCandidates none(depth, order_, nullptr);
  std::map<std::int64_t, Candidate> fused;
  const auto add = [&](const std::vector<Candidate>& ranking, double lowest) {
    for (const Candidate& one : ranking) {
      const double spread = ranking.front().score - lowest;
      const double scaled = spread > 0 ? (one.score - lowest) / spread : 1;
      const auto [found, is_new] = fused.try_emplace(one.id, one);
      found->second.score = (is_new ? 0 : found->second.score) + scaled / 2;
    }
  };
  const std::vector<Candidate> texts = by_text(none).sorted();
  add(texts, texts.size() == depth ? texts.back().score : 0);  // the rest do not match at all
  const std::vector<Candidate> vectors = by_vector(none, depth).sorted();
  if (!vectors.empty()) add(vectors, vectors.back().score);
  for (auto& [id, one] : fused) best.offer(std::move(one));
  return best;
}

std::vector<SnippetPart> Ranking::snippet(const Candidate& hit) {
  if (expression_.query.empty()) return {};
  Rows row = file_.query("SELECT mark_matches(words) FROM words WHERE words MATCH ? AND rowid = ?",
                         IndexFile::Text{expression_.query}, hit.id);
  return row.next() ? snippet_of(row.bytes(0)) : std::vector<SnippetPart>();
}

}  // namespace rejoin::node::search
