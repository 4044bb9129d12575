// The error of every call that reaches a node after it has stopped.
#pragma once

#include <string>
#include <utility>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

inline Error node_stopped(std::string where = {}) {
  return make_error(ErrorCode::closed, "the node has stopped", std::move(where));
}

}  // namespace rejoin::node
