// Going through a large map in parts, between which the document may change.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/types/map.h"

namespace rejoin {

// The first `most` children, by name, whose names begin with `prefix` and are not
// less than `from`. O(children in memory + most), but consecutive pages share one pass over the
// children in memory. Evicted children stay evicted.
std::vector<Child> children_from(const MapView& map, std::string_view prefix, std::string_view from,
                                 std::size_t most);

// The first `most` names of maps in `map` that are greater than `after`, at the same cost.
std::vector<std::string> maps_after(const MapView& map, const std::optional<std::string>& after,
                                    std::size_t most);

// The names of at most `most` maps in `map`: the first ones, or those behind the map `after`. The
// order is this replica's own. New children come in front, so a walk meets once every map that is
// there all the time. Nothing where `after` is gone. O(children that it passes).
// A map with evicted children is walked by name instead. If children can be evicted or loaded
// during the walk, use maps_after(), whose order does not change.
std::optional<std::vector<std::string>> next_maps(const MapView& map,
                                                  const std::optional<std::string>& after,
                                                  std::size_t most);

}  // namespace rejoin
