// What several commands of the admin socket say and ask, as JSON.
#pragma once

#include <cstddef>
#include <map>
#include <nlohmann/json.hpp>
#include <string>

#include "doors/requests/json_fields.h"
#include "doors/requests/named_path.h"
#include "monitoring/counters.h"
#include "rejoin/crdt/result.h"
#include "runtime/runtime.h"

namespace rejoin::node {

nlohmann::json error_json(const Error& error);
nlohmann::json dot_json(const Dot& dot);
nlohmann::json traffic_json(Runtime& runtime);
nlohmann::json storage_json(const StorageStatus& storage);
nlohmann::json space_json(const SpaceStatus& space);

template <class Counters, std::size_t count>
nlohmann::json counters_json(const Counters& counters,
                             const CounterField<Counters> (&fields)[count]) {
  nlohmann::json object = nlohmann::json::object();
  for (const auto& field : fields) object[field.name] = counters.*field.value;
  return object;
}

// Those that are open.
std::map<std::string, SpaceOptions> spaces_of(const Runtime& runtime);
// The space that a request names, which must be open.
std::string open_space_of(Runtime& runtime, JsonFields& fields);
// The field "path", or the root.
NamedPath named_path_of(JsonFields& fields);
CausalToken token_of(JsonFields& fields, const char* key);
Dot dot_of(JsonFields& fields);
// Runtime::wait(), ending early if the client's connection closes.
Status wait_for_client(Runtime& runtime, const std::string& space, Goal goal,
                       std::chrono::milliseconds timeout);
// How safe something is to be; what it is is filled in later.
Goal safety_of(JsonFields& fields);

}  // namespace rejoin::node
