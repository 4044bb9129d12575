// Splits text into words, ignoring case, accents and compatibility forms. In scripts that are
// written without spaces each character is a token, and a word is found as a phrase.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace rejoin::node::search {

struct Token {
  // A run of ordinary letters and digits, or of signs such as ™, ² and ½.
  struct Part {
    std::size_t begin = 0;  // bytes of `folded`
    std::size_t size = 0;
    bool is_sign = false;
  };

  std::string folded;
  std::size_t begin = 0;  // bytes of the text
  std::size_t end = 0;
  bool is_character = false;
  std::vector<Part> parts = {};  // none if it is a character
};

// Stops when `visit` returns false.
void tokenize(std::string_view text, const std::function<bool(const Token&)>& visit);

}  // namespace rejoin::node::search
