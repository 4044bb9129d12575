// The last write of each client, so that it can be repeated without being done twice. It is noted
// in the write's own event: no crash keeps the one without the other.
//
//   /rejoin.calls/register:<client>        its number, how many results it had and, if the writer's
//                                          clock was behind, the time according to its peers
//                 map:<client>/<path>/<n>  its n-th result, under the path that this is content of
//                 multi_register:          written when clients were last looked at to be forgotten
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "server/operations/operations.h"
#include "server/requests/fields.h"

namespace rejoin::node {

// A client is forgotten when it has not written for so long, and so many others have since.
inline constexpr std::chrono::milliseconds calls_kept_for = std::chrono::hours(1);
inline constexpr std::size_t calls_kept_min = 256;
inline constexpr std::size_t client_bytes_max = 64;

struct Call {
  std::string client;
  std::int64_t number = 0;
};
// The field "once". Throws RequestError.
Call call_of(const nlohmann::json& once);

struct DoneCall {
  Dot event;
  OperationResults results;
};
// Nothing where it was not done. `expired` where the client has made a later one.
Result<std::optional<DoneCall>> recall(const MapView& root, const Call& call);
// To be the last write of its transaction, whose dot names the event.
Status remember(MapRef root, const Call& call, const OperationResults& results,
                std::int64_t now_ms);

}  // namespace rejoin::node
