// Makes a node independent of later changes of the working directory.
#pragma once

#include <string>

#include "rejoin/api/options.h"

namespace rejoin::node {

// Resolves the options' relative file names against `working_directory`.
void make_paths_absolute(NodeOptions& options, const std::string& working_directory);

}  // namespace rejoin::node
