// Keeps secrets out of the process list, which all users of a machine can read.
#pragma once

#include <string>
#include <vector>

namespace rejoin::command {

// Returns the arguments after the program's name, and overwrites the originals that may contain a
// secret. Overwriting too many only changes what `ps` displays.
std::vector<std::string> take_arguments(int argc, char** argv);

}  // namespace rejoin::command
