#include "server/requests/fields.h"

#include <algorithm>

#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/json.h"

namespace rejoin::node {

using nlohmann::json;

const json& member_of(const json& object, std::string_view key) {
  static const json none;
  const auto found = object.find(key);
  return found == object.end() ? none : *found;
}

Fields::Fields(const json& object, const Shape& shape, Name name,
               std::initializer_list<std::string_view> ignored)
    : shape_(shape), name_(name) {
  if (!object.is_object()) refuse(ErrorCode::malformed, this->name() + ": expected a JSON object");
  const std::string* unknown = nullptr;
  for (const auto& [key, given] : object.get_ref<const json::object_t&>()) {
    if (const Field* field = shape.find(key)) {
      given_.at(static_cast<std::size_t>(field - shape.fields().data())) = &given;
    } else if (unknown == nullptr && std::ranges::count(ignored, key) == 0) {
      unknown = &key;
    }
  }
  for (std::size_t i = 0; i < shape.fields().size(); ++i) {
    const Field& field = shape.fields()[i];
    if (given_.at(i) != nullptr) check(field, *given_[i]);
    if (given_[i] == nullptr && field.is_needed) fail(field.name, "is missing");
  }
  if (unknown != nullptr) fail(*unknown, "is not known here");
}

void Fields::check(const Field& field, const json& given) const {
  const auto expect = [&](bool holds, const char* what) {
    if (!holds) fail(field.name, std::string("must be ") + what);
  };
  switch (field.check) {
    case Field::Check::none:
      return;
    case Field::Check::string:
      return expect(given.is_string(), "a string");
    case Field::Check::integer:
      return expect(given.is_number_unsigned() ? given.get<std::uint64_t>() <= INT64_MAX
                                               : given.is_number_integer(),
                    "an integer of 64 bits");
    case Field::Check::boolean:
      return expect(given.is_boolean(), "true or false");
    case Field::Check::array:
      return expect(given.is_array(), "an array");
    case Field::Check::strings:
      return expect(given.is_array() && std::ranges::all_of(given, &json::is_string),
                    "an array of strings");
    case Field::Check::choice:
      std::string all;
      for (const json& word : field.schema["enum"]) {
        if (word == given) return;
        all.append(all.empty() ? "one of " : ", ").append(word.get_ref<const std::string&>());
      }
      return expect(false, all.c_str());
  }
}

std::string Fields::name() const {
  return name_.text + (name_.number == 0 ? "" : ' ' + std::to_string(name_.number));
}

void Fields::fail(std::string_view key, const std::string& problem) const {
  refuse(ErrorCode::invalid_argument, name() + ": \"" + std::string(key) + "\" " + problem);
}

std::size_t Fields::index_of(std::string_view key) const {
  const Field* field = shape_.find(key);
  REJOIN_ASSERT(field != nullptr);
  return static_cast<std::size_t>(field - shape_.fields().data());
}

const json& Fields::any(std::string_view key) const {
  const std::size_t index = index_of(key);
  return given_[index] != nullptr ? *given_[index] : shape_.fields()[index].otherwise;
}

bool Fields::has_first_of(std::string_view first, std::string_view second) const {
  if (has(first) != has(second)) return has(first);
  fail(first, (has(first) ? "cannot be combined with \"" : "is missing; give it or \"") +
                  std::string(second) + '"');
}

std::size_t Fields::choice(std::string_view key) const {
  const json& words = shape_.fields()[index_of(key)].schema["enum"];
  return static_cast<std::size_t>(std::find(words.begin(), words.end(), any(key)) - words.begin());
}

double Fields::score(std::string_view key) const {
  const std::optional<double> score = score_from_json(any(key));
  if (!score) fail(key, R"(must be a number, {"$double": "inf"} or {"$double": "-inf"})");
  return *score;
}

Value Fields::value(std::string_view key) const {
  auto value = value_from_json(any(key));
  if (!value) fail(key, R"(must be null, a boolean, a number, a string, or {"$bytes": ...})");
  return *std::move(value);
}

}  // namespace rejoin::node
