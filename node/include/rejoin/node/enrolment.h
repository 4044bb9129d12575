// A new device's side of its enrolment (docs/how-to/fleets.md).
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "rejoin/crdt/result.h"
#include "rejoin/transport/wss_options.h"

namespace rejoin::node {

// What a device needs for its configuration.
struct Enrolment {
  struct Hub {
    std::string endpoint;
    std::string public_key;
  };
  std::string name;
  std::string cluster;
  std::map<std::string, Hub> hubs;
  std::vector<std::string> read;  // patterns of spaces
  std::vector<std::string> write;
  std::vector<std::string> write_with_history = {};  // those of `write` whose history the hub keeps
};

// Registers `public_key` with the hub that issued the token (NodeHandle::invite_device). It can be
// repeated with the same key. Errors: `malformed` for a damaged token, `expired` for one that has
// expired or was used or withdrawn, `timeout` if the hub does not answer.
Result<Enrolment> enrol(const std::string& token, const std::string& public_key,
                        std::chrono::milliseconds timeout, const transport::WssOptions& wss = {});

}  // namespace rejoin::node
