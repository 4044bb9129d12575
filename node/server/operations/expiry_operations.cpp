// Operations that give and end expiries.
#include "doors/operations/scope.h"
#include "rejoin/crdt/expiry.h"

namespace rejoin::node {
namespace {

Status expire_path(Scope& scope, JsonFields& fields) {
  const Path path = fields.path("path", Type::map);
  const bool is_absolute = fields.has("at_ms");
  if (is_absolute == fields.has("in_ms")) {
    fields.fail(make_error(ErrorCode::invalid_argument,
                           "expire requires exactly one of \"in_ms\" and \"at_ms\""));
  }
  const std::chrono::milliseconds time(fields.integer(is_absolute ? "at_ms" : "in_ms"));
  if (auto taken = fields.finish(); !taken) return taken;
  if (auto free = check_not_reserved(scope, path); !free) return free;
  Transaction& transaction = scope.request.transaction;
  return is_absolute ? expire_at(transaction, path, WallTime(time))
                     : expire_after(transaction, path, time);
}

Status persist_path(Scope& scope, JsonFields& fields) {
  const Path path = fields.path("path", Type::map);
  if (auto taken = fields.finish(); !taken) return taken;
  if (auto free = check_not_reserved(scope, path); !free) return free;
  return persist(scope.request.transaction, path);
}

}  // namespace

std::span<const NamedOperation> expiry_operations() {
  static constexpr NamedOperation all[] = {{"expire", expire_path}, {"persist", persist_path}};
  return all;
}

}  // namespace rejoin::node
