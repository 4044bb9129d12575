// /v1/attachments: the content of attachments as plain HTTP bodies (docs/how-to/attachments.md).
#pragma once

#include <string>

#include "server/http/exchange.h"
#include "server/state/request.h"

namespace rejoin::node {

// POST uploads, and GET downloads. Returns the JSON response that is still to be sent, or null.
// `token` is checked again during a long transfer.
Response serve_attachment(HttpExchange& exchange, ClientSession& session, std::string token);

}  // namespace rejoin::node
