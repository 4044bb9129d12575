// The parts of `rejoin backup` that use S3. Both return an exit code.
#pragma once

#include <string>

#include "encryption_flags.h"
#include "running_node.h"

namespace rejoin::command {

int upload_to_s3(const RunningNode& running, bool full, bool takes_over,
                 const EncryptionFlags& encryption);
// An empty `url` means the configured one.
int list_in_s3(const std::string& config_file, const std::string& url);

}  // namespace rejoin::command
