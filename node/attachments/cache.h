// Bounds the copies of a space that is fetched on demand.
//
// A copy is evicted only when a peer has just confirmed that it has one. Two nodes must not rely on
// each other, so the peer has to rank higher: a node that fetches everything ranks above a listed
// holder, such as the uploader, and that ranks above a mere cache. Required content is never
// evicted.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "attachments/backoff.h"
#include "attachments/fetcher.h"
#include "attachments/holdings.h"
#include "attachments/walks.h"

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
  struct Sampled {
    Micros sampled_at;
    Micros checked_at{0};  // when peers were last asked whether it may be evicted
  };

  void try_again_soon();
  bool is_in_use(const Reference& reference) const;
  bool is_sample_full() const { return sample_.size() >= holdings_.limits().working_set; }
  void refill_sample();
  void ask_peers(const Reference& reference);

  Holdings& holdings_;
  Fetcher& fetcher_;
  Backoff timer_;
  Micros busy_until_{0};
  // The copies among which the least recently used are chosen. If they do not all fit, the sample
  // moves through the folder in a circle.
  std::map<Reference, Sampled> sample_;
  CopyWalk walk_;
  std::uint64_t unchecked_ = 0;  // copies that have not passed through the sample since a change
};

}  // namespace rejoin::node::attachments
