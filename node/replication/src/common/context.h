// The options, the time, and the generators and budgets that all parts of a core share.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/hub_directory.h"
#include "common/micros.h"
#include "common/random.h"
#include "common/rate_limiter.h"
#include "common/room.h"
#include "core/core.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/hybrid_time.h"

namespace rejoin::node {

// Identifies a replica within a process, and is never reused. A space gets a new one when it wakes.
using SpaceId = std::uint64_t;

// The shortest time between two notices about the same thing.
inline constexpr Micros notice_interval = std::chrono::seconds(1);

struct Context {
  Context(CoreOptions options_in, Now now_in);

  CoreOptions options;
  Now now;  // of the latest input
  const Micros started_at;
  std::optional<Grant> grant;            // set while this node is a device
  HubDirectory hubs{options};            // of a device
  PagedStorage paged;                    // empty without a store
  bool lends_spaces = false;             // Core::lend_with()
  bool has_new_ttl_corrections = false;  // the open spaces have yet to apply them

  Random random;
  HybridClock clock;  // of local writes
  std::uint64_t last_transfer = 0;
  std::uint64_t last_load = 0;
  std::uint64_t keys_version = 0;  // Core::keys_version()
  Room room;
  RateLimiter limiter;

  CoreCounters counters;
  std::optional<Micros> diverged_at;  // the last state hash check that failed
  std::vector<Notice> notices;
};

// The base of everything that works with a Context.
class Part {
 public:
  explicit Part(Context& context) : context_(context) {}
  Part(const Part&) = delete;
  Part& operator=(const Part&) = delete;

  Context& context() const { return context_; }
  Micros now() const { return context_.now.monotonic; }
  std::uint64_t wall_millis() const { return context_.now.wall_millis; }
  const CoreOptions& options() const { return context_.options; }
  CoreCounters& counters() const { return context_.counters; }

  bool is_device() const { return context_.grant.has_value(); }
  const Grant& own_grant() const {
    REJOIN_ASSERT(context_.grant.has_value());
    return *context_.grant;
  }
  bool is_leaf() const {
    const auto& overlay = options().overlay;
    return overlay && overlay->leaf;
  }
  const OverlayOptions& overlay() const {
    const auto& overlay = options().overlay;
    REJOIN_ASSERT(overlay.has_value());
    return *overlay;
  }
  Badge& identity() const {
    std::optional<Badge>& badge = context_.options.badge;
    REJOIN_ASSERT(badge.has_value());
    return *badge;
  }
  Badge::Restore* restore_record() const {  // null unless the store was restored from a backup
    std::optional<Badge>& badge = context_.options.badge;
    return badge && badge->restore ? &*badge->restore : nullptr;
  }
  bool is_read_only(const std::string& space) const {
    return is_device() && own_grant().permissions.may_read(space) &&
           !own_grant().permissions.may_write(space);
  }

  std::uint64_t random_nonzero() const;
  bool limit(const std::string& what, Micros interval) const {
    return context_.limiter.allow(what, now(), interval);
  }
  void notice(Notice::Kind kind, const std::string& space, const std::string& peer,
              std::string detail) const;
  void load_failed(const std::string& space, const Error& error,
                   const std::string& peer = {}) const;
  void malformed(const std::string& from, const std::string& space,
                 const std::string& reason) const;

 private:
  Context& context_;
};

}  // namespace rejoin::node
