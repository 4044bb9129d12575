// Bounds the copies of a space that is fetched on demand.
//
// A copy is evicted only when a peer has just confirmed that it has one. Two nodes must not rely on
// each other, so the peer has to rank higher: a node that fetches everything ranks above a listed
// holder, such as the uploader, and that ranks above a mere cache.
#pragma once

#include <string>

#include "attachments/backoff.h"
#include "attachments/fetcher.h"
#include "attachments/holdings.h"

namespace rejoin::node::attachments {

class Cache {
 public:
  Cache(Holdings& holdings, Fetcher& fetcher)
      : holdings_(holdings), fetcher_(fetcher), timer_(holdings.options().exchange_interval) {}

  void changed();  // a copy, or an entry of the catalog
  void on_check(const std::string& peer, const Reference& reference);
  void on_confirmation(const std::string& peer, const Reference& reference, Message::Kind kind);

  void tick();
  Micros deadline() const { return timer_.due(); }
  // Whether some copy has yet to get its chance of eviction.
  bool is_busy() const { return is_overfull() && holdings_.now() < busy_until_; }
  void postpone(Micros pause);
  bool is_overfull() const {
    return holdings_.rule().on_demand && holdings_.bytes() > holdings_.rule().cache_bytes;
  }

 private:
  void try_again_soon();
  bool is_in_use(const Reference& reference, const Holdings::Item& item) const;
  void try_to_evict(const Reference& reference, Holdings::Item& item);

  Holdings& holdings_;
  Fetcher& fetcher_;
  Backoff timer_;
  Micros busy_until_{0};
};

}  // namespace rejoin::node::attachments
