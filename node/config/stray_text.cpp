#include "config/stray_text.h"

#include <algorithm>
#include <array>
#include <span>
#include <vector>

#include "config/spellings.h"

namespace rejoin::node {
namespace {

// With the typographic quotes and the no-break space that come with text copied from a document.
constexpr std::array stray_quotes{"\"", "'", "\u201C", "\u201D", "\u2018", "\u2019"};
constexpr std::array stray_blanks{" ", "\t", "\r", "\n", "\u00A0"};

bool has_inline_comment(std::string_view text) {
  return text.starts_with("# ") || text.find(" #") != std::string_view::npos ||
         text.find("\t#") != std::string_view::npos;
}

// The parts of a value that lose their own quotes and white space.
std::vector<std::string_view> items_in_value(std::string_view text, ConfigKey::Kind kind) {
  using Kind = ConfigKey::Kind;
  if (kind != Kind::list && kind != Kind::tables && kind != Kind::names) return {text};
  std::vector<std::string_view> items;
  while (!text.empty()) {
    const std::size_t end =
        std::min(text.find_first_of(kind == Kind::names ? ",\n=" : ",\n"), text.size());
    items.push_back(bare_value(text.substr(0, end)));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return items;
}

}  // namespace

std::optional<std::string> stray_text_warning(const std::string& variable, std::string_view value,
                                              ConfigKey::Kind kind) {
  const std::string_view bare = bare_value(value);
  // A # is deliberate within quotes, and within JSON or TOML.
  const auto offset = static_cast<std::size_t>(bare.data() - value.data());
  const bool was_quoted = offset > 0 && (value[offset - 1] == '"' || value[offset - 1] == '\'');
  const bool is_structured = bare.starts_with('{') || bare.starts_with('[');
  if (!was_quoted &&
      has_inline_comment(is_structured ? bare.substr(bare.find_last_of("]}") + 1) : bare)) {
    return variable +
           " seems to end in a comment (# ...), which becomes part of the value; in an env file, "
           "put comments on their own lines";
  }
  if (is_structured) return std::nullopt;

  const std::vector<std::string_view> items = items_in_value(bare, kind);
  const auto has_at_an_end = [&](std::span<const char* const> marks) {
    return std::ranges::any_of(items, [&](std::string_view item) {
      return std::ranges::any_of(
          marks, [&](const char* mark) { return item.starts_with(mark) || item.ends_with(mark); });
    });
  };
  if (has_at_an_end(stray_quotes)) {
    return variable +
           " starts or ends with a quotation mark, which becomes part of the value; remove it "
           "unless it is intended";
  }
  if (has_at_an_end(stray_blanks)) {
    return variable +
           " starts or ends with white space or a carriage return, which becomes part of the "
           "value; remove it unless it is intended";
  }
  return std::nullopt;
}

}  // namespace rejoin::node
