// The fields of a JSON object that a client has sent.
#pragma once

#include <array>
#include <exception>
#include <initializer_list>

#include "base/named_path.h"
#include "rejoin/crdt/result.h"
#include "rejoin/crdt/value.h"
#include "server/requests/schema.h"

namespace rejoin::node {

// Ends a request, and becomes its response. It does not leave the server.
struct RequestError : std::exception {
  explicit RequestError(Error cause) : error(std::move(cause)) {}
  Error error;
};

[[noreturn]] inline void refuse(ErrorCode code, std::string message, std::string where = "") {
  throw RequestError(make_error(code, std::move(message), std::move(where)));
}

// Returns the value, or ends the request with the error.
template <class T>
T require(Result<T> result) {
  if (!result) throw RequestError(result.error());
  if constexpr (!std::is_void_v<T>) return *std::move(result);
}

// Null if it is missing, or if `object` is not an object.
const nlohmann::json& member_of(const nlohmann::json& object, std::string_view key);

// The object and the shape must outlive it.
class Fields {
 public:
  // Names the object in errors: "request", "operation 3".
  struct Name {
    const char* text;
    std::size_t number = 0;
  };
  // Throws RequestError unless the object has this shape, apart from the `ignored` members.
  Fields(const nlohmann::json& object, const Shape& shape, Name name,
         std::initializer_list<std::string_view> ignored = {});

  const Shape& shape() const { return shape_; }
  bool has(std::string_view key) const { return given_[index_of(key)] != nullptr; }
  // Throws unless exactly one of the two is given. Returns whether it is the first.
  bool has_first_of(std::string_view first, std::string_view second) const;
  // These return the default of a field that is not given.
  const nlohmann::json& any(std::string_view key) const;
  const std::string& text(std::string_view key) const {
    return any(key).get_ref<const std::string&>();
  }
  std::int64_t integer(std::string_view key) const { return any(key).get<std::int64_t>(); }
  bool boolean(std::string_view key) const { return any(key).get<bool>(); }
  // Negative numbers become huge ones, which a sequence refuses with its size.
  std::size_t position(std::string_view key) const {
    return static_cast<std::size_t>(integer(key));
  }
  template <class T>
  std::optional<T> optional(std::string_view key) const {
    return has(key) ? std::optional(any(key).get<T>()) : std::nullopt;
  }
  // The place of a word among the declared choices.
  std::size_t choice(std::string_view key) const;
  Value value(std::string_view key) const;
  double score(std::string_view key) const;
  // `last` is the type of a last step that names none.
  Path path(Type last = Type::map) const { return require(Path::parse(text("path"), last)); }
  NamedPath named_path() const { return require(NamedPath::parse(text("path"))); }

  void check(const Field& field, const nlohmann::json& given) const;
  [[noreturn]] void fail(std::string_view key, const std::string& problem) const;

 private:
  std::size_t index_of(std::string_view key) const;
  std::string name() const;

  const Shape& shape_;
  Name name_;
  std::array<const nlohmann::json*, 20> given_{};  // in the order of the shape
};

}  // namespace rejoin::node
