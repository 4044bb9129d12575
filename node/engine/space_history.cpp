// SpaceHistory, and the functions of Space that wait before they call it.
#include "rejoin/node/space_history.h"

#include <set>

#include "base/named_path.h"
#include "engine/node_stopped.h"
#include "engine/runtime.h"
#include "history/affects.h"
#include "history/queries.h"
#include "history/undoing.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin::node {

namespace {

constexpr std::chrono::seconds history_timeout{10};
// While a query waits for missing events, peers are asked this often: one may have come back.
constexpr std::chrono::milliseconds ask_again_after{500};

// Opens the history once it has what the space shows: it receives events when they are durable.
Result<SpaceHistory> current_history(const Space& space, Runtime& runtime) {
  auto history = space.open_history();
  // Nobody knows how long a failing disk takes. After a timeout, too, the query uses what is here.
  if (history && runtime.disk().error().empty()) {
    (void)space.wait({WaitCondition::Kind::durable, space.token().clock()}, history_timeout);
  }
  return history;
}

// Runs a query after the backfill, and again while it lacks events that may still arrive.
template <class Query>
std::invoke_result_t<Query, SpaceHistory&> run_patiently(const Space& space, Runtime& runtime,
                                                         const Query& query) {
  using Time = std::chrono::steady_clock;
  const auto left = [deadline = Time::now() + history_timeout] {
    return std::chrono::ceil<std::chrono::milliseconds>(deadline - Time::now());
  };
  for (;;) {
    auto history = current_history(space, runtime);
    if (!history) return history.error();
    const auto archive = runtime.histories().archive();
    if (!archive || !archive->wait_for_backfill(space.name(), left())) {
      return node_stopped();
    }
    auto outcome = query(*history);
    if (outcome || left().count() <= 0 || !history->request_missing(outcome.error()) ||
        !archive->wait_for_fill(std::min(left(), ask_again_after))) {
      return outcome;
    }
  }
}

Result<Space::Revert> without_direction(const Result<SpaceHistory::Revert>& done) {
  if (!done) return done.error();
  return Space::Revert{done->receipt, done->reverted, done->event};
}

// Finds what undoing or redoing `event` means, and asks `check`.
Result<history::Undoable> checked_undoable(const history::Archive& archive,
                                           const std::string& space, const EventPtr& event,
                                           bool redo, const SpaceHistory::EventCheck& check) {
  // First, so that no other error describes an event that the caller may not see.
  if (check && !undoing_of(*event)) {
    if (auto allowed = check(*event); !allowed) return allowed.error();
  }
  auto found = history::undoable(archive, space, event, redo);
  if (!found || !check) return found;
  if (auto allowed = check(*found->event); !allowed) return allowed.error();
  return found;
}

Status write_undo(Transaction& transaction, history::Undoable& found, SpaceHistory::Revert& out) {
  out.event = found.event->id();
  out.redone = found.redo;
  if (found.is_so) {
    out.reverted.kept.push_back(
        {{}, found.redo ? "it has not been undone" : "it is already undone"});
    return {};
  }
  auto reverted = found.redo ? redo(transaction, *found.event, std::move(found.pasts))
                             : undo(transaction, *found.event, std::move(found.pasts));
  if (!reverted) return reverted.error();
  out.reverted = *std::move(reverted);
  return {};
}

}  // namespace

// ---- Without waiting ----

Result<SpaceHistory> Space::open_history() const {
  REJOIN_TRY_ASSIGN(SpacePin awake, runtime_->histories().pin(name_));
  const auto core = runtime_->core().read();
  if (core.is_closing()) return node_stopped();
  const auto options = core->space_options(name_);
  auto archive = runtime_->histories().archive();
  if (archive && options && options->history && options->history->is_kept()) {
    // The history stays in memory while its space is awake, so the pointer owns the pin, too.
    const auto both =
        std::make_shared<std::pair<decltype(archive), SpacePin>>(archive, std::move(awake));
    return SpaceHistory(*this, runtime_, {both, archive.get()});
  }
  return make_error(ErrorCode::invalid_argument,
                    "the space keeps no history; set history = \"full\" or \"window\" for it in "
                    "this node's configuration",
                    "space " + name_);
}

std::optional<HistoryStart> SpaceHistory::start() const { return archive_->start(space_.name()); }
Clock SpaceHistory::clock() const { return archive_->clock(space_.name()); }
Result<std::vector<MissingWrites>> SpaceHistory::missing() const {
  return archive_->gaps(space_.name());
}
bool SpaceHistory::is_backfilling() const { return archive_->is_backfilling(space_.name()); }

