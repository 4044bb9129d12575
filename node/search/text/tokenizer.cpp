#include "search/text/tokenizer.h"

#include <sqlite3.h>
#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <utility>

namespace rejoin::node::search {
namespace {

using CodePoint = utf8proc_int32_t;
using CodeRange = std::pair<CodePoint, CodePoint>;

// Latin, Greek and Cyrillic accents; Hebrew and Arabic vowel points.
constexpr std::array<CodeRange, 6> accents{{{0x0300, 0x036F},
                                            {0x0591, 0x05BD},
                                            {0x05C1, 0x05C2},
                                            {0x064B, 0x065F},
                                            {0x1AB0, 0x1AFF},
                                            {0x1DC0, 0x1DFF}}};
// Thai and Lao, Myanmar, leading Hangul consonants, Khmer, and the Chinese and Japanese scripts.
constexpr std::array<CodeRange, 7> unspaced{{{0x0E00, 0x0EFF},
                                             {0x1000, 0x109F},
                                             {0x1100, 0x115F},
                                             {0x1780, 0x17FF},
                                             {0x2E80, 0x9FFF},
                                             {0xF900, 0xFAFF},
                                             {0x20000, 0x3FFFF}}};
constexpr CodeRange rest_of_hangul_syllable{0x1160, 0x11FF};

bool is_among(std::span<const CodeRange> ranges, CodePoint code) {
  return std::ranges::any_of(
      ranges, [&](const CodeRange& range) { return range.first <= code && code <= range.second; });
}

// Latin letters that Unicode does not decompose.
std::string_view plain_letters(CodePoint code) {
  switch (code) {
    case U'æ':
      return "ae";
    case U'œ':
      return "oe";
    case U'ø':
      return "o";
    case U'ł':
      return "l";
    case U'đ':
      return "d";
    case U'ı':
      return "i";
    default:
      return {};
  }
}

class Splitter {
 public:
  explicit Splitter(const std::function<bool(const Token&)>& visit) : visit_(visit) {}

  void split(std::string_view text) {
    for (; begin_ < text.size() && goes_on_; begin_ = end_) {
      end_ = begin_ + 1;
      const char c = text[begin_];
      if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) {
        add_to_word(c);
      } else if (c >= 'A' && c <= 'Z') {
        add_to_word(static_cast<char>(c - 'A' + 'a'));
      } else if (static_cast<std::uint8_t>(c) < 0x80) {
        finish();
      } else {
        decompose(text.substr(begin_));
      }
    }
    finish();
  }

 private:
  void decompose(std::string_view rest) {
    CodePoint code = 0;
    const auto size = utf8proc_iterate(reinterpret_cast<const std::uint8_t*>(rest.data()),
                                       static_cast<utf8proc_ssize_t>(rest.size()), &code);
    if (size <= 0) return finish();
    end_ = begin_ + static_cast<std::size_t>(size);
    if (code == 0x200B) return finish();  // a zero-width space separates; other ignorables do not
    constexpr int options =
        UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT | UTF8PROC_CASEFOLD | UTF8PROC_IGNORE;
    std::array<CodePoint, 32> parts{};  // the longest decomposition has 18
    // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): these are flags
    const auto flags = static_cast<utf8proc_option_t>(options);
    const auto count = utf8proc_decompose_char(code, parts.data(), parts.size(), flags, nullptr);
    for (utf8proc_ssize_t i = 0; i < std::min(count, std::ssize(parts)); ++i) add(parts[i]);
  }

  void add(CodePoint code) {
    const utf8proc_category_t category = utf8proc_category(code);
    const bool is_mark = category >= UTF8PROC_CATEGORY_MN && category <= UTF8PROC_CATEGORY_ME;
    std::array<std::uint8_t, 4> encoded{};
    const auto size = static_cast<std::size_t>(utf8proc_encode_char(code, encoded.data()));
    std::string_view bytes(reinterpret_cast<const char*>(encoded.data()), size);
    if (is_mark || is_among({&rest_of_hangul_syllable, 1}, code)) {
      if (!token_.folded.empty() && !is_among(accents, code)) token_.folded += bytes;
      token_.end = end_;
    } else if (category > UTF8PROC_CATEGORY_NO && category != UTF8PROC_CATEGORY_SO) {
      finish();
    } else if (category == UTF8PROC_CATEGORY_SO || is_among(unspaced, code)) {  // emoji too
      finish();
      token_ = {std::string(bytes), begin_, end_, true};
    } else {
      if (!plain_letters(code).empty()) bytes = plain_letters(code);
      for (const char c : bytes) add_to_word(c);
    }
  }

  void add_to_word(char c) {
    if (token_.is_character) finish();
    if (token_.folded.empty()) token_.begin = begin_;
    token_.folded += c;
    token_.end = end_;
  }

  void finish() {
    if (!token_.folded.empty() && goes_on_) goes_on_ = visit_(token_);
    token_.folded.clear();
    token_.is_character = false;
  }

  const std::function<bool(const Token&)>& visit_;
  Token token_;
  std::size_t begin_ = 0;  // of the current character
  std::size_t end_ = 0;
  bool goes_on_ = true;
};

int tokenize_for_fts5(Fts5Tokenizer*, void* context, int, const char* text, int size,
                      int (*emit)(void*, int, const char*, int, int, int)) try {
  int code = SQLITE_OK;
  tokenize({text, static_cast<std::size_t>(size)}, [&](const Token& token) {
    code = emit(context, 0, token.folded.data(), static_cast<int>(token.folded.size()),
                static_cast<int>(token.begin), static_cast<int>(token.end));
    return code == SQLITE_OK;
  });
  return code == SQLITE_DONE ? SQLITE_OK : code;
} catch (const std::bad_alloc&) {
  return SQLITE_NOMEM;
}

}  // namespace

void tokenize(std::string_view text, const std::function<bool(const Token&)>& visit) {
  Splitter(visit).split(text);
}

bool register_tokenizer(fts5_api* api) {
  const auto create = [](void* context, const char**, int, Fts5Tokenizer** made) {
    *made = static_cast<Fts5Tokenizer*>(context);  // it has no state, but must not be null
    return SQLITE_OK;
  };
  fts5_tokenizer tokenizer{create, [](Fts5Tokenizer*) {}, tokenize_for_fts5};
  return api->xCreateTokenizer(api, "rejoin", api, &tokenizer, nullptr) == SQLITE_OK;
}

}  // namespace rejoin::node::search
