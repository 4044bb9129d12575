// Paths as people write them: the last step may leave its type out.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/path.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

// Whether all steps but the last are maps.
bool is_below_maps(const Path& path);

// What a path names. Without a type in its last step that is whatever is under the name: of several
// children the one that JSON shows.
class NamedPath {
 public:
  NamedPath() = default;
  explicit NamedPath(Path typed) : text_(typed.to_string()), path_(std::move(typed)) {}
  // If the path ends in an entry of a map whose type is map, it names that entry with any type.
  static NamedPath of_any_type(const Path& path);
  static Result<NamedPath> parse(std::string_view text);

  const std::string& text() const { return text_; }  // as it was written
  bool is_typed() const { return typed_; }           // the root is
  // With the type of the last step where it has one, and a map where it has none.
  const Path& path() const { return path_; }
  // The deepest path that is at or above everything that it may name.
  Path enclosing() const { return typed_ ? path_ : path_.parent(); }
  // What is there; nothing when nothing is.
  std::optional<Path> find(const Document& document) const;
  // Everything that it may name, whether or not it is there; in order.
  std::vector<Path> places() const;
  // Whether `path` is at or below what this names.
  bool covers(const Path& path) const;

 private:
  std::string text_ = "/";
  Path path_;
  bool typed_ = true;
};

}  // namespace rejoin::node
