// Operations with what may keep them from being done: conditions, and that they were done before.
#pragma once

#include <optional>
#include <string>

#include "server/operations/calls.h"
#include "server/operations/coordination.h"

namespace rejoin::node {

// The transaction of an `apply`, and what came of it.
struct GuardedWrite {
  const nlohmann::json& operations;
  const nlohmann::json* conditions = nullptr;
  std::optional<Call> call = {};
  bool is_exclusive = false;  // whatever its operations are

  DoneCall done = {};
  bool is_repeated = false;
  std::optional<std::string> unmet = {};
  Coordination needs = {};

  void start_over() {
    done = {};
    is_repeated = false;
    unmet.reset();
    needs = {};
  }
  Status operator()(Transaction& transaction);
};

}  // namespace rejoin::node
