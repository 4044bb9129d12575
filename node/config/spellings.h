// Maps the ordinary spellings of addresses and keywords to the forms that the node uses.
#pragma once

#include <string>
#include <string_view>

namespace rejoin::node {

struct NodeOptions;

// Changes ASCII letters only.
std::string lower_case(std::string_view text);

// Removes what editors and env files leave around a value: a byte order mark, white space, and one
// pair of quotes if the value contains no further such quote.
std::string_view bare_value(std::string_view text);

// Turns "host:7000" into "tcp://host:7000". Returns any other text unchanged.
std::string canonical_endpoint(std::string_view endpoint);

// Whether an endpoint covers all interfaces.
bool is_any_address(std::string_view endpoint);

// Whether the host of an endpoint or address is spelt as loopback. No name is resolved.
bool is_loopback(std::string_view endpoint);

// Rewrites endpoints, listen addresses, the log level and the log format. Text that it does not
// recognise is left for validate() to report.
void canonicalize(NodeOptions& options);

}  // namespace rejoin::node
