// The fields of a JSON object that somebody sent.
#pragma once

#include <chrono>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rejoin/crdt/path.h"
#include "rejoin/crdt/result.h"
#include "rejoin/crdt/value.h"

namespace rejoin::node {

inline constexpr std::int64_t timeout_ms_default = 10'000;

// Null where it is missing, or `object` is none.
const nlohmann::json& member_of(const nlohmann::json& object, std::string_view key);

// Takes the fields one by one. The first that is missing or of the wrong type is remembered, and
// later calls give empty values: take everything, then look at finish(). The object must outlive
// it.
class JsonFields {
 public:
  // `what` names the object in errors ("request", "operation 3").
  JsonFields(const nlohmann::json& object, std::string what);
  // What stands in the place of fields that are missing must outlive it, too.
  JsonFields(const nlohmann::json& object, std::string what, const nlohmann::json& defaults);

  bool has(const char* key) const;
  std::string string(const char* key);
  std::string string(const char* key, const std::string& otherwise);
  std::int64_t integer(const char* key);
  std::int64_t integer(const char* key, std::int64_t otherwise);
  bool boolean(const char* key);
  bool boolean(const char* key, bool otherwise);
  Value value(const char* key);
  std::vector<Value> values(const char* key);         // an array
  std::vector<std::string> strings(const char* key);  // an array; empty when it is left out
  const nlohmann::json& array(const char* key);
  // A path as Path::to_string writes it, `last` where its last step names no type. The second form:
  // the root when it is left out.
  Path path(const char* key, Type last);
  Path path_or_root(const char* key);
  // "timeout_ms".
  std::chrono::milliseconds timeout();
  // Any JSON; null when it is missing, which is an error.
  const nlohmann::json& any(const char* key);

  // One of these words; the first when it is left out.
  template <class Meaning, std::size_t count>
  Meaning choice(const char* key, const std::pair<std::string_view, Meaning> (&words)[count]) {
    if (!has(key)) return words[0].second;
    const std::string said = string(key);
    std::string all;
    for (const auto& [word, meaning] : words) {
      if (word == said) return meaning;
      all.append(all.empty() ? "one of " : ", ").append(word);
    }
    wrong(key, all.c_str());
    return words[0].second;
  }
  // What was made of a field, or its error as the field's.
  template <class T>
  T take(Result<T> made) {
    if (made) return *std::move(made);
    fail(std::move(made).error());
    return {};
  }

  void fail(Error error);
  bool ok() const { return !error_; }
  // The first error; or, when there was none, a field that nobody took.
  Status finish();

 private:
  const nlohmann::json* find(const char* key, bool required);
  void wrong(const char* key, const char* expected);

  const nlohmann::json& object_;
  std::string what_;
  const nlohmann::json& defaults_;
  std::vector<const nlohmann::json*> taken_;  // members of the object
  std::optional<Error> error_;
};

}  // namespace rejoin::node
