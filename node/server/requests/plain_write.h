// The request that programs send by the thousand, read at a fraction of what parse_json() takes.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace rejoin::node {

// An `apply` with no other fields than these. It waits for nothing.
struct PlainWrite {  // NOLINT(bugprone-exception-escape): making a null throws nothing
  std::string space;
  std::string author;
  std::string note;
  nlohmann::json operations;
  nlohmann::json id;
  nlohmann::json once;  // null where there is none
};

// Its fields are as parse_json() reads them. False for other requests, for large or deep ones, and
// for wrong ones: what is wrong is for answer_admin_request() to say. The memory of what `write`
// held before is used again, so operations that are like the last ones allocate nothing.
bool read_plain_write(std::string_view line, PlainWrite& write);
// Any request, as parse_json() reads it; false for deep ones and wrong ones.
bool read_plain_json(std::string_view line, nlohmann::json& request);

}  // namespace rejoin::node
