// Fetches the missing attachments of one space, each from one peer at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "attachments/backoff.h"
#include "attachments/download.h"
#include "attachments/holdings.h"
#include "attachments/work_set.h"

namespace rejoin::node::attachments {

class Fetcher {
 public:
  using Requests = std::map<std::string, Message>;  // by peer

  explicit Fetcher(Holdings& holdings)
      : holdings_(holdings), retry_(holdings.options().exchange_interval) {}

  // The entry or the copy has changed. If this node should hold the content, it is fetched in the
  // background, a few at a time, until that succeeds or is no longer wanted.
  void update(const Reference& reference, const CatalogEntry& entry);
  // At once. Failed attempts are repeated for `peer_timeout`.
  void demand(const Reference& reference) { (void)demand(reference, hops_max); }
  // For a peer that cannot reach a holder. Returns whether the peer should wait for the result.
  bool relay(const std::string& peer, const Reference& reference, const Message& request);
  void cancel(const Reference& reference);

  bool is_active(const Reference& reference) const { return active_.contains(reference); }
  void report(const Reference& reference, AttachmentStatus& status) const;

  // If the message completes the content, returns the relayed requests that wait for it.
  Requests receive(const std::string& peer, const Reference& reference, const Message& message);
  void tick();
  Micros deadline() const;
  bool is_busy() const { return !active_.empty() || !queued_.empty(); }
  // Apart from the active fetches.
  bool wants_any() const { return !queued_.empty() || !stalled_.empty(); }
  // Of the content that is fetched in the background. Leaves `is_all_shared` false.
  AttachmentProgress progress() const;
  void postpone(Micros pause) { retry_.postpone(holdings_.now(), pause); }

 private:
  static constexpr std::uint8_t hops_max = 3;

  struct Fetch {
    Download download;
    bool is_resuming = true;
    std::uint8_t hops = 0;  // how often others may relay its requests
    Micros demanded_until{0};
    Micros due{0};

    std::string source = {};           // empty between two attempts
    bool reaches_holder = false;       // then no relay is needed
    std::set<std::string> tried = {};  // in this attempt
    Micros heard_at{0};
    Micros patience{0};
    int silences = 0;
    bool has_failed = false;  // since the last chunk
    std::optional<Error> problem = {};
    Requests waiting = {};
  };

  bool is_wanted(const Reference& reference, const CatalogEntry& entry) const;
  bool may_be_wanted(const Reference& reference) const;
  void dequeue(const Reference& reference);
  void activate_queued();
  void await_retry();
  bool has_room() const;
  Fetch& activate(const Reference& reference, std::uint8_t hops);
  Fetch* demand(const Reference& reference, std::uint8_t hops);
  void run(const Reference& reference, Fetch& fetch);
  void try_next_source(const Reference& reference, Fetch& fetch);
  void request(const Reference& reference, Fetch& fetch, Message::Kind kind, std::uint32_t wanted);
  bool take_chunk(const Reference& reference, Fetch& fetch, const Message& message);
  void finish(const Reference& reference, Fetch& fetch);
  void note_problem(const Reference& reference, Fetch& fetch, Error problem);
  void end_attempt(const Reference& reference, Fetch& fetch);
  void retry_stalled();

  Holdings& holdings_;
  std::map<Reference, Fetch> fetches_;  // the active ones, and some with progress or a problem
  std::set<Reference> active_;
  WorkSet queued_{holdings_};   // wait for their turn
  WorkSet stalled_{holdings_};  // have failed, and wait for `retry_`
  // The holders of the content that has been wanted since the last pause, and of the stalled one.
  std::set<std::string> holders_;
  std::set<std::string> stalled_holders_;
  Backoff retry_;
  Micros look_at_ = never;  // for a change of peers, which ends the backoff
  std::vector<AttachmentPeer> peers_;
};

}  // namespace rejoin::node::attachments
