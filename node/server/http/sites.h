// Keeps the pages of other sites from reaching a node through somebody's browser.
#pragma once

#include <string_view>

#include "rejoin/api/options.h"

namespace rejoin::node {

// Of the header Host. A stranger can point his own name at the node, but no address or localhost.
bool is_own_host(const HttpConfig& config, std::string_view host);
// Of the header Origin: the node's own pages, be it behind a proxy that adds TLS, and those named.
bool is_welcome_origin(const HttpConfig& config, std::string_view origin, std::string_view host);

}  // namespace rejoin::node
