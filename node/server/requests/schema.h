// The declared types of requests and responses. They are written in a small notation:
//
//   fields   name: type, optional?: type, with_default: type = 10
//   type     text | 'word' | [element] | <value of a map> | {fields} | a name from schema.cpp
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace rejoin::node {

struct Field {  // NOLINT(bugprone-exception-escape): a null JSON value throws nothing
  enum class Check : std::uint8_t { none, string, integer, boolean, array, strings, choice };

  std::string name;
  std::string kind = {};  // the type as it is written; "text" for a choice of words
  bool is_needed = true;
  nlohmann::json otherwise = {};  // null if there is no default
  nlohmann::json schema = {};     // JSON Schema
  Check check = Check::none;      // of this level; whoever reads a nested object checks that

  bool is_text() const { return check == Check::string || check == Check::choice; }
};

class Shape {
 public:
  Shape(const std::string& fields);  // a mistake in them is asserted
  Shape(const char* fields) : Shape(std::string(fields)) {}

  const std::vector<Field>& fields() const { return fields_; }
  const Field* find(std::string_view name) const;
  nlohmann::json schema() const;

 private:
  std::vector<Field> fields_;
};

// The JSON Schema of every named type but "operation", which comes from the operations.
nlohmann::json named_schemas();
// The fields of a named type that is an object.
Shape named_shape(std::string_view name);

}  // namespace rejoin::node
