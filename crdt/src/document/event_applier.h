// Events of others, effect by effect.
#pragma once

#include <span>
#include <vector>

#include "cells/effect.h"
#include "rejoin/crdt/event.h"
#include "segments/rehearsal.h"
#include "store/store.h"
#include "values/function_ref.h"

namespace rejoin {

class EventApplier : StoreWorker {
 public:
  using StoreWorker::StoreWorker;

  Result<Applied> apply(const Event& event);
  // Does what the event did at, below and above these places, whatever is here already.
  void replay(const Event& event, std::span<const Path> places);
  // Of what it did there no more than that it inserted elements into lists, logs and texts, and
  // moved them; elements that it names go by the name that `first` gives them.
  using Rename = FunctionRef<Dot(const Dot&)>;
  void replay_elements(const Event& event, std::span<const Path> places, bool with_moves,
                       Rename first);

 private:
  // What an event's effects refer to: its writer and its table, in this document's numbers.
  struct Context;
  // Brings all that the event changes into memory, so that applying it cannot fail.
  void load_targets(const Event& event);
  void load_elements(const Event& event, const Effect& effect, NodeIndex index,
                     Rehearsal& rehearsal);

  // Those at, below and above these places alone, where there are any.
  template <class IsWanted>
  void apply_effects(const Event& event, std::span<const Path> places, IsWanted is_wanted,
                     const Rename* first = nullptr);
  void apply_effect(const Effect& effect, NodeIndex index, Context& context);
  void apply_put(NodeIndex index, const Effect& effect, Context& context);
  // Up to which of a replica's writes an effect of an event may refer to.
  Sequence known_before(const Effect& effect, ReplicaIndex replica, const Context& context) const;
};

}  // namespace rejoin
