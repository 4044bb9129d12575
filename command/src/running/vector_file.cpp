#include "vector_file.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <string_view>
#include <utility>

#include "json_lines.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/text_file.h"

namespace rejoin::command {
namespace {

constexpr std::string_view npy_magic = "\x93NUMPY";
constexpr std::string_view zip_magic = "PK\x03\x04";
constexpr std::size_t npy_length_max = 1U << 20;  // the node checks the exact limit

Error not_a_vector(const std::string& problem, const std::string& path) {
  return make_error(ErrorCode::malformed,
                    problem + "; --vector needs one vector, as a JSON array or a .npy file", path);
}

std::uint64_t unsigned_from(std::string_view bytes, bool is_big_endian) {
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const char byte = bytes[is_big_endian ? i : bytes.size() - 1 - i];
    number = number << 8 | static_cast<unsigned char>(byte);
  }
  return number;
}

// An IEEE 754 number of 2, 4 or 8 bytes.
double float_from(std::string_view bytes, bool is_big_endian) {
  const std::uint64_t bits = unsigned_from(bytes, is_big_endian);
  if (bytes.size() == 8) return std::bit_cast<double>(bits);
  if (bytes.size() == 4) return std::bit_cast<float>(static_cast<std::uint32_t>(bits));
  const int exponent = static_cast<int>(bits >> 10 & 0x1F);
  if (exponent == 0x1F) return NAN;
  const auto significand = static_cast<double>((bits & 0x3FF) | (exponent == 0 ? 0 : 0x400));
  return std::ldexp((bits & 0x8000) == 0 ? significand : -significand, std::max(exponent, 1) - 25);
}

// The header is a Python dict. Returns the text between the next delimiters after a key.
std::string npy_header_value(std::string_view header, std::string_view key, char open, char close) {
  const std::size_t begin = header.find(open, header.find(':', header.find(key)));
  if (begin == std::string_view::npos) return {};
  return std::string(header.substr(begin + 1, header.find(close, begin + 1) - begin - 1));
}

// The n of a shape (n,) or (1, n), and otherwise 0.
std::size_t npy_row_length(std::string_view shape) {
  if (shape.ends_with(',')) shape.remove_suffix(1);
  while (shape.starts_with("1,")) shape.remove_prefix(shape.starts_with("1, ") ? 3 : 2);
  std::size_t length = 0;
  return std::from_chars(shape.begin(), shape.end(), length).ptr == shape.end() ? length : 0;
}

// The format is described in the documentation of numpy.lib.format.
Result<nlohmann::json> vector_from_npy(std::string_view bytes, const std::string& path) {
  const Error truncated = not_a_vector("is a truncated NumPy file", path);
  constexpr std::size_t header_size_at = 8;  // after the magic string and the version
  if (bytes.size() < header_size_at + 4) return truncated;
  const std::size_t width = bytes[npy_magic.size()] == 1 ? 2 : 4;
  const std::uint64_t header_size = unsigned_from(bytes.substr(header_size_at, width), false);
  bytes.remove_prefix(header_size_at + width);
  if (bytes.size() < header_size) return truncated;
  const std::string_view header = bytes.substr(0, header_size);
  bytes.remove_prefix(header_size);

  const std::string type = npy_header_value(header, "'descr'", '\'', '\'');
  const std::string shape = npy_header_value(header, "'shape'", '(', ')');
  const bool is_big_endian = type.starts_with('>');
  const std::string kind = is_big_endian || type.starts_with('<') ? type.substr(1) : type;
  if (kind != "f2" && kind != "f4" && kind != "f8") {
    return not_a_vector("is a NumPy array of dtype '" + type + "', not of floats", path);
  }
  const std::size_t length = npy_row_length(shape);
  if (length == 0) return not_a_vector("is a NumPy array of shape (" + shape + ")", path);
  const auto size = static_cast<std::size_t>(kind[1] - '0');
  if (bytes.size() / size < length) return truncated;
  if (bytes.size() > length * size) {
    return not_a_vector("has more data after its first NumPy array", path);
  }
  if (length > npy_length_max) {
    return not_a_vector("has " + std::to_string(length) + " numbers, too many for an index", path);
  }
  nlohmann::json vector = nlohmann::json::array();
  for (std::size_t at = 0; at < bytes.size(); at += size) {
    const double number = float_from(bytes.substr(at, size), is_big_endian);
    if (!std::isfinite(number)) return not_a_vector("contains NaN or infinity", path);
    vector.push_back(number);
  }
  return vector;
}

Result<nlohmann::json> vector_from_json(std::string_view text, const std::string& path) {
  if (is_json_lines(text)) return not_a_vector("is JSON Lines with several values", path);
  auto parsed = parse_json(text);
  if (!parsed) return not_a_vector(parsed.error().message + ", at " + parsed.error().where, path);
  nlohmann::json* vector = &*parsed;
  while (vector->is_array() && !vector->empty() && vector->front().is_array()) {
    if (vector->size() > 1) {
      return not_a_vector("is a nested array with " + std::to_string(vector->size()) + " rows",
                          path);
    }
    vector = &vector->front();
  }
  if (!vector->is_array() && !vector->contains("$bytes")) {
    return not_a_vector(std::string("contains a JSON ") + vector->type_name(), path);
  }
  return std::move(*vector);
}

}  // namespace

Result<nlohmann::json> read_vector_file(const std::string& path) {
  auto bytes = node::read_input(path);
  if (!bytes) return bytes.error();
  if (bytes->starts_with(npy_magic)) return vector_from_npy(*bytes, path);
  if (bytes->starts_with(zip_magic)) {
    return not_a_vector("is a ZIP archive, such as a .npz or PyTorch file", path);
  }
  const auto text = node::to_utf8(*std::move(bytes), path);
  if (!text) return not_a_vector("is neither Unicode text nor a NumPy file", path);
  return vector_from_json(*text, path);
}

}  // namespace rejoin::command
