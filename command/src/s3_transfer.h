// What the commands that use S3 share.
#pragma once

#include <iostream>
#include <string>
#include <string_view>

#include "progress_line.h"
#include "rejoin/node/s3_backup.h"

namespace rejoin::command {

inline bool is_s3_url(std::string_view text) { return text.starts_with("s3://"); }

// Shows progress on `line`, which must outlive the hooks, and retries on stderr.
inline node::TransferHooks hooks_for(ProgressLine& line) {
  node::TransferHooks hooks;
  hooks.on_progress = [&line](std::uint64_t done, std::uint64_t total) { line.show(done, total); };
  hooks.on_retry = [last = std::string()](const Error& error) mutable {
    if (error.where == last) return;
    last = error.where;
    std::cerr << "retrying: " << error.message << '\n';
  };
  return hooks;
}

}  // namespace rejoin::command
