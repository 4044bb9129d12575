// How a node dials wss:// endpoints (docs/how-to/port-443.md).
#pragma once

#include <chrono>
#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::transport {

struct WssOptions {
  // "http://[USER:PASSWORD@]HOST:PORT", or "none". Empty: HTTPS_PROXY and NO_PROXY decide.
  std::string proxy = {};
  std::string ca_file = {};  // PEM certificates that are trusted in addition to the system's
  // A link on which nothing has arrived for this long is pinged, so that proxies keep it open.
  // 0: 25 s, or 50 s on a metered link.
  std::chrono::milliseconds ping_interval{0};

  friend bool operator==(const WssOptions&, const WssOptions&) = default;
};

inline constexpr std::chrono::hours ping_interval_max{1};

// These return `invalid_argument`. The message never contains the password.
Status check_proxy(const std::string& proxy);
Status check_ca_file(const std::string& path);

}  // namespace rejoin::transport
