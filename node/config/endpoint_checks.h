// Finds the endpoints that a starting node would reject, by calling the code that it calls.
#pragma once

#include <string>
#include <vector>

#include "rejoin/api/options.h"

namespace rejoin::node {

// `options` have passed validate(), and the error has the same form. Each listener is opened for a
// moment on a free port, so the configured one may be in use or privileged. No peer is contacted.
Status check_endpoints(const NodeOptions& options, std::vector<std::string>& warnings);

// A node starts with any `overlay.advertise`; it is the other nodes that reject it.
void warn_of_unusable_advertise(const NodeOptions& options, std::vector<std::string>& warnings);

}  // namespace rejoin::node
