// What a request says though it is not as it should be: so that who sent it learns what is wrong.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

// The "id" of a request that is not JSON, as far as it can be told. Null where it cannot.
nlohmann::json id_of_malformed(std::string_view request);

// `invalid_argument` names the first text in `json`, or name of a member, that is not valid UTF-8.
Status check_texts(const nlohmann::json& json);

}  // namespace rejoin::node
