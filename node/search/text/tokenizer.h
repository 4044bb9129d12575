// Splits text into words, ignoring case, accents and compatibility forms. In scripts that are
// written without spaces each character is a token, and a word is found as a phrase.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

struct fts5_api;

namespace rejoin::node::search {

struct Token {
  std::string folded;
  std::size_t begin = 0;  // bytes of the text
  std::size_t end = 0;
  bool is_character = false;
};

// Stops when `visit` returns false.
void tokenize(std::string_view text, const std::function<bool(const Token&)>& visit);

// Makes it available to FTS5 as "rejoin".
bool register_tokenizer(fts5_api* api);

}  // namespace rejoin::node::search
