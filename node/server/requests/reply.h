// The outcome of a request, and its form as JSON.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "rejoin/crdt/id.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

// From this size on, the JSON of a request or response is handled on the thread pool.
inline constexpr std::size_t large_json_bytes = 64U << 10;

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

nlohmann::json error_json(const Error& error);
nlohmann::json reply_json(Reply reply);
// The text of reply_json(), and a newline.
std::string reply_line(Reply reply);
// The response to a request that was not run.
std::string refusal_line(std::string_view code, std::string_view message);

}  // namespace rejoin::node