bool SpaceHistory::request_missing(const Error& error) const {
  if (!history::is_due_to_gap(error) || space_.status().peers.empty()) return false;
  runtime_.without_lock().histories().ask_again(space_.name());
  return true;
}

Result<EventPtr> SpaceHistory::event(const Dot& dot) const {
  return archive_->event(space_.name(), dot);
}

Result<std::vector<PastEvent>> SpaceHistory::history(const Path& path,
                                                     const HistoryQuery& query) const {
  return history::past_of(*archive_, space_.name(), path, query);
}

Result<std::vector<Reason>> SpaceHistory::why(const Path& path) const {
  std::vector<Origin> origins;
  const Status loaded = runtime_->read(
      space_.name(), [&](const Document& document) { origins = document.origins(path); });
  if (!loaded) return loaded.error();
  return history::reasons_for(*archive_, space_.name(), origins);
}

Result<Document> SpaceHistory::at(const Clock& version, const Path& path) const {
  return history::state_at(*archive_, space_.name(), path, version);
}

Result<Clock> SpaceHistory::version_until(HybridTime time) const {
  return history::version_until(*archive_, space_.name(), time);
}

Result<Clock> SpaceHistory::version_before(const Dot& event) const {
  return history::version_before(*archive_, space_.name(), event);
}

Result<Feed> SpaceHistory::feed(const Clock& cursor, std::size_t limit) const {
  auto steps = history::feed(*archive_, space_.name(), cursor, limit);
  if (!steps && steps.error().code == ErrorCode::busy) {
    runtime_.without_lock().histories().ask_again(space_.name());
  }
  return steps;
}

Status SpaceHistory::for_each_event(std::span<const Path> places,
                                    const std::function<bool(const EventPtr&)>& visit) const {
  return history::for_each_touching(*archive_, space_.name(), places, true, [&](const auto& event) {
    return !history::affects(*event, places) || visit(event);
  });
}

Result<history::LastEvents> SpaceHistory::last_events(const Path& place, std::size_t limit) const {
  return history::last_events(*archive_, space_.name(), place, limit);
}

Result<EventPtr> SpaceHistory::known_event(const Dot& dot) const {
  auto found = event(dot);
  if (!found || *found) return found;
  return make_error(ErrorCode::not_found, "event " + dot.full_name() + " is unknown to this node",
                    "space " + space_.name());
}

Result<SpaceHistory::Revert> SpaceHistory::revert(const Dot& event, const CommitOptions& options,
                                                  const EventCheck& check) {
  const auto found = known_event(event);
  if (!found) return found.error();
  return commit(*found, false, options, check);
}

Result<SpaceHistory::Revert> SpaceHistory::step(bool redo, std::span<const Path> places,
                                                const CommitOptions& options,
                                                const EventCheck& check) {
  const auto find = redo ? history::last_undone : history::last_done;
  const auto found = find(*archive_, space_.name(), options.author, places);
  if (!found) return found.error();
  if (*found) return commit(*found, redo, options, check);
  const std::string who =
      options.author.empty() ? "the unnamed author" : '"' + options.author + '"';
  return make_error(ErrorCode::not_found,
                    redo ? "nothing to redo: nothing was undone by " + who + " since the last write"
                         : "nothing left to undo for " + who,
                    "space " + space_.name());
}

Result<SpaceHistory::Revert> SpaceHistory::commit(const EventPtr& event, bool redo,
                                                  CommitOptions options, const EventCheck& check) {
  auto found = checked_undoable(*archive_, space_.name(), event, redo, check);
  if (!found) return found.error();
  if (options.note.empty()) {
    options.note = (found->redo ? "restores " : "reverts ") + found->event->id().full_name();
  }
  Revert outcome;
  auto receipt = space_.transact(std::move(options), [&](Transaction& transaction) {
    return write_undo(transaction, *found, outcome);
  });
  if (!receipt) return receipt.error();
  outcome.receipt = *std::move(receipt);
  return outcome;
}

