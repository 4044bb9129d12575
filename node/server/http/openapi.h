// The table of commands as an OpenAPI 3.1 description.
#pragma once

#include <string>

namespace rejoin::node {

const std::string& openapi_text();

}  // namespace rejoin::node
