#include "engine/device/unset_clock.h"

#include "host/hosting.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/node/time_text.h"

namespace rejoin::node {
namespace {

// Later than what is counted from 1970 or 2000, and earlier than any Rejoin: a day in 2025.
constexpr std::uint64_t meant_expiry_millis_min = 1'750'000'000'000;

}  // namespace

std::string unset_clock_text(const Now& now) {
  return "the clock of this node has not been set (it shows " + time_text(now.wall_millis) +
         "): until it is set or a peer reports the time, the node accepts all writes except "
         "relative expiry times (TTLs)";
}

Status check_expiries(Transaction& transaction, const Now& now) {
  for (const Written& write : writes_so_far(transaction)) {
    const auto& steps = write.path.steps();
    if (write.kind != Written::Kind::put || steps.size() <= mirror_depth ||
        steps[0].key.contents() != expiry_map || steps[1].key.contents() != "at") {
      continue;
    }
    Reader lifetime(write.values.front().contents());  // docs/internals/formats.md
    (void)lifetime.varint();
    const std::uint64_t until = lifetime.varint();
    if (until > now.wall_millis && until < meant_expiry_millis_min) {
      return make_error(ErrorCode::busy, unset_clock_text(now));
    }
  }
  return {};
}

}  // namespace rejoin::node
