#include "search/text/tokenizer.h"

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

// Whether a character that folds to letters or digits is something else: a symbol, a fraction, a
// superscript or a subscript. Unassigned characters are signs, because most new ones are emoji.
bool is_sign(CodePoint code) {
  const utf8proc_property_t& property = *utf8proc_get_property(code);
  const bool is_letter =
      property.category >= UTF8PROC_CATEGORY_LU && property.category <= UTF8PROC_CATEGORY_LO;
  return (!is_letter && property.category != UTF8PROC_CATEGORY_ND) ||
         property.decomp_type == UTF8PROC_DECOMP_TYPE_SUPER ||
         property.decomp_type == UTF8PROC_DECOMP_TYPE_SUB || code == U'ℹ';
}

bool is_digit(char c) { return c >= '0' && c <= '9'; }

class Splitter {
 public:
  explicit Splitter(const std::function<bool(const Token&)>& visit) : visit_(visit) {}

  void split(std::string_view text) {
    for (; begin_ < text.size() && goes_on_; begin_ = end_) {
      end_ = begin_ + 1;
      const char c = text[begin_];
      is_sign_ = false;
      if ((c >= 'a' && c <= 'z') || is_digit(c)) {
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
    is_sign_ = is_sign(code);
    constexpr int options =
        UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT | UTF8PROC_CASEFOLD | UTF8PROC_IGNORE;
    std::array<CodePoint, 32> parts{};  // the longest decomposition has 18
    // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): these are flags
    const auto flags = static_cast<utf8proc_option_t>(options);
    const auto count = utf8proc_decompose_char(code, parts.data(), parts.size(), flags, nullptr);
    for (utf8proc_ssize_t i = 0; i < std::min(count, std::ssize(parts)); ++i) add(parts[i]);
    // A symbol ends the word before it, as in Foldbox™Pro. A subscript does not, as in H₂O.
    if (token_.parts.size() > 1 && utf8proc_category(code) == UTF8PROC_CATEGORY_SO) finish();
  }

  void add(CodePoint code) {
    const utf8proc_category_t category = utf8proc_category(code);
    const bool is_mark = category == UTF8PROC_CATEGORY_MN || category == UTF8PROC_CATEGORY_MC;
    const bool is_symbol = category == UTF8PROC_CATEGORY_SO;
    std::array<std::uint8_t, 4> encoded{};
    const auto size = static_cast<std::size_t>(utf8proc_encode_char(code, encoded.data()));
    std::string_view bytes(reinterpret_cast<const char*>(encoded.data()), size);
    if (is_mark || is_among({&rest_of_hangul_syllable, 1}, code)) {
      if (!token_.folded.empty() && !is_among(accents, code)) append(bytes);
      token_.end = end_;
    } else if (category == UTF8PROC_CATEGORY_ME ||  // such as a keycap
               (category > UTF8PROC_CATEGORY_NO && !is_symbol)) {
      finish();
    } else if ((is_symbol && code != U'®') || is_among(unspaced, code)) {  // ® is treated like ™
      finish();
      token_ = {std::string(bytes), begin_, end_, true};
    } else {
      if (!plain_letters(code).empty()) bytes = plain_letters(code);
      for (const char c : bytes) add_to_word(c);
    }
  }

  void add_to_word(char c) {
    const bool begins_part = token_.parts.empty() || token_.parts.back().is_sign != is_sign_;
    const bool follows_digit = !token_.folded.empty() && is_digit(token_.folded.back());
    // 10² is not 102.
    if (token_.is_character || (begins_part && follows_digit && is_digit(c))) finish();
    if (token_.folded.empty()) token_.begin = begin_;
    if (begins_part) token_.parts.push_back({token_.folded.size(), 0, is_sign_});
    token_.folded += c;
    ++token_.parts.back().size;
    token_.end = end_;
  }

  void append(std::string_view mark) {
    token_.folded += mark;
    if (!token_.parts.empty()) token_.parts.back().size += mark.size();
  }

  void finish() {
    if (!token_.folded.empty() && goes_on_) goes_on_ = visit_(token_);
    token_.folded.clear();
    token_.parts.clear();
    token_.is_character = false;
  }

  const std::function<bool(const Token&)>& visit_;
  Token token_;
  std::size_t begin_ = 0;  // of the current character
  std::size_t end_ = 0;
  bool is_sign_ = false;
  bool goes_on_ = true;
};

}  // namespace

void tokenize(std::string_view text, const std::function<bool(const Token&)>& visit) {
  Splitter(visit).split(text);
}

}  // namespace rejoin::node::search
