// Verifying the history of a node that is stopped.
#include "history/archive/archive.h"
#include "rejoin/node/core.h"
#include "rejoin/node/inspect.h"

namespace rejoin::node {

Result<Audit> audit_store(const std::string& directory,
                          const std::map<std::string, Heads>& expected) {
  auto store = inspect_paged(directory);
  if (!store.ok()) return std::move(store).error();
  auto archive = history::Archive::open({directory, true});
  if (!archive.ok()) return std::move(archive).error();
  Audit audited;
  for (const std::string& name : (*archive)->spaces()) {
    AuditedSpace space;
    space.name = name;
    Clock reached;
    bool takes_over = false;
    const bool is_system = is_system_space(name);
    for (const InspectedSpace& inspected : is_system ? store->system_spaces : store->spaces) {
      if (inspected.space.name != name) continue;
      // What the store's log has is not in the archive yet.
      for (const EventPtr& event : inspected.space.recent) (*archive)->add(name, event);
      reached = inspected.space.document.clock_with_retired();
      takes_over = inspected.log_deltas > 0;
    }
    const auto noted = expected.find(name);
    auto verified = (*archive)->verify(name, noted == expected.end() ? Heads() : noted->second);
    if (!verified.ok()) return std::move(verified).error();
    space.events = verified->events;
    space.redacted = verified->redacted;
    space.heads_left = verified->heads_left;
    space.start = (*archive)->start(name);
    space.broken = verified->broken;
    const Clock beyond = reached.beyond((*archive)->clock(name));
    if (space.broken.empty() && !beyond.empty() && !takes_over) {
      const auto& [writer, last] = *beyond.begin();
      space.broken = "the node's state contains writes of " + writer.to_string() + " up to " +
                     std::to_string(last) + ", but their events are missing";
    }
    auto missing = (*archive)->gaps(name);
    if (!missing.ok()) return std::move(missing).error();
    space.missing = *std::move(missing);
    auto heads = (*archive)->heads(name);
    if (!heads.ok()) return std::move(heads).error();
    space.heads = *std::move(heads);
    (is_system ? audited.system_spaces : audited.spaces).push_back(std::move(space));
  }
  return audited;
}

Result<std::vector<AuditedSpace>> audit(const std::string& directory,
                                        const std::map<std::string, Heads>& expected) {
  auto audited = audit_store(directory, expected);
  if (!audited.ok()) return std::move(audited).error();
  for (AuditedSpace& space : audited->system_spaces) {
    if (!space.broken.empty()) audited->spaces.push_back(std::move(space));
  }
  return std::move(audited->spaces);
}

}  // namespace rejoin::node
