// All operations of `apply`, collected from the files that declare them.
#pragma once

#include <vector>

#include "server/operations/scope.h"

namespace rejoin::node {

const std::vector<Operation>& operation_table();
std::vector<Operation> typed_operations();  // texts, trees, sorted sets, rights and expiry
std::vector<Operation> agent_operations();

}  // namespace rejoin::node
