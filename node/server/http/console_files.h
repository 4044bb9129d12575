// console/page, which cmake/RejoinConsole.cmake builds into the library.
#pragma once

#include <string_view>

namespace rejoin::node {

class HttpExchange;

extern const std::string_view console_page;
extern const std::string_view console_logo;

// They are the same at every node, and tell nothing of it.
void send_console_page(HttpExchange& exchange);
void send_console_logo(HttpExchange& exchange);

}  // namespace rejoin::node
