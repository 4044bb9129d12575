// Finds the nodes behind a DNS name. These calls block, and may be made from any thread.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/result.h"
#include "rejoin/transport/zmq_transport.h"

namespace rejoin::transport {

// A ZmqTransport answers this message with the prefix and its node's name.
inline constexpr std::string_view name_request = "rejoin.name?";
inline constexpr std::string_view name_answer_prefix = "rejoin.name=";

// Whether it is "tcp://HOST:PORT", or the name of SRV records, such as "_peer._tcp.example.org".
bool is_discoverable(const std::string& name);

// Returns an endpoint for each A and AAAA record of the host, or of each target of the SRV records.
Result<std::vector<std::string>> resolve_endpoints(const std::string& name);

// Asks the nodes at these endpoints for their names, all at once. It presents the name and keys in
// `options`, and expects the keys of `any_node`, with one `timeout` for each of them. An endpoint's
// error is `invalid_argument` if the keys do not match.
using NodeNames = std::map<std::string, Result<std::string>>;
NodeNames ask_names(const ZmqOptions& options, const std::vector<std::string>& endpoints,
                    std::chrono::milliseconds timeout);

}  // namespace rejoin::transport
