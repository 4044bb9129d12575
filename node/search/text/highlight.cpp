#include "search/text/highlight.h"

#include <sqlite3.h>

#include <algorithm>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include "search/text/tokenizer.h"

namespace rejoin::node::search {
namespace {

using TokenRun = std::pair<int, int>;  // the first and the last

// In order, with those that overlap joined.
int matching_runs(const Fts5ExtensionApi* api, Fts5Context* row, std::vector<TokenRun>& runs) {
  int instances = 0;
  int code = api->xInstCount(row, &instances);
  for (int i = 0; code == SQLITE_OK && i < instances; ++i) {
    int phrase = 0;
    int column = 0;
    int first = 0;
    code = api->xInst(row, i, &phrase, &column, &first);
    const int last = first + api->xPhraseSize(row, phrase) - 1;
    if (!runs.empty() && first <= runs.back().second) {
      runs.back().second = std::max(runs.back().second, last);
    } else {
      runs.emplace_back(first, last);
    }
  }
  return code;
}

std::string with_marks(std::string_view text, const std::vector<TokenRun>& runs) {
  std::string marked;
  std::size_t copied = 0;
  const auto mark = [&](std::size_t at, char sign) {
    at = std::max(at, copied);  // one character can be several tokens
    marked.append(text.substr(copied, at - copied)) += sign;
    copied = at;
  };
  auto run = runs.begin();
  int position = 0;
  tokenize(text, [&](const Token& token) {
    if (run == runs.end()) return false;
    if (position == run->first) mark(token.begin, '\xFE');
    if (position++ == run->second) {
      mark(token.end, '\xFF');
      ++run;
    }
    return true;
  });
  return marked.append(text.substr(copied));
}

void mark_matches(const Fts5ExtensionApi* api, Fts5Context* row, sqlite3_context* result, int,
                  sqlite3_value**) try {
  std::vector<TokenRun> runs;
  const char* text = nullptr;
  int size = 0;
  int code = matching_runs(api, row, runs);
  if (code == SQLITE_OK) code = api->xColumnText(row, 0, &text, &size);
  if (code != SQLITE_OK) return sqlite3_result_error_code(result, code);
  const std::string marked = with_marks({text, static_cast<std::size_t>(size)}, runs);
  // NOLINTNEXTLINE(performance-no-int-to-ptr): SQLite defines the constant so
  sqlite3_result_blob64(result, marked.data(), marked.size(), SQLITE_TRANSIENT);
} catch (const std::bad_alloc&) {
  sqlite3_result_error_nomem(result);
}

}  // namespace

bool register_mark_matches(fts5_api* api) {
  return api->xCreateFunction(api, "mark_matches", nullptr, mark_matches, nullptr) == SQLITE_OK;
}

}  // namespace rejoin::node::search
