// Asking a person at a terminal.
#pragma once

#include <string>

namespace rejoin::command {

// Prints what is about to happen, and asks whether to continue. Returns false without asking if no
// person typed the command: in a script, from another program, or without a terminal.
bool is_confirmed(const std::string& sentence);

}  // namespace rejoin::command
