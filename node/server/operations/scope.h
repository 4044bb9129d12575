// How the operations of `apply` are declared, and what they work on.
#pragma once

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "server/operations/coordination.h"
#include "server/operations/results.h"
#include "server/reads/reading.h"
#include "server/requests/fields.h"

namespace rejoin::node {

struct Operation;

// The state of one request.
struct Applying {
  const std::vector<Operation>& operations;  // all that exist, because some contain others
  Transaction& transaction;
  OperationResults& results;
  Coordination& needs;
  Reading reading = {};
  bool is_repeated = false;  // nothing of it is to be written, because it was before
};

// The map at which the paths of operations begin.
struct Scope {
  Applying& request;
  MapRef map;
  bool is_root;
};

// One operation of a request. The last three members are what its "path" names.
struct Operand {
  Scope& scope;
  const Fields& fields;
  MapRef parent = {};
  std::string name = {};
  Type type = Type::map;

  // Sets them from the path, which must have one of these types; the first is the default.
  void locate(std::span<const Type> types);
  // Throws for the paths that the node reserves.
  void check_not_reserved(const Path& path) const;
  Transaction& transaction() const { return scope.request.transaction; }
  Status return_value(const char* key, nlohmann::json value) const {
    scope.request.results.emplace_back().value[key] = std::move(value);
    return {};
  }
};

struct Operation {
  std::string_view name;
  std::vector<Type> types;  // if there are any, the operand is located before `run`
  Shape fields;
  Status (*run)(Operand&);  // may throw RequestError
  bool needs_root = false;  // it cannot be used inside a list element or a tree node
};

Status apply_all(Scope scope, const nlohmann::json& operations);

}  // namespace rejoin::node
