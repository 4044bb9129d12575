// The state of the link to one other process. Replicas see it read-only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/context.h"
#include "members/device_report.h"
#include "peers/flow.h"
#include "peers/idle_link.h"
#include "peers/link_policy.h"
#include "peers/report_window.h"
#include "peers/space_set.h"

namespace rejoin::node {

// A peer's index in the PeerTable. It is reused for other peers.
using Slot = std::uint32_t;

// A decaying maximum of round-trip times. A very slow answer may belong to a repeated request, so
// one sample raises the estimate only about twofold.
class RoundTrip {
 public:
  void sample(Micros measured) {
    measured = std::min(measured, 2 * estimate_ + std::chrono::milliseconds(100));
    estimate_ = measured > estimate_ ? measured : (estimate_ * 7 + measured) / 8;
  }
  Micros estimate() const { return estimate_; }

 private:
  Micros estimate_{0};
};

// A peer's place in the overlay. Without an overlay, every peer is a neighbour.
enum class Standing : std::uint8_t {
  none,       // only Hello and Neighbour messages are exchanged
  candidate,  // it is being asked to become a neighbour
  overdue,    // the same, but others are asked in its place; its connection may just be slow
  neighbour,
};

struct Peer {
  std::string name;
  Slot slot = 0;
  // All knowledge of the peer's data belongs to one epoch, because a new process may have lost
  // anything.
  std::uint32_t epoch = 0;
  LinkFacts facts;
  LinkPolicy policy;

  // ---- Handshake (links/handshake.h) ----
  // The last process that answered a challenge, or 0. Only its messages are accepted. A challenge
  // is drawn after the previous one was answered, so no earlier process can know it.
  std::uint64_t incarnation = 0;
  Micros confirmed_at{0};
  std::uint64_t challenge = 0;          // unanswered, or 0
  Micros challenged_at{-1};             // negative: never
  std::vector<std::uint64_t> replaced;  // the latest processes that had the name before

  // ---- Reachability (links/links.h) ----
  bool configured = false;  // this node contacts it; others are only answered
  bool alive = false;       // a message was accepted within peer_timeout
  bool was_alive = false;
  bool belongs = false;  // it was alive and has not been removed, so status lists it
  Micros last_heard{0};
  Micros last_message{0};  // accepted or not
  Micros alive_since{0};
  RoundTrip round_trip;
  IdleLink idle;
  Flow flow;

  // ---- Anti-entropy (catalog/anti_entropy.h) ----
  Micros next_round{0};
  struct Sync {              // of this epoch
    Micros paused_until{0};  // on a congested link, rounds are skipped until then at the latest
    // The spaces that are not in sync. May contain duplicates and spaces that are in sync again.
    std::vector<SpaceId> unsynced;
    bool is_listed = false;         // otherwise `unsynced` is incomplete
    std::vector<SpaceId> absent;    // spaces that it does not have
    bool has_member_list = false;   // all of this node's; kept only while `absent` is not empty
    std::set<std::string> offered;  // spaces that only it has
    int differing_summaries = 0;    // consecutive ones
    Micros digests_sent_at{-1};
    Micros agreed_at{-1};  // when its summary last equalled this node's
    Micros listed_at{-1};  // when it last listed the spaces that may differ
    ReportWindow reports;

    // Of this node's dormant spaces (catalog/dormant_index.h):
    SpaceSet dormant_absent;
    std::uint64_t dormant_agreed = 0;  // it has all others that became dormant up to this number
    bool awaits_dormant = false;       // some that this device shares could not be woken

    // The comparison of its spaces with this node's (catalog/range_walk.h).
    struct Walk {
      std::vector<SpaceRange> wanted;  // a stack
      std::vector<SpaceRange> asked;
      Micros progress_at{0};
      // The value of `dormant_agreed` at its end, unless a dormant space turns out to differ.
      std::uint64_t proves = 0;

      bool is_over() const { return wanted.empty() && asked.empty(); }
    } walk;
    bool has_walked = false;  // or has had an equal summary
  } sync;
  Micros refreshed_at{0};  // when an equal summary last renewed a leaf's records

  // ---- Overlay (cluster/neighbours.h) ----
  struct Overlay {
    Standing standing = Standing::none;
    bool is_urgent = false;  // as a candidate, it is asked to make room
    std::string endpoint;
    Micros candidate_since{0};
    Micros dialled_at{0};                      // at `endpoint`
    int endpoint_changes = 0;                  // since it was first dialled
    std::optional<std::string> next_endpoint;  // that waits for its turn
    Micros asked_at = never;                   // when the first request since then was sent
    Micros accepted_after{0};                  // from that request until it became a neighbour
    Micros parted_at{-1};                      // when it was told that it is no neighbour
    Micros refused_at{-1};                     // when it was told about leaves_max
    std::uint64_t sent_liveness = 0;           // the hash of the rumours that it was last sent
    Micros sent_liveness_at{0};
  } overlay;
  bool is(Standing standing) const { return overlay.standing == standing; }
  bool is_asked() const { return is(Standing::candidate) || is(Standing::overdue); }
  bool fills_place() const { return is(Standing::candidate) || is(Standing::neighbour); }

  // ---- Identity (links/identities.h) ----
  struct Identity {
    std::uint64_t store = 0;
    std::uint64_t cluster = 0;
    Micros cluster_refused_at = never;
    bool owns_ids = false;
    bool is_introduced = false;     // it has this node's current introduction
    bool reports_our_name = false;  // it knows another process with this node's name
  } identity;
  std::string refusal;  // why it is not connected
  std::string flaw;     // its last misbehaviour
  Micros flaw_at{0};

  // ---- Its wall clock minus the monotonic clock here, in ms ----
  struct WallClock {
    std::optional<std::int64_t> base;      // links/wall_clocks.h
    std::optional<std::int64_t> answered;  // the same, from its last answer to a challenge
    std::int64_t stated = 0;               // from its last hello
    // For time/timekeeper.h: this node's own base at that hello, if the peer's clock counts.
    std::optional<std::int64_t> own;
    Micros stated_at{0};
  } clock;

  // ---- Of an untrusted peer ----
  struct Device {
    bool is_attached = false;     // to the replicas that it shares
    std::vector<SpaceId> spaces;  // these
    bool is_connected = false;
    Micros synced_at{0};
    std::int64_t clock_error_millis = 0;
    DeviceReport report;  // the latest of its current process
  } device;

  // Limits what the peer can cause. An untrusted one cannot use up the quota of others.
  bool limit(const std::string& what, Micros now, Micros interval) const {
    return limiter.allow(what, now, interval);
  }
  mutable RateLimiter limiter;
};

}  // namespace rejoin::node
