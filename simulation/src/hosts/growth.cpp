#include "hosts/growth.h"

namespace rejoin::simulation {

namespace {
constexpr std::size_t stored_bytes_an_id = 24;
}  // namespace

// Some stay whatever is stable, such as those at which a mark ends.
bool could_forget_elements(const Host& host, const std::string& space) {
  const Document& document = host.document(space);
  if (!document.remembers_elements()) return false;
  Document copy(ReplicaId::from_words(1, 1));
  if (!copy.join(document.whole()).ok()) return true;
  copy.prune(copy.clock(), copy.clock(), copy.clock());
  return copy.forget_elements(copy.clock(), host.core_options().compact_after_removals) > 0;
}

std::string overlong_clock(const Host& host, std::uint64_t entries_max) {
  if (!host.up() || entries_max == 0) return {};
  for (const auto& [space, view] : host.spaces()) {
    const std::size_t entries = host.document(space).clock().size();
    if (entries <= entries_max) continue;
    return "the clock of " + host.member_name() + " in " + space + " has grown to " +
           std::to_string(entries) + " entries (turnover.clock_entries_max)";
  }
  return {};
}

std::string overgrown_store(Host& host) {
  for (const auto& [space, view] : host.spaces()) {
    const Document& document = host.document(space);
    const std::string where = host.member_name() + " in " + space;
    if (could_forget_elements(host, space))
      return "removed elements are not garbage-collected at " + where;
    const std::size_t live = document.canonical_state().size();
    const std::size_t allowed = 2 * (live + host.core_options().checkpoint_log_bytes) +
                                stored_bytes_an_id * document.clock_with_retired().size();
    const std::optional<std::size_t> stored = host.disk().bytes_of(space);
    if (!stored || *stored <= allowed) continue;
    return "the store has " + std::to_string(*stored) + " bytes for a live state of " +
           std::to_string(live) + " at " + where;
  }
  return {};
}

}  // namespace rejoin::simulation
