#include "rejoin/crdt/clock_doubt.h"

#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

void set_clock_doubt(Document& document, const ClockDoubt& doubt) {
  ViewAccess::store(document.root())->expiries.set_doubt(doubt);
}

const ClockDoubt& clock_doubt(const View& view) {
  return ViewAccess::store(view)->expiries.doubt();
}

bool awaits_ttl_corrections(const Document& document) {
  return ViewAccess::store(document.root())->expiries.awaits_corrections();
}

Result<std::chrono::milliseconds> ttl_correction(const View& view) {
  if (const auto& behind = clock_doubt(view).behind) return *behind;
  return make_error(ErrorCode::busy,
                    "cannot set a relative TTL: this node's clock is behind the last time that its "
                    "peers reported; correct the clock, or retry when a peer is reachable");
}

}  // namespace rejoin
