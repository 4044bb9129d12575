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
  filling,  // refuse a remote client's request, and hold a local one's
};

// A local client has no other node to turn to. Once a space has been served to one, it stays
// available to all of them, so that an application that began offline is not stalled later.
enum class FillClient : std::uint8_t { remote, local };

using FillCheck = std::function<FillState(const std::string& space, FillClient)>;  // thread-safe

inline constexpr std::chrono::milliseconds fill_check_interval{10};

inline std::string filling_message(const std::string& space) {
  return "the node is still copying the space " + space +
         " from its peers; retry, or use another node";
}

}  // namespace rejoin::node
