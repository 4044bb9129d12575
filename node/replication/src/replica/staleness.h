// When a leaf's replica is stale, and when it rebases (docs/internals/fleets.md, "Absence").
// These are queries; currency.h updates the state that they read.
//
// For each space, a leaf records when it last agreed with a hub, by that hub's clock. Hubs wait for
// it for their patience. After half of that, it exchanges no writes of the space with a more
// current node until it has rebased its replica on that node's (host/rebase.h).
#pragma once

#include <cstdint>
#include <optional>

#include "replica/step.h"

namespace rejoin::node::staleness {

using Millis = std::int64_t;           // by a hub's wall clock; 0: never
inline constexpr Millis long_ago = 1;  // stale, although it may have sent writes until now
// Fractions of the patience.
inline constexpr int stale_after_parts = 2;
inline constexpr int ask_after_parts = 4;
inline constexpr int store_every_parts = 16;

inline Millis whole_millis(Micros time) { return time / std::chrono::milliseconds(1); }
inline Millis time_at(const Step& step, const Peer& hub) {
  return hub.clock.stated + whole_millis(step.now());
}
// How current the peer is. A hub always is.
std::optional<Millis> synced_at(const Step& step, const Peer& peer);

enum class Order : std::uint8_t { level, behind, ahead, unknown };
Order compare(const Step& step, const Peer& peer);  // this replica with the peer's
// Whether the two may exchange writes in the usual way.
inline bool is_level(const Step& step, const Peer& peer) {
  return !step.is_leaf() || compare(step, peer) == Order::level;
}
// With `is_whole`, also as a state on which the peer can rebase.
bool may_send_writes(const Step& step, const Peer& peer, bool is_whole = false);

// Whether a hub may be receiving the writes that a rebase would change.
bool is_uploading(const Step& step);
bool wants_rebase(const Step& step, const Peer& peer);

// On a hub: whether the leaf needs complete_until(), to give up writes of a read-only space that
// are missing here. A stale leaf gets it too.
bool awaits_all_hubs(const Step& step, const Peer& leaf);
// On a hub: until when it has the writes of all other hubs, by its wall clock; 1 if unknown.
std::uint64_t complete_until(const Step& step);

}  // namespace rejoin::node::staleness
