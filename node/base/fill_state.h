// How the engine tells the listeners that a space lacks its peers' data
// (engine/monitoring/fills.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

namespace rejoin::node {

enum class FillState : std::uint8_t {
  serving,
  waiting,  // hold the request and check again; this lasts for a few seconds at most
  filling,  // refuse the request; this is never the answer for a local client
};

// A local client has no other node to turn to, and a fill can take hours on a thin link. So it
// waits for a limited time, and once a space has been served to one, it stays available to all.
enum class FillClient : std::uint8_t { remote, local };

using FillCheck = std::function<FillState(const std::string& space, FillClient)>;  // thread-safe

inline constexpr std::chrono::milliseconds fill_check_interval{10};

inline std::string filling_message(const std::string& space) {
  return "the node is still copying the space " + space +
         " from its peers; retry, or use another node";
}

}  // namespace rejoin::node
