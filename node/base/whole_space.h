// The guard against replacing a space by mistake: "/" + id is the root if the id is empty.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/map_walk.h"
#include "rejoin/node/history.h"

namespace rejoin::node {

// Fails unless the space has no data to lose. `remedy` names the explicit way to replace it.
inline Status check_nothing_to_replace(const MapView& root, std::string_view remedy) {
  constexpr std::size_t more_than_reserved = 8;
  const auto is_reserved = [](const Child& child) {
    return is_node_map(child.name) || is_hidden_name(child.name);
  };
  if (std::ranges::all_of(children_from(root, "", "", more_than_reserved), is_reserved)) return {};
  return make_error(
      ErrorCode::invalid_argument,
      "this would replace the whole space; if that is intended, " + std::string(remedy), "/");
}

}  // namespace rejoin::node
