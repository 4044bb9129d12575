// What of a list that is wanted is there already, and where.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <unordered_map>
#include <utility>
#include <vector>

namespace rejoin {

// Whether both say the same to the last bit: JSON's own comparison takes 1 for 1.0.
bool is_same(const nlohmann::json& shown, const nlohmann::json& wanted);

// Numbers JSON: what is_same() has the same number.
class ValueNumbering {
 public:
  std::size_t operator()(const nlohmann::json& one);

 private:
  std::unordered_multimap<std::uint64_t, std::pair<const nlohmann::json*, std::size_t>> known_;
};

// What becomes an element of a list.
struct ElementOrigin {
  static constexpr auto none = static_cast<std::size_t>(-1);
  std::size_t element = none;  // one that is there
  bool stays = false;          // it need not be moved
};

// Of the elements of a list that are wanted where others are, both numbered. Those of a longest
// common subsequence stay, and the others are taken from wherever the same is left.
std::vector<ElementOrigin> origins_of(const std::vector<std::size_t>& wanted,
                                      const std::vector<std::size_t>& here);

}  // namespace rejoin
