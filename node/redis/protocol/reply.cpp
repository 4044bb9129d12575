#include "redis/protocol/reply.h"

#include <array>
#include <charconv>

#include "redis/protocol/command_error.h"
#include "redis/protocol/numbers.h"

namespace rejoin::node::redis {

void Reply::check_room(std::size_t bytes) const {
  if (out_.size() - begin_ + bytes <= bytes_max_) return;
  throw ReplyTooLarge("ERR the reply would exceed " + std::to_string(bytes_max_) +
                      " bytes; read the data in smaller parts");
}

void Reply::expect(std::uint64_t elements) const {
  constexpr std::size_t element_bytes_min = 6;
  check_room(elements > bytes_max_ / element_bytes_min ? bytes_max_ + 1
                                                       : elements * element_bytes_min);
}

void Reply::header(char type, std::int64_t number) {
  std::array<char, 24> line{type};
  char* end = std::to_chars(line.begin() + 1, line.end() - 2, number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  out_.append(line.data(), static_cast<std::size_t>(end - line.data()));
}

void Reply::status(std::string_view text) {
  out_ += '+';
  out_ += text;
  out_ += "\r\n";
}

void Reply::error(std::string_view text) {
  out_ += '-';
  for (const char c : text) out_ += c == '\r' || c == '\n' ? ' ' : c;
  out_ += "\r\n";
}

void Reply::bulk(std::string_view bytes) {
  check_room(bytes.size());
  header('$', static_cast<std::int64_t>(bytes.size()));
  out_ += bytes;
  out_ += "\r\n";
}

void Reply::verbatim(std::string_view text, std::string_view format) {
  if (!is_resp3_) return bulk(text);
  check_room(text.size());
  std::string prefix(format.substr(0, 3));
  prefix.resize(3, ' ');
  prefix += ':';
  header('=', static_cast<std::int64_t>(prefix.size() + text.size()));
  out_.append(prefix).append(text).append("\r\n");
}

void Reply::big_number(std::string_view digits) {
  if (!is_resp3_) return bulk(digits);
  check_room(digits.size());
  out_.append("(").append(digits).append("\r\n");
}

void Reply::boolean(bool value) {
  if (!is_resp3_) return integer(value ? 1 : 0);
  out_ += value ? "#t\r\n" : "#f\r\n";
}

void Reply::real(double value) {
  if (!is_resp3_) return bulk(format_double(value));
  out_.append(",").append(format_double(value)).append("\r\n");
}

void Reply::null() { out_ += is_resp3_ ? "_\r\n" : "$-1\r\n"; }
void Reply::null_array() { out_ += is_resp3_ ? "_\r\n" : "*-1\r\n"; }

void Reply::map(std::size_t pairs) {
  if (!is_resp3_) return array(2 * pairs);
  header('%', static_cast<std::int64_t>(pairs));
}

void Reply::encoded(std::string_view replies) {
  check_room(replies.size());
  out_ += replies;
}

}  // namespace rejoin::node::redis
