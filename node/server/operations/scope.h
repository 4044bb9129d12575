// What all operations of `apply` have at hand.
#pragma once

#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "doors/operations/admin_operations.h"
#include "doors/reads/reading.h"
#include "doors/requests/json_fields.h"

namespace rejoin::node {

// Of one request.
struct Applying {
  Transaction& transaction;
  OperationResults& results;
  Reading reading = {};
  bool is_repeated = false;  // nothing of it is to be written, because it was before
};

// Where operations are done: paths begin at the map.
struct Scope {
  Applying& request;
  MapRef map;
  bool is_root;
};

// A cell and the map that it is a child of.
struct Place {
  MapRef parent;
  std::string name;
  Type type = Type::map;
};

template <Type... types>
bool is_one_of(Type type) {
  return ((type == types) || ...);
}

// What the system keeps in a space is nobody else's to write.
Status check_not_reserved(const Scope& scope, const Path& path);
// The place that the field "path" names; `fits` says which types the operation is for.
Place place_of(Scope& scope, JsonFields& fields, Type otherwise, bool (*fits)(Type));
// Negative numbers come out as huge ones, which a sequence refuses with its size.
std::size_t position(JsonFields& fields, const char* key);

Status apply_all(Scope scope, const nlohmann::json& operations);

using NamedOperation = std::pair<std::string_view, Status (*)(Scope&, JsonFields&)>;
std::span<const NamedOperation> typed_operations();  // texts, trees, rights
// These two are for the root alone.
std::span<const NamedOperation> expiry_operations();
std::span<const NamedOperation> agent_operations();

}  // namespace rejoin::node
