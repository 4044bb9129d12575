#include "core/rights_sharing.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "host/hosting.h"
#include "host/paging.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin::node {
namespace {

// Half of the difference to the largest holder, if this replica has less than a quarter of that.
// A leaf may be away for long, and the rights in an ephemeral space end with the process.
std::optional<RightsHolder> share_to_ask_for(const Core& core, const std::string& space,
                                             const BoundedCounterView& counter) {
  const std::optional<RightsRequest> open = counter.own_request();
  const std::optional<OverlayOptions>& overlay = core.options().overlay;
  if (!core.options().spread_rights || (overlay && overlay->leaf) ||
      !core.space_options(space).value_or(SpaceOptions()).durable ||
      (open && core.may_reach(space, open->asked))) {
    return std::nullopt;
  }
  const std::int64_t here = counter.rights_here();
  for (const auto& [holder, rights] : counter.holders()) {
    if (rights / 4 <= here) break;
    if (holder.is_kin_of(counter.self()) || core.may_be_device(space, holder)) continue;
    if (core.may_reach(space, holder)) return RightsHolder{holder, (rights - here) / 2};
  }
  return std::nullopt;
}

}  // namespace

void RightsSharing::changed(const Core& core, const std::string& space) {
  for (const auto& [counter, is_low] : take_strained_counters(core.document(space))) {
    if (check_counter_path(counter)) counters_[space][counter] |= is_low;
  }
  if (counters_.contains(space)) changed_.insert(space);
}

std::vector<RightsAnswers::Answer> RightsSharing::run(const Core& core, const HasRule& has_rule,
                                                      const RightsAnswers::Commit& commit) {
  std::vector<RightsAnswers::Answer> answers;
  for (const std::string& space : std::exchange(changed_, {})) {
    if (core.is_awake(space) && !core.keeps_replica_id(space)) continue;
    const auto counters = counters_.extract(space);
    if (!counters || !core.is_awake(space) || core.is_read_only(space)) continue;
    for (const auto& entry : counters.mapped()) {
      const Path& path = entry.first;
      std::set<ReplicaId> askers;
      std::optional<RightsHolder> share;
      (void)catch_load_error([&] {  // the asker repeats its request
        const BoundedCounterView counter = counter_at(core.document(space).root(), path);
        if (entry.second) share = share_to_ask_for(core, space, counter);
        if (counter.rights_here() == 0 || has_rule(space, path)) return;
        for (const RightsRequest& request : counter.requests()) {
          if (!core.may_be_device(space, request.asker)) askers.insert(request.asker);
        }
      });
      if (askers.empty() && !share) continue;
      std::int64_t given = 0;
      Result<Committed> committed = commit(space, [&](Transaction& transaction) -> Status {
        BoundedCounterRef counter = counter_at(transaction.root(), path);
        if (share) REJOIN_TRY(counter.ask(share->rights, share->replica));
        for (const ReplicaId& asker : askers) {
          REJOIN_TRY_ASSIGN(const std::int64_t answered, counter.answer(0, asker));
          given += answered;
        }
        return {};
      });
      if (!committed || committed->event)
        answers.push_back({space, path, given, std::move(committed)});
    }
  }
  return answers;
}

}  // namespace rejoin::node
