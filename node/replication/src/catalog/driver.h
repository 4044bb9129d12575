// Runs the steps of replicas, and carries out their effects. Steps never nest.
#pragma once

#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "catalog/agenda.h"
#include "catalog/transfer_slots.h"
#include "peers/sender.h"
#include "replica/commits.h"
#include "replica/step.h"

namespace rejoin::node {

class Driver : Part {
 public:
  struct Uses {
    Agenda& agenda;
    const ReplicaSet& all_members;  // the holders of every space
    Catalog& catalog;
    BatchQueue& log;
    PeerTable& peers;
    Sender& sender;
    TransferSlots& slots;
  };
  Driver(Context& context, const NodeView& view, const Uses& uses)
      : Part(context), view_(view), uses_(uses) {}

  // Calls `input(step, arguments...)` and returns its result. The effects take place even if it
  // throws, because the replica may have changed.
  template <class Input, class... Arguments>
  auto run(OpenSpace& space, const Input& input, Arguments&&... arguments) {
    Effects effects;
    Step step(context(), view_, uses_.all_members, space.replica, effects);
    const auto call = [&] {
      try {
        return input(step, std::forward<Arguments>(arguments)...);
      } catch (...) {
        finish(space, step);
        throw;
      }
    };
    if constexpr (std::is_void_v<decltype(call())>) {
      call();
      finish(space, step);
    } else {
      auto result = call();
      finish(space, step);
      return result;
    }
  }
  template <class Input, class... Arguments>
  void run_all(const Input& input, const Arguments&... arguments) {
    for (const auto& space : uses_.catalog.all()) run(*space, input, arguments...);
  }
  // If another thread is using the space, run_deferred() runs the input instead: once, and only if
  // the peer's epoch has not ended.
  void run_when_free(OpenSpace& space, DeferredInput::Function input, const Peer& peer);
  void run_deferred(OpenSpace& space);
  // For an input that only reads. It is safe on several threads at once.
  template <class Query, class... Arguments>
  auto ask(OpenSpace& space, const Query& query, const Arguments&... arguments) const {
    Effects none;
    const Step step(context(), view_, uses_.all_members, space.replica, none);
    return query(step, arguments...);
  }
  std::uint64_t ownership_version() const;
  bool is_owned(const OpenSpace& space) const;  // by this process; it leaves the document lent
  // A write by the core itself.
  Result<Committed> write(OpenSpace& space, const std::string& author, const std::string& note,
                          const commits::Write& change) {
    return run(space, commits::transact, author, note, change);
  }

  // The effects that are for the parts above, in order.
  using Pending = std::vector<std::pair<SpaceId, cluster_effect::Any>>;
  bool has_cluster_effects() const { return !pending_.empty(); }
  Pending take_cluster_effects() { return std::exchange(pending_, {}); }

  // A request for the disk, with what identifies the peer's process and state at that time.
  struct Read {
    SpaceId space = 0;
    ReadAhead ahead;  // its `peer` is invalid
    std::optional<Slot> peer = {};
    std::uint32_t epoch = 0;
    std::uint32_t staleness_version = 0;
  };
  std::vector<Read> take_reads() { return std::exchange(reads_, {}); }

 private:
  void finish(OpenSpace& space, Step& step);
  void apply_to_log(OpenSpace& space, Effects& effects);
  void apply_to_link(const Replica& replica, LinkEffect& effect);
  void bound_recent_events(OpenSpace& space, bool has_written);
  void note_member_list_at(const Peer& peer);

  const NodeView& view_;
  const Uses uses_;
  Pending pending_;
  std::vector<Read> reads_;
};

}  // namespace rejoin::node
