// The outcome of a request, and its form as JSON.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "rejoin/crdt/id.h"

namespace rejoin::node {

struct Reply {  // NOLINT(bugprone-exception-escape): a null JSON value throws nothing
  struct Commit {
    Dot dot;  // its sequence is 0 if nothing was written
    std::string token;
  };

  nlohmann::json fields = {};  // the command's own, or "error"; null if there are none
  std::optional<Commit> commit = {};
  nlohmann::json id = {};  // of the request; null if it has none

  bool is_ok() const { return !fields.contains("error"); }
};

nlohmann::json reply_json(Reply reply);
// The text of reply_json(), and a newline.
std::string reply_line(Reply reply);

}  // namespace rejoin::node
