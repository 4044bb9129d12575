// Writes that a connection sends without waiting for their answers. Building JSON of each request
// and answer, and sending each answer alone, would cost several times what the commit does.
#pragma once

#include <string>
#include <string_view>

namespace rejoin::node {

class Runtime;

// Does some of the plain writes (requests/plain_write.h) with which `lines` begin, a transaction
// each, and takes them off. Gives a line for each, byte for byte what answer_admin_request() would
// say; none where the first is no such write, or has no end yet.
std::string answer_plain_writes(Runtime& runtime, std::string_view& lines);

}  // namespace rejoin::node
