// Decrements and other writes that wait for escrow rights.
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "engine/node_stopped.h"
#include "engine/runtime.h"

namespace rejoin::node {

// Used only with the core's lock held.
PatientDecrement::Options Runtime::decrement_options(const std::string& space) const {
  return {.may_reach = [this, space](const ReplicaId& holder) {
    return core_.locked().may_reach(space, holder);
  }};
}

Result<Committed> Runtime::decrement_or_ask(const std::string& space, const Path& counter,
                                            std::int64_t amount,
                                            const std::function<Status(Transaction&)>& write,
                                            const std::string& author, const std::string& note,
                                            std::chrono::milliseconds timeout) {
  if (auto fits = check_counter_path(counter); !fits) return fits.error();
  REJOIN_TRY_ASSIGN(const SpacePin awake, core_.pin(space));
  Status allowed;
  const Status read_counter = read(space, [&](const Document& document) {
    allowed = check_decrement_(document.root(), counter);
  });
  if (!read_counter) return read_counter.error();
  if (!allowed) return allowed.error();
  const auto deadline = steady_now() + std::min(timeout, longest_wait);
  // Rights belong to a replica id. One that was started again gets to keep its own by waiting.
  if (auto kept = wait_for_rights(space, timeout); !kept) return kept.error();

  PatientDecrement decrement(counter, amount, decrement_options(space));
  decrement.write_with_it(write);
  StateHash hash_at_step;
  // The test runs on any thread that changes the core, so it loads nothing.
  const auto needs_step = [&](const Core& core) {
    const Document& document = core.document(space);
    if (!has_evicted(document)) return decrement.needs_step(document);
    return document.hash() != hash_at_step;
  };
  for (;;) {
    auto until = deadline;
    {
      const auto core = core_.move(space);
      if (core.is_closing()) return node_stopped();
      if (!core->has_space(space)) return space_not_open(*core, space);
      const auto commit = [&](const std::function<Status(Transaction&)>& change) {
        return commit_for_caller(core, space, author, note, change);
      };
      std::optional<Result<Committed>> outcome;
      const Status loaded = catch_load_error(
          [&] { outcome = decrement.step(core->document(space), time_now().monotonic, commit); });
      if (!loaded) return loaded.error();
      hash_at_step = core->document(space).hash();
      if (!outcome && steady_now() >= deadline) {
        outcome = decrement.give_up(commit);
      }
      if (!outcome) core->sync_now();  // its request is to leave
      core.publish(leaves_at_once(core->space_options(space).value_or(SpaceOptions())));
      if (outcome) return *std::move(outcome);

      until = std::min(deadline, std::chrono::steady_clock::time_point(decrement.look_again()));
    }
    if (wait_until(space, needs_step, until) == false && core_.ask(&Core::has_space, space)) {
      return make_error(ErrorCode::closed, "the node stopped before the rights arrived", space);
    }
  }
}

RightsFetch Runtime::rights_fetch(const std::string& space, const Path& counter,
                                  std::int64_t amount, std::chrono::milliseconds timeout) {
  if (Status fits = check_counter_path(counter); !fits) return [fits] { return fits; };
  const auto fetch = std::make_shared<PatientDecrement>(counter, amount, decrement_options(space));
  const auto deadline = steady_now() + std::min(timeout, longest_wait);
  return [self = shared_from_this(), space, fetch, deadline]() -> std::optional<Status> {
    const auto core = self->core_.move(space);
    if (core.is_closing()) return Status(node_stopped());
    if (Status awake = core.wake(space); !awake) return awake;
    if (!core->has_space(space)) return Status(space_not_open(*core, space));
    const auto commit = [&](const Write& change) {
      return self->commit_for_caller(core, space, "", "asks for rights", change);
    };
    std::optional<Status> outcome;
    const Status loaded = catch_load_error([&] {
      outcome = fetch->fetch(core->document(space), time_now().monotonic, steady_now() >= deadline,
                             commit);
    });
    if (!outcome) core->sync_now();
    core.publish(!outcome);
    return loaded ? outcome : loaded;
  };
}

Status Runtime::fetch_rights(const std::string& space, const Path& counter, std::int64_t amount,
                             std::chrono::milliseconds timeout) {
  const RightsFetch fetch = rights_fetch(space, counter, amount, timeout);
  for (;;) {
    const Clock before = clock_of(space);
    if (std::optional<Status> outcome = fetch()) return *outcome;
    const auto has_changed = [&](const Core& core) {
      return core.document(space).clock() != before;
    };
    wait_until(space, has_changed, steady_now() + rights_fetch_interval);
  }
}

}  // namespace rejoin::node