Result<SpaceHistory::Preview> SpaceHistory::preview_revert(const Dot& event,
                                                           const EventCheck& check) {
  const auto known = known_event(event);
  if (!known) return known.error();
  auto found = checked_undoable(*archive_, space_.name(), *known, false, check);
  if (!found) return found.error();
  std::set<Path> paths;  // sets and trees are shown whole
  for (Path path : places_to_revert(*found->event)) {
    while (!is_below_maps(path)) path = path.parent();
    const bool is_part = path.type() == Type::counter && path.depth() > 1 &&
                         is_system_name(path.steps().back().key.contents());
    if (is_part) path = path.parent();  // of a float counter
    if (!is_hidden(path.steps())) paths.insert(std::move(path));
  }
  Preview preview;
  for (const Path& path : paths) preview.changes.push_back({path});
  const auto copy_to = [&](std::optional<Excerpt> Preview::Change::*side) {
    const Document& document = runtime_.without_lock().core().locked().document(space_.name());
    for (Preview::Change& change : preview.changes) {
      if (auto excerpt = Excerpt::of(document, change.path)) change.*side = *std::move(excerpt);
    }
  };
  bool is_tried = false;
  const auto aborted =
      runtime_->transact_in_core(space_.name(), "", "", [&](Transaction& transaction) -> Status {
        copy_to(&Preview::Change::before);
        if (auto written = write_undo(transaction, *found, preview); !written) return written;
        copy_to(&Preview::Change::after);
        is_tried = true;
        return make_error(ErrorCode::closed, "a preview writes nothing");
      });
  if (!is_tried) return aborted.error();
  return preview;
}

// ---- With waiting ----

Result<std::optional<HistoryStart>> Space::history_start() const {
  const auto history = current_history(*this, *runtime_);
  if (!history) return history.error();
  return history->start();
}

Result<std::vector<MissingWrites>> Space::missing_history() const {
  const auto history = current_history(*this, *runtime_);
  return history ? history->missing() : history.error();
}

Result<Feed> Space::feed(const Clock& cursor, std::size_t limit,
                         std::chrono::milliseconds timeout) const {
  REJOIN_TRY_ASSIGN(const SpaceHistory history, current_history(*this, *runtime_));
  const bool is_following = timeout.count() > 0;
  const auto deadline =
      steady_now() + (is_following ? std::min(timeout, longest_wait) : history_timeout);
  history.archive_->wait_beyond(name_, cursor, timeout);
  for (;;) {
    auto steps = history.feed(cursor, limit);
    if (steps || steps.error().code != ErrorCode::busy) return steps;
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - steady_now());
    if (left.count() <= 0) return is_following ? Feed() : steps;
    if (!history.archive_->wait_for_fill(std::min(left, ask_again_after))) return node_stopped();
  }
}

Result<std::vector<PastEvent>> Space::history(const Path& path, const HistoryQuery& query) const {
  return run_patiently(*this, *runtime_, [&](auto& past) { return past.history(path, query); });
}

Result<std::vector<PastEvent>> Space::history(const Path& path) const { return history(path, {}); }

Result<std::vector<Reason>> Space::why(const Path& path) const {
  return run_patiently(*this, *runtime_, [&](auto& past) { return past.why(path); });
}

Result<Document> Space::at(const Clock& version, const Path& path) const {
  return run_patiently(*this, *runtime_, [&](auto& past) { return past.at(version, path); });
}

Result<Clock> Space::version_until(HybridTime time) const {
  return run_patiently(*this, *runtime_, [&](auto& past) { return past.version_until(time); });
}

Result<Clock> Space::version_before(const Dot& event) const {
  return run_patiently(*this, *runtime_, [&](auto& past) { return past.version_before(event); });
}

Result<std::vector<Difference>> Space::diff(const Clock& before, const Clock& after,
                                            const Path& path) const {
  const auto former = at(before, path);
  if (!former) return former.error();
  const auto later = at(after, path);
  return later ? history::differences(*former, *later, path) : later.error();
}

Result<Space::Revert> Space::revert(const Dot& event, CommitOptions options) {
  return without_direction(
      run_patiently(*this, *runtime_, [&](auto& past) { return past.revert(event, options, {}); }));
}

Result<Space::Revert> Space::undo(CommitOptions options, const Path& path) {
  return without_direction(run_patiently(*this, *runtime_, [&](auto& past) {
    return past.step(false, with_every_type(path), options, {});
  }));
}

Result<Space::Revert> Space::redo(CommitOptions options, const Path& path) {
  return without_direction(run_patiently(*this, *runtime_, [&](auto& past) {
    return past.step(true, with_every_type(path), options, {});
  }));
}

}  // namespace rejoin::node
