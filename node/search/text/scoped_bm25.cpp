#include "search/text/scoped_bm25.h"

#include <sqlite3.h>

#include <algorithm>
#include <cmath>
#include <cstring>
#include <new>

namespace rejoin::node::search {
namespace {

void phrase_counts(const Fts5ExtensionApi* api, Fts5Context* row, sqlite3_context* result, int,
                   sqlite3_value**) try {
  std::vector<int> counts(1 + static_cast<std::size_t>(api->xPhraseCount(row)));
  int instances = 0;
  int code = api->xColumnSize(row, 0, counts.data());
  if (code == SQLITE_OK) code = api->xInstCount(row, &instances);
  for (int i = 0; code == SQLITE_OK && i < instances; ++i) {
    int phrase = 0;
    int column = 0;
    int offset = 0;
    code = api->xInst(row, i, &phrase, &column, &offset);
    ++counts[1 + static_cast<std::size_t>(phrase)];
  }
  if (code != SQLITE_OK) return sqlite3_result_error_code(result, code);
  // NOLINTNEXTLINE(performance-no-int-to-ptr): SQLite defines the constant so
  sqlite3_result_blob64(result, counts.data(), counts.size() * sizeof(int), SQLITE_TRANSIENT);
} catch (const std::bad_alloc&) {
  sqlite3_result_error_nomem(result);
}

}  // namespace

bool register_phrase_counts(fts5_api* api) {
  return api->xCreateFunction(api, "phrase_counts", nullptr, phrase_counts, nullptr) == SQLITE_OK;
}

void ScopedBm25::read(std::string_view phrase_counts) {
  row_.resize(phrase_counts.size() / sizeof(int));
  std::memcpy(row_.data(), phrase_counts.data(), phrase_counts.size());
  frequencies_.resize(row_.size());
}

void ScopedBm25::count(std::string_view phrase_counts) {
  read(phrase_counts);
  ++matches_;
  tokens_ += row_[0];
  for (std::size_t i = 1; i < row_.size(); ++i) frequencies_[i] += row_[i] > 0 ? 1 : 0;
}

// The constants are FTS5's. The 1 in the logarithm keeps weights positive in a small subtree.
double ScopedBm25::score(std::string_view phrase_counts) {
  constexpr double k1 = 1.2;
  constexpr double b = 0.75;
  read(phrase_counts);
  const double saturation = k1 * (1 - b + b * row_[0] * matches_ / std::max(tokens_, 1.0));
  double sum = 0;
  for (std::size_t i = 1; i < row_.size(); ++i) {
    if (row_[i] == 0) continue;
    const double weight = std::log1p((items_ - frequencies_[i] + 0.5) / (frequencies_[i] + 0.5));
    sum += weight * row_[i] * (k1 + 1) / (row_[i] + saturation);
  }
  return sum;
}

}  // namespace rejoin::node::search
