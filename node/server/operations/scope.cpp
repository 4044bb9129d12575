#include "doors/operations/scope.h"

#include "history/erasing/erasures.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin::node {

Status check_not_reserved(const Scope& scope, const Path& path) {
  if (!scope.is_root || path.is_root()) return {};
  if (path.steps().front().key.contents() != erasures_map && !is_hidden(path.steps())) return {};
  return make_error(ErrorCode::invalid_argument, "this path is reserved for internal use",
                    path.to_string());
}

Place place_of(Scope& scope, JsonFields& fields, Type otherwise, bool (*fits)(Type)) {
  Place place;
  const Path path = fields.path("path", otherwise);
  if (!fields.ok()) return place;
  if (path.is_root()) {
    fields.fail(make_error(ErrorCode::invalid_argument, "the path must name a child of the root"));
    return place;
  }
  if (auto free = check_not_reserved(scope, path); !free) {
    fields.fail(free.error());
    return place;
  }
  const Step& last = path.steps().back();
  if (!is_below_maps(path) || !last.key.is_string()) {
    fields.fail(make_error(ErrorCode::wrong_type, "every step but the last must be a map",
                           path.to_string()));
  } else if (!fits(last.type)) {
    fields.fail(make_error(ErrorCode::wrong_type,
                           "the operation does not apply to a " + std::string(to_string(last.type)),
                           path.to_string()));
  } else {
    place.parent = scope.map.at(path.parent());
    place.name = std::string(last.key.as_string());
    place.type = last.type;
  }
  return place;
}

std::size_t position(JsonFields& fields, const char* key) {
  return static_cast<std::size_t>(fields.integer(key));
}

}  // namespace rejoin::node
