#include "engine/attachments/node_attachments.h"

#include <algorithm>
#include <utility>

#include "attachments/disk_files.h"
#include "attachments/encrypted_files.h"
#include "attachments/walks.h"
#include "engine/node_stopped.h"
#include "engine/runtime.h"
#include "rejoin/node/space_history.h"

namespace rejoin::node {
namespace {

using attachments::SpaceSync;
using attachments::Sync;

constexpr std::size_t dormant_unshared_max = 256;
constexpr std::chrono::milliseconds unshared_wait_max{500};

std::vector<AttachmentRule> attachment_rules(const NodeOptions& options) {
  std::vector<AttachmentRule> rules = options.attachments;
  rules.push_back({.on_demand = options.metered});
  return rules;
}

bool can_have_attachments(const Core& core, const std::string& space) {
  const std::optional<SpaceOptions> options = core.space_options(space);
  return options && options->durable && !is_system_space(space);
}

void log_failure(LogQueue& log, const Status& removal, const std::string& space) {
  if (!removal) log.write({log_warn, "attachment_waits", removal.error().to_string(), space});
}

Status set_listed(const SpaceList& list, const std::string& space, bool is_listed) {
  if (!is_listed) return list.remove(space);
  return list.contains(space) ? Status() : list.add(space);
}

}  // namespace

NodeAttachments::NodeAttachments(const NodeOptions& options, SharedCore& core, Histories& histories,
                                 LogQueue& log)
    : directory_(options.directory),
      core_(core),
      histories_(histories),
      log_(log),
      service_(*this, core.locked().options(), attachment_rules(options)) {}

// ---- The host ----

std::shared_ptr<attachments::Files> NodeAttachments::files(const std::string& space) {
  return attachments::with_cipher(std::make_shared<attachments::DiskFiles>(directory_, space),
                                  cipher_);
}

Status NodeAttachments::unlock() {
  REJOIN_TRY_ASSIGN(cipher_, cipher_of(directory_));
  return {};
}

Status NodeAttachments::with_core(const std::function<void(Core&, Now)>& work) {
  const auto core = core_.move();
  if (core.is_closing()) return node_stopped();
  Status done = catch_load_error([&] { work(*core, time_now()); });
  core.publish(true);
  return done;
}

bool NodeAttachments::has_history_before(const std::string& space, const Clock& clock) {
  const std::optional<SpaceOptions> options = core_.ask(&Core::space_options, space);
  const auto archive = histories_.archive();
  if (!archive || !options || !options->history || !options->history->is_kept()) return false;
  const std::optional<HistoryStart> start = archive->start(space);
  return !start || !start->clock.includes(clock);
}

Status NodeAttachments::store_backlog(const std::string& space, attachments::Backlog backlog) {
  REJOIN_TRY(set_listed(missing_, space, backlog.has_missing));
  return set_listed(unshared_, space, backlog.has_unshared);
}

Status NodeAttachments::remove_files(const std::string& space) {
  REJOIN_TRY(attachments::DiskFiles(directory_, space).remove_all());
  return store_backlog(space, {});
}

Status NodeAttachments::check_space(const std::string& space) const {
  if (Machine::current != nullptr) return not_simulated("attachments");
  const auto core = core_.read();
  if (core.is_closing()) return node_stopped();
  if (!core->has_space(space)) return space_not_open(*core, space);
  if (can_have_attachments(*core, space)) return {};
  return make_error(
      ErrorCode::invalid_argument,
      "only a durable space can have attachments; give the node a directory, and open "
      "the space with durable = true",
      space);
}

// ---- With the core's lock held ----

// A space that is merely not open keeps its files: after the store was quarantined, they may be the
// only copies.
Status NodeAttachments::finish_removals(const Core& core) {
  REJOIN_TRY_ASSIGN(const auto spaces, removed_.spaces());
  for (const std::string& space : spaces) {
    if (!core.has_space(space)) REJOIN_TRY(remove_files(space));
    REJOIN_TRY(removed_.remove(space));
  }
  // No space is dormant at the first start after an upgrade.
  if (core.dormant_count() > 0 || !attachments::has_any_files(directory_)) return {};
  return attachments::finish_removals(directory_, core.awake_spaces());
}

void NodeAttachments::start(Core& core) {
  log_failure(log_, finish_removals(core), "");
  for (const std::string& space : core.awake_spaces()) loaded(core, space);
}

void NodeAttachments::loaded(Core& core, const std::string& space) {
  if (follows(space) || !core.is_awake(space) || directory_.empty()) return;
  if (attachments::DiskFiles(directory_, space).exist()) follow(core, space);
  changed(core, space, {});
}

void NodeAttachments::follow(Core& core, const std::string& space) {
  if (!can_have_attachments(core, space) || !followed_.insert(space).second) return;
  core.track_changes(space, true);
  service_.changed(space, Path(), core.pin(space));
}

void NodeAttachments::changed(Core& core, const std::string& space,
                              const std::vector<Path>& paths) {
  if (follows(space)) {
    if (!paths.empty()) attachments::schedule_scan(core, space, time_now());
    for (const Path& path : paths) {
      if (attachments::affects_catalog(path)) service_.changed(space, path, core.pin(space));
    }
  } else if (core.is_awake(space)) {
    const Status read = catch_load_error([&] {
      if (attachments::has_catalog(core.document(space))) follow(core, space);
    });
    // Runtime logs a failure to load the root. The next change or wake tries again.
    if (!read) attachments::schedule_scan(core, space, time_now());
  }
}

void NodeAttachments::take_messages(Core& core) {
  using Kind = transport::Attachment::Kind;
  for (AttachmentMessage& message : core.take_attachments()) {
    transport::Attachment& body = message.body;
    loaded(core, body.space);  // the message may have woken it
    if (follows(body.space)) {
      SpacePin pin = core.pin(body.space);
      service_.receive(std::move(message), std::move(pin));
    } else if (body.kind == Kind::request || body.kind == Kind::retry) {
      core.send_attachment({message.peer, {body.space, body.reference, Kind::missing}}, time_now());
    }
  }
}

void NodeAttachments::suspended(const std::string& space) {
  if (followed_.erase(space) > 0)
    service_.post([space](Sync& sync) { sync.close_if_dormant(space); });
}

void NodeAttachments::removed(const std::string& space) {
  const bool was_followed = followed_.erase(space) > 0;
  if (!was_followed && (directory_.empty() || !attachments::DiskFiles(directory_, space).exist()))
    return;
  // The entry must be on disk before the store forgets the space. It remains until the next start,
  // because an unfinished upload can create the folder again.
  log_failure(log_, removed_.add(space), space);
  service_.post([this, space](Sync& sync) {
    sync.close(space);
    log_failure(log_, remove_files(space), space);
  });
}

void NodeAttachments::peer_connected() {
  if (!attachments::has_any_files(directory_)) return;
  service_.post([this](Sync& sync) {
    const Result<std::vector<std::string>> spaces = missing_.spaces();
    if (spaces) sync.retry(*spaces);
    log_failure(log_, spaces, "");
  });
}

// ---- Without it ----

Result<SpacePin> NodeAttachments::pin_if_followed(const std::string& space) const {
  REJOIN_TRY_ASSIGN(SpacePin pin, core_.pin(space));
  const auto core = core_.read();
  return follows(space) ? pin : nullptr;
}

Result<std::set<attachments::Reference>> NodeAttachments::former_references(
    const Space& space, const Path& path) const {
  std::set<attachments::Reference> references;
  REJOIN_TRY_ASSIGN(const SpacePin pin, pin_if_followed(space.name()));
  if (!pin) return references;
  const Result<SpaceHistory> history = space.open_history();
  if (!history) return references;
  const auto note = [&](const attachments::Reference& found) { references.insert(found); };
  const std::vector<Path> places = with_every_type(path);
  const Status read = history->for_each_event(places, [&](const EventPtr& event) {
    for (const Written& write : writes_near(*event, places)) {
      if (write.path.depth() >= path.depth()) attachments::find_written_references(write, note);
    }
    return true;
  });
  if (!read) return read.error();
  return references;
}

Status NodeAttachments::finish_erasures(const std::set<std::string>& spaces) {
  for (const std::string& space : spaces) {
    REJOIN_TRY_ASSIGN(const SpacePin pin, pin_if_followed(space));
    if (!pin) continue;
    Status done = service_.wait(space, std::chrono::steady_clock::time_point::max(),
                                [](SpaceSync& sync) { return !sync.is_erasing(); });
    if (!done) return done;
  }
  return {};
}

Status NodeAttachments::check_drop(const std::string& space, const std::string& peer) {
  REJOIN_TRY_ASSIGN(const SpacePin pin, pin_if_followed(space));
  if (!pin) return {};
  std::size_t at_risk = 0;
  const auto count = [&](const attachments::Holdings& holdings) -> Status {
    for (attachments::CopyWalk walk;;) {
      REJOIN_TRY_ASSIGN(const std::optional<attachments::Reference> reference, walk.next(holdings));
      if (!reference) return {};
      if (!holdings.has(*reference)) continue;
      const Result<attachments::CatalogEntry> entry = holdings.entry(*reference);
      // Another holder may have dropped the space since. A full list takes no further names.
      const bool is_safe = entry && (!entry->exists || entry->lists(peer) ||
                                     entry->holders.size() >= attachments::holders_max);
      if (!is_safe) ++at_risk;
    }
  };
  Status counted = service_.call([&](Sync& sync) {
    Status walked;
    const Status opened =
        sync.with_space(space, [&](SpaceSync& open) { walked = count(open.holdings()); });
    return opened ? walked : opened;
  });
  if (!counted || at_risk == 0) return counted;
  return make_error(ErrorCode::busy,
                    "'" + peer + "' is not known to keep " + std::to_string(at_risk) +
                        " of the space's attachments; let it fetch all attachments, or add "
                        "--discard to give them up; nothing was dropped",
                    space);
}

Result<std::set<std::string>> NodeAttachments::unshared_spaces() {
  std::set<std::string> awake;
  {
    const auto core = core_.read();
    awake = followed_;
  }
  // The list is up to date for dormant spaces only.
  REJOIN_TRY_ASSIGN(const auto listed, unshared_.spaces(awake.size() + dormant_unshared_max));
  std::set<std::string> spaces;
  for (const std::string& space : listed) {
    if (!awake.contains(space) && core_.ask(&Core::has_space, space)) spaces.insert(space);
  }
  const auto deadline = std::chrono::steady_clock::now() + unshared_wait_max;
  for (const std::string& space : awake) {
    std::optional<bool> has_unshared;
    (void)service_.wait(space, deadline, [&](SpaceSync& sync) {
      has_unshared = sync.has_unshared();
      return has_unshared.has_value();
    });
    if (has_unshared.value_or(true)) spaces.insert(space);
  }
  return spaces;
}

Result<std::vector<StoreFile>> NodeAttachments::hold_files() {
  if (!attachments::has_any_files(directory_)) return std::vector<StoreFile>();
  const Status frozen = service_.call([](Sync& sync) {
    sync.set_frozen(true);
    return Status();
  });
  return frozen ? attachments::complete_files(directory_) : frozen.error();
}

void NodeAttachments::release_files() {
  if (!attachments::has_any_files(directory_)) return;
  (void)service_.call([](Sync& sync) {
    sync.set_frozen(false);
    return Status();
  });
}

}  // namespace rejoin::node
