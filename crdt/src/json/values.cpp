#include "json/values.h"

#include <charconv>
#include <cmath>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "json/numbers.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/base64.h"
#include "rejoin/crdt/json.h"

namespace rejoin {
namespace {

// In a document, a number that is kept by its text is bytes that begin so: every node takes those.
constexpr std::string_view number_mark = "\xFFnumber ";

Value value_of_number(std::string_view text) {
  return Value::bytes(std::string(number_mark).append(text));
}

// Where a value is such a number. One of 64 bits without a sign is, too.
std::optional<std::string_view> number_text(std::string_view bytes) {
  if (!bytes.starts_with(number_mark)) return std::nullopt;
  bytes.remove_prefix(number_mark.size());
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(bytes.data(), bytes.data() + bytes.size(), number);
  const bool is_unsigned = error == std::errc() && end == bytes.data() + bytes.size() &&
                           number > std::uint64_t{std::numeric_limits<std::int64_t>::max()} &&
                           bytes[0] != '0';
  return is_unsigned || needs_text(bytes) ? std::optional(bytes) : std::nullopt;
}

nlohmann::json json_of_number(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error == std::errc() && end == text.data() + text.size()) return number;
  return nlohmann::json{{number_member, std::string(text)}};
}

// The scalar that an object of value_to_json() stands for.
std::optional<Value> wrapped_value(const nlohmann::json& object) {
  if (object.size() != 1 || !object.begin()->is_string()) return std::nullopt;
  const std::string& name = object.begin().key();
  if (!name.starts_with('$')) return std::nullopt;
  const auto& text = object.begin()->get_ref<const std::string&>();
  if (name == bytes_member) {
    const std::optional<std::string> bytes = base64_decode(text);
    return bytes && !number_text(*bytes) ? std::optional(Value::bytes(*bytes)) : std::nullopt;
  }
  if (name == number_member && needs_text(text)) return value_of_number(text);
  if (name == double_member) {
    constexpr double infinity = std::numeric_limits<double>::infinity();
    if (text == "nan") return Value(std::numeric_limits<double>::quiet_NaN());
    if (text == "inf") return Value(infinity);
    if (text == "-inf") return Value(-infinity);
  }
  return std::nullopt;
}

}  // namespace

bool is_scalar(const nlohmann::json& json) {
  return !json.is_array() && (!json.is_object() || wrapped_value(json).has_value());
}

Result<Value> value_from_json(const nlohmann::json& scalar) {
  using nlohmann::json;
  switch (scalar.type()) {
    case json::value_t::null:
      return Value();
    case json::value_t::boolean:
      return Value(scalar.get<bool>());
    case json::value_t::number_integer:
      return Value(scalar.get<std::int64_t>());
    case json::value_t::number_unsigned:
      if (scalar.get<std::uint64_t>() > std::uint64_t{std::numeric_limits<std::int64_t>::max()}) {
        return value_of_number(std::to_string(scalar.get<std::uint64_t>()));
      }
      return Value(scalar.get<std::int64_t>());
    case json::value_t::number_float:
      return Value(scalar.get<double>());
    case json::value_t::string:
      return Value(scalar.get_ref<const std::string&>());
    case json::value_t::binary: {
      const auto& binary = scalar.get_binary();
      return Value::bytes({reinterpret_cast<const char*>(binary.data()), binary.size()});
    }
    case json::value_t::object:
      if (std::optional<Value> value = wrapped_value(scalar)) return *std::move(value);
      break;
    case json::value_t::array:
      break;
    case json::value_t::discarded:
      return make_error(ErrorCode::invalid_argument, "the JSON could not be parsed");
  }
  return make_error(ErrorCode::wrong_type, "expected a scalar value, got an array or an object");
}

Result<std::vector<Value>> to_values(const nlohmann::json& array) {
  std::vector<Value> values;
  values.reserve(array.size());
  for (const nlohmann::json& element : array) {
    Result<Value> value = value_from_json(element);
    if (!value.ok()) return std::move(value).error();
    values.push_back(*std::move(value));
  }
  return values;
}

nlohmann::json value_to_json(const Value& value) {
  using nlohmann::json;
  switch (value.kind()) {
    case Value::Kind::null:
      return nullptr;
    case Value::Kind::boolean:
      return value.as_bool();
    case Value::Kind::integer:
      return value.as_integer();
    case Value::Kind::real: {
      const double v = value.as_real();
      if (std::isnan(v)) return json{{double_member, "nan"}};
      if (std::isinf(v)) return json{{double_member, v < 0 ? "-inf" : "inf"}};
      return v;
    }
    case Value::Kind::string:
      return std::string(value.as_string());
    case Value::Kind::bytes:
      if (const auto number = number_text(value.as_bytes())) return json_of_number(*number);
      return json{{bytes_member, base64_encode(value.as_bytes())}};
  }
  assertion_failed("known kind", __FILE__, __LINE__);
}

}  // namespace rejoin
