#include "wording/printable.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "rejoin/crdt/json.h"
#include "rejoin/node/plain_text.h"
#include "wording/amounts.h"

namespace rejoin::simulation {
namespace {

std::string without_middle(std::string_view text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return std::string(text);
  const auto is_inside_character = [&](std::size_t at) {
    return at < text.size() && (static_cast<unsigned char>(text[at]) & 0xC0) == 0x80;
  };
  std::size_t head = bytes_max * 2 / 3;
  std::size_t tail = text.size() - (bytes_max - head);
  while (head > 0 && is_inside_character(head)) --head;
  while (is_inside_character(tail)) ++tail;
  return std::string(text.substr(0, head)).append("...").append(text.substr(tail));
}

}  // namespace

std::string printable(std::string_view text, std::size_t bytes_max) {
  return without_middle(node::plain_text(text), bytes_max);
}

std::string printable_value(const Value& value) {
  if (!value.is_bytes()) return printable(json_text(value_to_json(value)), printed_value_bytes_max);
  std::string text(value.as_bytes());
  std::ranges::replace_if(
      text, [](unsigned char c) { return c < ' ' || c > '~'; }, '.');
  return "b\"" + without_middle(text, printed_value_bytes_max * 3 / 4) + "\" (" +
         count_text(text.size(), "byte") + ')';
}

}  // namespace rejoin::simulation
