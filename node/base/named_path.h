// Paths as people write them: the last step may leave its type out.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/path.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

// Whether all steps but the last are maps.
bool is_below_maps(const Path& path);

// What a path names. Without a type in its last step that is the value of the name. With one, it is
// the value of that type, even if another has superseded it. Watches and the history follow the
// name in both cases.
class NamedPath {
 public:
  NamedPath() = default;
  explicit NamedPath(Path typed) : text_(typed.to_string()), path_(std::move(typed)) {}
  // If the path ends in an entry of a map, it names that entry with any type.
  static NamedPath of_any_type(const Path& path);
  static Result<NamedPath> parse(std::string_view text);

  const std::string& text() const { return text_; }  // as it was written
  bool is_typed() const { return typed_; }           // the root is
  // With the type of the last step where it has one, and a map where it has none.
  const Path& path() const { return path_; }
  // The deepest path that is at or above everything that it may name.
  Path enclosing() const { return is_name(path_) ? path_.parent() : path_; }
  // What is there; nothing when nothing is.
  std::optional<Path> find(const Document& document) const;
  // Everything that it may name, whether or not it is there; in order.
  std::vector<Path> places() const { return with_every_type(path_); }
  // Whether `path` is at or below what this names.
  bool covers(const Path& path) const;

 private:
  std::string text_ = "/";
  Path path_;
  bool typed_ = true;
};

}  // namespace rejoin::node
