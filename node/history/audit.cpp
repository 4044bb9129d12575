// Verifying the history of a node that is stopped.
#include "rejoin/node/audit.h"

#include <utility>

#include "history/archive/archive.h"
#include "rejoin/api/transaction.h"
#include "rejoin/node/space_names.h"
#include "storage/inspect.h"

namespace rejoin::node {
namespace {

constexpr std::size_t names_per_page = 256;

// What the store has of a space beyond the archive. A dormant space has nothing of the kind.
struct Unarchived {
  std::vector<EventPtr> log;
  Clock reached;
  bool takes_over = false;
};

class Auditor {
 public:
  explicit Auditor(std::string directory) : directory_(std::move(directory)) {}

  Status compare_with_store() {
    const auto visit = [this](const Inspection&, InspectedSpace& space) { return compare(space); };
    REJOIN_TRY_ASSIGN(store_, inspect_each(directory_, visit));
    for (const InspectedSpace& space : store_.system_spaces) REJOIN_TRY(compare(space));
    return open_archive();
  }

  Status audit_all(const std::map<std::string, Heads>& expected, const AuditedSpaceVisitor& visit) {
    for (std::string after;;) {
      REJOIN_TRY_ASSIGN(const auto names, archive_->space_names(after, names_per_page));
      for (const std::string& name : names) {
        const auto noted = expected.find(name);
        REJOIN_TRY_ASSIGN(AuditedSpace space,
                          audit(name, noted == expected.end() ? Heads() : noted->second));
        archive_->unload(name);
        REJOIN_TRY(visit(space));
      }
      if (names.size() < names_per_page) return {};
      after = names.back();
    }
  }

 private:
  // Only after the store, whose errors are the more helpful ones.
  Status open_archive() {
    if (archive_) return {};
    REJOIN_TRY_ASSIGN(archive_, history::Archive::open({directory_, true}));
    return {};
  }

  Status compare(const InspectedSpace& inspected) {
    const StoredSpace& space = inspected.space;
    REJOIN_TRY(open_archive());
    REJOIN_TRY_ASSIGN(const bool has_history, archive_->load(space.name));
    if (!has_history) return {};
    Clock reached = space.document.clock_with_retired();
    if (!archive_->clock(space.name).includes(reached)) {
      unarchived_[space.name] = {space.recent, std::move(reached), inspected.log_deltas > 0};
    }
    archive_->unload(space.name);
    return {};
  }

  Result<AuditedSpace> audit(const std::string& name, const Heads& expected) {
    REJOIN_TRY(archive_->load(name));
    const Unarchived rest = std::move(unarchived_[name]);
    unarchived_.erase(name);
    for (const EventPtr& event : rest.log) archive_->add(name, event);
    REJOIN_TRY_ASSIGN(const auto verified, archive_->verify(name, expected));
    AuditedSpace space;
    space.name = name;
    space.events = verified.events;
    space.redacted = verified.redacted;
    space.heads_left = verified.heads_left;
    space.start = archive_->start(name);
    space.broken = verified.broken;
    const Clock beyond = rest.reached.beyond(archive_->clock(name));
    if (space.broken.empty() && !beyond.empty() && !rest.takes_over) {
      const auto& [writer, last] = *beyond.begin();
      space.broken = "the node's state contains writes of " + writer.to_string() + " up to " +
                     std::to_string(last) + ", but their events are missing";
    }
    REJOIN_TRY_ASSIGN(space.missing, archive_->gaps(name));
    REJOIN_TRY_ASSIGN(space.heads, archive_->heads(name));
    return space;
  }

  const std::string directory_;
  Inspection store_;
  std::unique_ptr<history::Archive> archive_;
  std::map<std::string, Unarchived> unarchived_;
};

}  // namespace

Status audit_each(const std::string& directory, const std::map<std::string, Heads>& expected,
                  const AuditedSpaceVisitor& visit) {
  Auditor auditor(directory);
  REJOIN_TRY(auditor.compare_with_store());
  return auditor.audit_all(expected, visit);
}

Result<Audit> audit_store(const std::string& directory,
                          const std::map<std::string, Heads>& expected) {
  Audit audited;
  REJOIN_TRY(audit_each(directory, expected, [&](AuditedSpace& space) {
    (is_system_space(space.name) ? audited.system_spaces : audited.spaces)
        .push_back(std::move(space));
    return Status();
  }));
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
