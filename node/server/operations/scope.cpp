// Finds each operation, checks its fields, and runs it.
#include "server/operations/scope.h"

#include <algorithm>

#include "rejoin/crdt/reserved.h"
#include "rejoin/node/history.h"

namespace rejoin::node {

namespace {

Status apply_operation(Scope& scope, const nlohmann::json& object, std::size_t number) {
  const nlohmann::json& name = member_of(object, "op");
  static const Shape envelope("op: text");
  if (!name.is_string()) (void)Fields(object, envelope, {"operation", number});  // throws
  const auto& wanted = name.get_ref<const std::string&>();
  const auto is_valid = [&](const Operation& one) { return scope.is_root || !one.needs_root; };
  for (const Operation& operation : scope.request.operations) {
    if (operation.name != wanted || !is_valid(operation)) continue;
    const Fields fields(object, operation.fields, {"operation", number}, {"op"});
    Operand operand{scope, fields};
    if (!operation.types.empty()) operand.locate(operation.types);
    return operation.run(operand);
  }
  std::string all;
  for (const Operation& one : scope.request.operations) {
    if (is_valid(one)) all.append(all.empty() ? "" : ", ").append(one.name);
  }
  return make_error(ErrorCode::invalid_argument,
                    "operation " + std::to_string(number) + ": \"" + wanted +
                        "\" is not a valid operation here; expected one of " + all);
}

}  // namespace

void Operand::check_not_reserved(const Path& path) const {
  if (!scope.is_root || path.is_root()) return;
  if (!is_node_map(path.steps().front().key.contents()) && !is_hidden(path.steps())) return;
  refuse(ErrorCode::invalid_argument, "this path is reserved for internal use", path.to_string());
}

void Operand::locate(std::span<const Type> types) {
  const Path path = fields.path(types.front());
  if (path.is_root()) refuse(ErrorCode::invalid_argument, "the path must name a child of the root");
  check_not_reserved(path);
  const Step& last = path.steps().back();
  if (!is_below_maps(path) || !last.key.is_string()) {
    refuse(ErrorCode::wrong_type, "every step but the last must be a map", path.to_string());
  }
  if (std::ranges::count(types, last.type) == 0) {
    refuse(ErrorCode::wrong_type,
           "the operation does not apply to a " + std::string(to_string(last.type)),
           path.to_string());
  }
  parent = scope.map.at(path.parent());
  name = last.key.as_string();
  type = last.type;
}

Status apply_all(Scope scope, const nlohmann::json& operations) {
  if (!operations.is_array()) {
    return make_error(ErrorCode::invalid_argument, "\"ops\" must be an array of operations");
  }
  std::size_t number = 0;
  for (const nlohmann::json& operation : operations) {
    if (auto applied = apply_operation(scope, operation, ++number); !applied) return applied;
    if (scope.request.is_repeated) break;
  }
  return {};
}

}  // namespace rejoin::node
