// Operations with what may keep them from being done: conditions, and that they were done before.
#pragma once

#include <optional>
#include <string>

#include "server/operations/calls.h"

namespace rejoin::node {

// The transaction of an `apply`, and what came of it.
struct GuardedWrite {
  const nlohmann::json& operations;
  const nlohmann::json* conditions = nullptr;
  std::optional<Call> call = {};

  DoneCall done = {};
  bool is_repeated = false;
  std::optional<std::string> unmet = {};

  void start_over() {
    done = {};
    is_repeated = false;
    unmet.reset();
  }
  Status operator()(Transaction& transaction);
};

}  // namespace rejoin::node
