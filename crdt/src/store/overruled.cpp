#include "store/overruled.h"

#include <algorithm>

namespace rejoin {

bool OverruledElements::contains(std::size_t position) const {
  return std::ranges::binary_search(positions, position);
}

std::size_t OverruledElements::position_of(std::size_t index) const {
  const auto after = std::ranges::partition_point(positions, [&](const std::size_t& position) {
    return position - static_cast<std::size_t>(&position - positions.data()) <= index;
  });
  return index + static_cast<std::size_t>(after - positions.begin());
}

std::size_t OverruledElements::index_of(std::size_t position) const {
  return position - static_cast<std::size_t>(std::ranges::lower_bound(positions, position) -
                                             positions.begin());
}

}  // namespace rejoin
