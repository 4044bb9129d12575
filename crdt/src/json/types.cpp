#include "json/types.h"

#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>

#include "json/sorted_sets.h"
#include "json/values.h"

namespace rejoin {

using nlohmann::json;

namespace {

bool is_int64(const json& wanted) {
  if (!wanted.is_number_unsigned()) return wanted.is_number_integer();
  return wanted.get<std::uint64_t>() <= std::uint64_t{std::numeric_limits<std::int64_t>::max()};
}

}  // namespace

bool is_tree(const json& wanted) {
  return wanted.is_object() && wanted.size() == 1 && wanted.contains(tree_member) &&
         wanted[tree_member].is_array();
}

Type type_for(const json& wanted, std::optional<Type> shown) {
  if (scored_members_of(wanted)) return Type::sorted_set;
  const bool scalar = is_scalar(wanted);
  const Type plain = scalar              ? Type::reg
                     : wanted.is_array() ? Type::list
                     : is_tree(wanted)   ? Type::tree
                                         : Type::map;
  if (!shown) return plain;
  switch (*shown) {
    case Type::reg:
    case Type::max_register:
    case Type::min_register:
      return scalar ? *shown : plain;
    case Type::multi_register:
      return wanted.is_array() && wanted.size() == 1 && is_scalar(wanted[0]) ? *shown : plain;
    case Type::counter:
    case Type::bounded_counter:
      return is_int64(wanted) ? *shown : plain;
    case Type::enable_flag:
    case Type::disable_flag:
      return wanted.is_boolean() ? *shown : plain;
    case Type::set:
    case Type::remove_wins_set:
    case Type::log:
      return wanted.is_array() ? *shown : plain;
    case Type::text:
      return wanted.is_string() ? *shown : plain;
    case Type::map:
    case Type::list:
    case Type::tree:
    case Type::sorted_set:
    case Type::element:
      break;
  }
  return plain;
}

}  // namespace rejoin
