// From a user's text to an FTS5 query, and from FTS5's highlighted text to a snippet.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/search.h"

namespace rejoin::node::search {

struct MatchExpression {
  std::string query;      // empty if the text has no words
  std::string any_words;  // has the same phrases, and matches where any of them occurs
};

// Throws Failure.
MatchExpression match_expression(const std::string& text, TextMatch match, bool is_english);

// In `highlighted`, each match is between the bytes 0xFE and 0xFF, which UTF-8 never contains.
std::vector<SnippetPart> snippet_of(std::string_view highlighted);

}  // namespace rejoin::node::search
