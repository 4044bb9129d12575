// The attachments of one space: it follows the catalog, and assembles the parts that act on it.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "attachments/cache.h"
#include "attachments/collector.h"
#include "attachments/fetcher.h"
#include "attachments/holdings.h"
#include "attachments/responder.h"
#include "attachments/schedule.h"
#include "attachments/work_set.h"

namespace rejoin::node::attachments {

class SpaceSync {
 public:
  SpaceSync(Host& host, const CoreOptions& options, const std::string& space, AttachmentRule rule,
            Limits limits = {});
  SpaceSync(const SpaceSync&) = delete;
  SpaceSync& operator=(const SpaceSync&) = delete;

  Holdings& holdings() { return holdings_; }

  void changed(const Path& path);  // at, below or above the catalog
  void receive(const std::string& peer, const Message& message, Responder& responder);

  // Takes over the file of a finished upload.
  Status add(const Reference& reference, const std::string& file);
  Result<AttachmentStatus> status(const Reference& reference, bool fetches);
  Status require(const Reference& reference, bool is_required);
  // Whether content may remain that the known erasures cover.
  bool is_erasing() const { return !outdated_.empty() || collector_.is_erasing(); }
  // Whether only this node holds some content. Empty while that is being determined.
  std::optional<bool> has_unshared() const;

  // While a backup is copying the files, only an erasure deletes any.
  void set_frozen(bool is_frozen) { is_frozen_ = is_frozen; }
  void tick();
  Micros deadline() const;

  // ---- Dormancy ----

  bool is_busy() const;
  // Prepares a space that is not busy for dormancy: stores the schedule and the backlog, and tells
  // the core when to wake the space.
  Status rest();
  // A peer has connected, so the backoff of missing content begins again.
  void retry();

 private:
  bool may_collect() const { return is_listed_ && (!is_frozen_ || collector_.is_erasing()); }
  void resume();
  void note_progress() const;
  std::uint64_t plan_retry(Schedule& schedule, const StateHash& state, std::uint64_t wall) const;
  bool is_following() const;
  Status follow_catalog();
  Status follow_entry(const Reference& reference);
  void note_required(const Reference& reference, const CatalogEntry& entry);
  Status disclaim(const Reference& reference);
  void notice_lost_file(const Reference& reference, const CatalogEntry& entry);
  bool is_unshared(const Reference& reference, const CatalogEntry& entry) const;
  Status find_unshared();

  Holdings holdings_;
  Fetcher fetcher_{holdings_};
  Cache cache_{holdings_, fetcher_};
  Collector collector_{holdings_, fetcher_};

  WorkSet outdated_{holdings_};  // their entries or copies have changed
  Micros follow_at_{0};
  bool is_frozen_ = false;
  bool is_listed_ = false;  // the catalog has been read once

  std::optional<Reference> unshared_;  // one that only this node holds
  WorkSet other_unshared_{holdings_};  // examined only when that one has been shared

  std::set<Reference> required_;    // the complete copies of required content, up to a limit
  std::set<Reference> disclaimed_;  // this node has recently removed itself from their holders
  bool is_listed_again_ = false;    // as a holder of one of them

  Schedule schedule_;               // as it is stored
  std::optional<Backlog> backlog_;  // likewise; unknown until the first rest()
  bool resumes_backoff_ = true;
};

}  // namespace rejoin::node::attachments
