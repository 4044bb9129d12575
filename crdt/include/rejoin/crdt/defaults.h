// What several replicas write alike before they have met, and is there once.
#pragma once

#include <functional>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/event.h"

namespace rejoin {

// An event that is the same to the byte wherever the same is written: its writer's id is made of
// what it writes. So whoever applies it (Document::apply), and however often, it happened once:
// what was changed or removed of it since does not come back.
//
// `write` is called twice, each time on an empty document, and must write the same. What it writes
// counts as older than everything else: a register that somebody has set keeps that value. Nobody
// is its author. Null when nothing is written. `invalid_argument` for rights of bounded counters,
// which would belong to nobody; otherwise what `write` returns.
//
// Example: A and B each start with an empty space, and write the list ["greet", "ask"] as a
// default. When they meet they have it once. Had each written it as its own, they would have it
// twice.
Result<EventPtr> defaults_event(const std::function<Status(Transaction&)>& write);

}  // namespace rejoin
