// Erasure requests: making them, listing them, and starting the thread that carries them out.
#include <ranges>

#include "engine/node_stopped.h"
#include "engine/runtime.h"

namespace rejoin::node {

namespace {

// A device confirms in the space if it may write there, and otherwise in its report to the hub.
void add_device(const std::string& name, const DeviceRecord& record, const std::string& space,
                Erasure& erasure) {
  if (const auto& holdings = record.holdings) {
    const auto erased = holdings->erased.find(space);
    const auto request = Dot::parse(erasure.id);
    if (request && erased != holdings->erased.end() && erased->second.includes(*request))
      erasure.done.try_emplace(name, holdings->noted_at_millis);
  }
  const auto done = erasure.done.find(name);
  const bool is_done = done != erasure.done.end();
  if (!is_done && record.is_revoked) {
    erasure.lost[name] = record.is_removed ? "removed" : "revoked";
    return;
  }
  if (!is_done) erasure.open.push_back(name);
  if (record.has_predecessor && !(is_done && done->second < record.serial))
    erasure.lost[name] = "replaced";
}

}  // namespace

Result<Runtime::EraseCommit> Runtime::erase(const Space& handle, const Path& path,
                                            const std::string& author, const std::string& note) {
  REJOIN_TRY(require_real("erasure"));
  const std::string& space = handle.name();
  auto former = attachments_.former_references(handle, path);
  if (!former) return former.error();
  for (std::optional<std::string> page = ""; page;) {
    const std::string from = *page;
    REJOIN_TRY(read(space, [&](const Document& document) {
      page = attachments::collect_former_references(document, path, from, *former);
    }));
  }
  EraseCommit outcome;
  auto committed = transact_in_core(space, author, note, [&](Transaction& transaction) -> Status {
    const Document& document = core_.locked().document(space);
    if (attachments_.follows(space)) attachments::collect_references(document, path, *former);
    auto id = ask_to_erase(transaction, space, document.clock(), path,
                           {{}, time_now().wall_millis, author, note, {}, {}});
    if (!id) return id.error();
    outcome.id = *std::move(id);
    return attachments::mark_erased(transaction, *former, path);
  });
  if (!committed) return committed.error();
  outcome.committed = *std::move(committed);
  return outcome;
}

std::vector<Erasure> Runtime::erasures(const std::string& space) {
  std::vector<Erasure> all;
  const auto core = core_.move(space);
  if (const Status woken = core.wake(space); !woken) throw LoadError(woken.error());
  const std::vector<std::string> devices = core->devices_with(space);
  for (ErasureRequest& request : erasures_in(space, core->document(space))) {
    const auto done = std::views::keys(request.told.done);
    const std::set<std::string> open = core->awaited_for(
        space, Dot::parse(request.told.id).value_or(Dot()), {done.begin(), done.end()}, time_now());
    request.told.open.assign(open.begin(), open.end());
    for (const std::string& device : devices)
      add_device(device, core->device_records().at(device), space, request.told);
    all.push_back(std::move(request.told));
  }
  core.publish(true);
  return all;
}

void Runtime::look_for_erasures(const SharedCore::Mover& core, const std::string& space) {
  if (core.is_closing() || !has_started_ || !core->is_awake(space)) return;
  bool has_any = false;
  log_load_failure(space, catch_load_error([&] { has_any = has_erasures(core->document(space)); }));
  if (!has_any) return;
  if (!erasing_) begin_erasing();
  erasing_->look(space, core->pin(space));
}

Status Runtime::note_stored_erasures(const StoredSpace& space) {
  return catch_load_error([&] {
    for (const ErasureRequest& request : erasures_in(space.name, space.document, {})) {
      if (request.told.done.contains(options_.name))
        erased_before_[space.name].insert(request.told.id);
    }
  });
}

void Runtime::begin_erasing() {
  Erasing::Node node;
  node.requests = [this](const std::string& space, const std::set<std::string>& without) {
    std::vector<ErasureRequest> requests;
    const Status loaded = read(
        space, [&](const Document& document) { requests = erasures_in(space, document, without); });
    if (core_.ask(&Core::has_space, space)) log_load_failure(space, loaded);
    return requests;
  };
  node.scrub_storage = [this](const std::set<std::string>& spaces) {
    if (Status waited = observer_ ? observer_->wait_for_erasures(spaces) : Status(); !waited) {
      return waited;
    }
    const Status scrubbed = scrub_storage(spaces);
    return scrubbed ? attachments_.finish_erasures(spaces) : scrubbed;
  };
  node.archive = [this] { return histories_.archive(); };
  node.say_erased = [this](const std::string& space, const std::string& id) -> Status {
    if (core_.ask(&Core::is_read_only, space)) {
      const auto request = Dot::parse(id);
      const auto core = core_.move();
      if (core.is_closing()) return node_stopped();
      Status noted = request ? core->note_erased(space, *request, time_now()) : Status();
      core.publish(true);
      return noted;
    }
    const auto committed =
        transact(space, "", "erased what was asked for", [&](Transaction& transaction) {
          return say_erased(transaction, id, options_.name, time_now().wall_millis);
        });
    return committed ? Status() : Status(committed.error());
  };
  node.log = [this](const LogEntry& entry) { log_.write(entry); };
  node.was_done_before = [this](const std::string& space, const std::string& id) {
    const auto core = core_.read();
    const auto done = erased_before_.find(space);
    return done != erased_before_.end() && done->second.contains(id);
  };
  erasing_ = std::make_unique<Erasing>(options_.name, options_.directory, std::move(node));
}

Status Runtime::scrub_storage(const std::set<std::string>& spaces) {
  // The request may have come with a merge, whose replaced cells are still stored.
  constexpr std::chrono::seconds patience{10};
  for (const std::string& space : spaces) {
    const auto is_stored = [space](const Core& core) {
      const std::optional<CatchUpStatus> catch_up = core.status(space, time_now()).catch_up;
      return !catch_up || catch_up->phase != CatchUpStatus::Phase::storing;
    };
    (void)wait_until(space, is_stored, std::chrono::steady_clock::now() + patience);
  }
  {
    const auto core = core_.move();
    const bool any = std::ranges::any_of(spaces, [&](const std::string& space) {
      return core->has_space(space) && core->space_options(space)->durable;
    });
    if (!any) return {};
    for (const std::string& space : spaces) {
      if (Status forgotten = core->forget_deleted(space); !forgotten) return forgotten;
    }
    disk_.scrub_after_next();
    for (const std::string& space : spaces) core->checkpoint(space, false);
    core.publish(false);
  }
  return disk_.wait_for_scrubbing();
}

}  // namespace rejoin::node
