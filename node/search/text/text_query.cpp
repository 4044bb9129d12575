#include "search/text/text_query.h"

#include <algorithm>
#include <set>

#include "rejoin/node/space_names.h"
#include "search/failure.h"
#include "search/text/tokenizer.h"

namespace rejoin::node::search {
namespace {

constexpr std::size_t query_bytes_max = 8192;
constexpr std::size_t snippet_bytes = 200;
constexpr std::size_t snippet_lead_bytes = 40;

// They occur in most English texts, so they would cost much time and add only noise to a ranking.
bool is_stop_word(const std::string& word) {
  constexpr std::string_view words =
      " a an and are as at be been but by did do does for from had has have he her his how i if in"
      " into is it its me my of on or our s she t that the their them they this to was we were what"
      " when where which who why with would you your ";
  return words.find(' ' + word + ' ') != std::string_view::npos;
}

std::string as_phrase(std::string_view text) {
  std::string phrase = "\"";
  for (const char c : text) phrase += c == '"' || c == '\0' ? ' ' : c;
  return phrase + '"';
}

// Without a dictionary, each two adjacent characters of an unspaced script count as a word. If all
// words must match, a whole run of characters does.
std::set<std::string> phrases_of(std::string_view text, const std::vector<Token>& tokens,
                                 TextMatch match) {
  std::set<std::string> phrases;
  const auto add = [&](const Token& first, const Token& last) {
    phrases.insert(as_phrase(text.substr(first.begin, last.end - first.begin)));
  };
  for (std::size_t first = 0, last = 0; first < tokens.size(); first = ++last) {
    while (last + 1 < tokens.size() && tokens[last].is_character && tokens[last + 1].is_character &&
           tokens[last + 1].begin <= tokens[last].end) {
      ++last;
    }
    if (match == TextMatch::all || first == last) {
      add(tokens[first], tokens[last]);
      continue;
    }
    for (std::size_t i = first; i < last; ++i) add(tokens[i], tokens[i + 1]);
  }
  return phrases;
}

bool is_continuation(char c) { return (static_cast<unsigned char>(c) & 0xC0) == 0x80; }

// The first match of the stretch that contains the most.
std::size_t densest_matches(std::string_view highlighted) {
  std::vector<std::size_t> matches;
  for (std::size_t i = 0; i < highlighted.size(); ++i) {
    if (highlighted[i] == '\xFE') matches.push_back(i);
  }
  std::size_t best = 0;
  std::size_t most = 0;
  for (std::size_t first = 0, last = 0; last < matches.size(); ++last) {
    while (matches[last] - matches[first] > snippet_bytes - 2 * snippet_lead_bytes) ++first;
    if (last - first + 1 <= most) continue;
    most = last - first + 1;
    best = matches[first];
  }
  return best;
}

// Moves a cut back to a space nearby, or else to the beginning of a character.
std::size_t cut_before(std::string_view text, std::size_t at) {
  if (at >= text.size()) return text.size();
  for (std::size_t i = at; i > 0 && at - i < snippet_lead_bytes / 2; --i) {
    if (text[i - 1] == ' ' || text[i - 1] == '\n') return i;
  }
  while (at > 0 && is_continuation(text[at])) --at;
  return at < snippet_lead_bytes / 2 ? 0 : at;
}

}  // namespace

MatchExpression match_expression(const std::string& text, TextMatch match, bool is_english) {
  if (text.size() > query_bytes_max) {
    fail(ErrorCode::limit_exceeded,
         "the text of a search can have at most " + std::to_string(query_bytes_max) + " bytes");
  }
  if (!is_valid_utf8(text)) fail(ErrorCode::invalid_argument, "the text is not valid UTF-8");
  if (match == TextMatch::fts5) {
    // A leading * would ask FTS5 for its own statistics.
    if (text.starts_with('*') || text.find('\0') != std::string::npos) {
      fail(ErrorCode::invalid_argument, "an FTS5 query cannot begin with * or contain NUL");
    }
    return {text, text};
  }
  std::vector<Token> tokens;
  tokenize(text, [&](const Token& token) {
    tokens.push_back(token);
    return true;
  });
  if (tokens.empty()) return {};
  if (match == TextMatch::phrase) return {as_phrase(text), as_phrase(text)};
  const auto is_noise = [](const Token& token) { return is_stop_word(token.folded); };
  if (match == TextMatch::any && is_english && !std::ranges::all_of(tokens, is_noise)) {
    std::erase_if(tokens, is_noise);
  }
  MatchExpression expression;
  for (const std::string& phrase : phrases_of(text, tokens, match)) {
    if (!expression.query.empty()) {
      expression.query += match == TextMatch::all ? " AND " : " OR ";
      expression.any_words += " OR ";
    }
    expression.query += phrase;
    expression.any_words += phrase;
  }
  return expression;
}

std::vector<SnippetPart> snippet_of(std::string_view highlighted) {
  const std::size_t match = densest_matches(highlighted);
  const bool is_whole = highlighted.size() <= snippet_bytes;
  const std::size_t begin =
      is_whole ? 0 : cut_before(highlighted, match - std::min(match, snippet_lead_bytes));
  const std::size_t end = cut_before(highlighted, begin + snippet_bytes);
  const std::size_t mark = highlighted.substr(0, begin).find_last_of("\xFE\xFF");
  std::vector<SnippetPart> parts;
  const auto append = [&](std::string_view text, bool is_match) {
    if (parts.empty() || parts.back().is_match != is_match) parts.push_back({"", is_match});
    parts.back().text += text;
  };
  if (begin > 0) append("…", false);
  bool is_match = mark != std::string_view::npos && highlighted[mark] == '\xFE';
  for (const char& c : highlighted.substr(begin, end - begin)) {
    if (c == '\xFE' || c == '\xFF') {
      is_match = c == '\xFE';
    } else {
      append({&c, 1}, is_match);
    }
  }
  if (end < highlighted.size()) append("…", false);
  return parts;
}

}  // namespace rejoin::node::search
