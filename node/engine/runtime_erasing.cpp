// Looking back, undoing what was written and doing it again, and erasing it.
#include <utility>

#include "history/queries.h"
#include "history/undoing.h"
#include "runtime/runtime.h"

namespace rejoin::node {
namespace {

// For the disk to have what a question about the past may be about.
constexpr std::chrono::seconds disk_patience{10};
constexpr std::chrono::seconds history_timeout_default{10};
// While a query waits for missing events, peers are asked this often: one may have come back.
constexpr std::chrono::milliseconds ask_again_after{500};

std::chrono::milliseconds time_left(Runtime::Deadline deadline) {
  return std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
}

}  // namespace

Result<std::shared_ptr<const history::Archive>> Runtime::archive_of(const std::string& space) {
  Goal all;
  all.kind = Goal::Kind::durable;
  auto core = core_.read();
  if (core.is_closing()) return make_error(ErrorCode::closed, "the node has stopped");
  const std::optional<SpaceOptions> options = core->space_options(space);
  if (!options) {
    return make_error(ErrorCode::not_found, "no space \"" + space + "\" is open here");
  }
  std::shared_ptr<const history::Archive> archive = histories_.archive();
  if (!archive || !options->history->is_kept()) {
    return make_error(ErrorCode::invalid_argument,
                      "the space keeps no history; set history = \"full\" or \"window\" for it in "
                      "this node's configuration",
                      "space " + space);
  }
  if (!disk_.error().empty()) return archive;  // nobody knows how long that lasts
  all.clock = core->document(space).clock();
  core.let_go();
  // Where it takes too long, what is there answers.
  (void)wait(space, all, disk_patience);
  return archive;
}

Result<std::shared_ptr<const history::Archive>> Runtime::archive_of(const std::string& space,
                                                                    Deadline deadline) {
  auto archive = archive_of(space);
  if (!archive || (*archive)->wait_for_backfill(space, time_left(deadline))) return archive;
  return make_error(ErrorCode::closed, "the node stopped or the request was cancelled");
}

Runtime::Deadline Runtime::default_history_deadline() {
  return std::chrono::steady_clock::now() + history_timeout_default;
}

bool Runtime::wait_for_events(const std::string& space, const Error& error, Deadline deadline) {
  const std::chrono::milliseconds left = time_left(deadline);
  if (!history::is_due_to_gap(error) || left.count() <= 0) return false;
  if (status(space).peers.empty()) return false;  // no other node can have them
  const auto archive = histories_.archive();
  histories_.ask_again();
  return archive && archive->wait_for_fill(std::min(left, ask_again_after));
}

// ---- Undoing ----

Result<Runtime::RevertCommit> Runtime::revert(const std::string& space, const Dot& event,
                                              const std::string& author, const std::string& note,
                                              const EventCheck& check, Deadline deadline) {
  return with_missing_events(space, deadline, [&]() -> Result<RevertCommit> {
    auto archive = archive_of(space, deadline);
    if (!archive) return archive.error();
    auto found = (*archive)->event(space, event);
    if (!found) return found.error();
    if (!*found) {
      return make_error(ErrorCode::not_found,
                        "event " + event.full_name() + " is unknown to this node",
                        "space " + space);
    }
    return turn(**archive, space, *found, false, author, note, check);
  });
}

Result<Runtime::RevertCommit> Runtime::step(const std::string& space, bool redo,
                                            std::span<const Path> places, const std::string& author,
                                            const std::string& note, const EventCheck& check,
                                            Deadline deadline) {
  return with_missing_events(space, deadline, [&]() -> Result<RevertCommit> {
    auto archive = archive_of(space, deadline);
    if (!archive) return archive.error();
    auto found = redo ? history::last_undone(**archive, space, author, places)
                      : history::last_done(**archive, space, author, places);
    if (!found) return found.error();
    if (*found) return turn(**archive, space, *found, redo, author, note, check);
    const std::string who = author.empty() ? "the unnamed author" : "\"" + author + "\"";
    return make_error(
        ErrorCode::not_found,
        redo ? "nothing to redo: nothing was undone by " + who + " since the last write"
             : "nothing left to undo for " + who,
        "space " + space);
  });
}

// Undoes an event, or does it again.
Result<Runtime::RevertCommit> Runtime::turn(const history::Archive& archive,
                                            const std::string& space, const EventPtr& event,
                                            bool redo, const std::string& author,
                                            const std::string& note, const EventCheck& check) {
  // First, so that no other error describes an event that the caller may not see.
  if (check && !undoing_of(*event)) {
    if (auto allowed = check(*event); !allowed) return allowed.error();
  }
  auto found = history::undoable(archive, space, event, redo);
  if (!found) return found.error();
  const Event& other = *found->event;
  if (auto allowed = check ? check(other) : Status(); !allowed) return allowed.error();
  RevertCommit outcome;
  outcome.event = other.id();
  outcome.redone = found->redo;
  const auto write = [&](Transaction& transaction) -> Status {
    if (found->is_so) {
      outcome.reverted.kept.push_back(
          {{}, found->redo ? "it has not been undone" : "it is already undone"});
      return {};
    }
    auto reverted = found->redo ? rejoin::redo(transaction, other, std::move(found->pasts))
                                : rejoin::undo(transaction, other, std::move(found->pasts));
    if (!reverted) return reverted.error();
    outcome.reverted = *std::move(reverted);
    return {};
  };
  const std::string what = (found->redo ? "restores " : "reverts ") + other.id().full_name();
  auto committed = transact(space, author, note.empty() ? what : note, write);
  if (!committed) return committed.error();
  outcome.committed = *std::move(committed);
  return outcome;
}

// ---- Erasing ----

Result<Runtime::EraseCommit> Runtime::erase(const std::string& space, const Path& path,
                                            const std::string& author, const std::string& note) {
  EraseCommit outcome;
  auto committed = transact(space, author, note, [&](Transaction& transaction) -> Status {
    auto id = ask_to_erase(transaction, space, core_.locked().document(space).clock(), path,
                           {{}, time_now().wall_millis, author, note, {}, {}});
    if (!id) return id.error();
    outcome.id = *std::move(id);
    return {};
  });
  if (!committed) return committed.error();
  outcome.committed = *std::move(committed);
  return outcome;
}

std::vector<Erasure> Runtime::erasures(const std::string& space) const {
  std::vector<Erasure> all;
  const auto core = core_.read();
  std::set<std::string> members = {options_.name};
  for (const PeerStatus& peer : core->status(space, time_now()).peers) {
    if (peer.carries) members.insert(peer.name);
  }
  if (options_.overlay) {
    for (const MemberStatus& member : core->members()) members.insert(member.name);
  }
  for (ErasureRequest& request : erasures_in(space, core->document(space))) {
    for (const std::string& member : members) {
      if (!request.told.done.contains(member)) request.told.open.push_back(member);
    }
    all.push_back(std::move(request.told));
  }
  return all;
}

void Runtime::look_for_erasures(const SharedCore::Mover& core, const std::string& space) {
  if (core.is_closing() || !has_started_ || !has_erasures(core->document(space))) return;
  if (!erasing_) begin_erasing();
  erasing_->look(space);
}

void Runtime::begin_erasing() {
  Erasing::Node node;
  node.requests = [this](const std::string& space, const std::set<std::string>& without) {
    const auto core = core_.read();
    return erasures_in(space, core->document(space), without);
  };
  node.scrub_storage = [this](const std::set<std::string>& spaces) {
    return scrub_storage(spaces);
  };
  node.archive = [this] { return histories_.archive(); };
  node.say_erased = [this](const std::string& space, const std::string& id) -> Status {
    const auto committed =
        transact(space, "", "erased what was asked for", [&](Transaction& transaction) {
          return say_erased(transaction, id, options_.name, time_now().wall_millis);
        });
    return committed ? Status() : Status(committed.error());
  };
  node.log = [this](const LogEntry& entry) { watches_.log(entry); };
  node.done_before = std::move(erased_before_);
  erasing_ = std::make_unique<Erasing>(options_.name, options_.directory, std::move(node));
}

Status Runtime::scrub_storage(const std::set<std::string>& spaces) {
  {
    const auto core = core_.move();
    const bool any = std::ranges::any_of(
        spaces, [&](const std::string& space) { return core->space_options(space)->durable; });
    if (!any) return {};
    disk_.scrub_after_next();
    for (const std::string& space : spaces) core->checkpoint(space, false);
    core.publish(false);
  }
  return disk_.wait_for_scrubbing();
}

}  // namespace rejoin::node
