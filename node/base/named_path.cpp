#include "base/named_path.h"

#include <algorithm>
#include <utility>

#include "host/names.h"

namespace rejoin::node {

bool is_below_maps(const Path& path) {
  const auto is_a_map = [](const Step& step) { return step.type == Type::map; };
  return path.is_root() || std::all_of(path.steps().begin(), path.steps().end() - 1, is_a_map);
}

NamedPath NamedPath::of_any_type(const Path& path) {
  NamedPath named(path);
  named.typed_ = !is_name(path);
  return named;
}

Result<NamedPath> NamedPath::parse(std::string_view text) {
  auto as_map = Path::parse(text, Type::map);
  auto as_register = Path::parse(text, Type::reg);
  if (!as_map) return as_map.error();
  if (!as_register) return as_register.error();
  NamedPath named;
  named.text_ = text;
  named.typed_ = *as_map == *as_register;
  named.path_ = *std::move(as_map);
  return named;
}

std::optional<Path> NamedPath::find(const Document& document) const {
  if (!typed_ || path_.is_root()) return find_named(document, path_);
  return document.exists(path_) ? std::optional(path_) : std::nullopt;
}

bool NamedPath::covers(const Path& path) const {
  if (!is_name(path_)) return path.starts_with(path_);
  return path.depth() >= path_.depth() && path.starts_with(path_.parent()) &&
         path.steps()[path_.depth() - 1].key == path_.steps().back().key;
}

}  // namespace rejoin::node
