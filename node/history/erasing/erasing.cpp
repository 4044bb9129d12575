#include "history/erasing/erasing.h"

#include <chrono>
#include <filesystem>
#include <utility>

#include "history/queries.h"
#include "rejoin/transport/blocked_signals.h"

namespace rejoin::node {
namespace {

// A space that is written to all the time is looked at so often, and several requests are carried
// out together.
constexpr std::chrono::milliseconds pause_between_looks{1000};
constexpr std::chrono::seconds pause_after_failure{10};

}  // namespace

Erasing::Erasing(std::string member, std::string directory, Node node)
    : member_(std::move(member)),
      directory_(std::move(directory)),
      node_(std::move(node)),
      thread_(transport::background_thread<std::jthread>(
          [this](const std::stop_token& stop) { run(stop); })) {}

void Erasing::look(const std::string& space, std::shared_ptr<const void> pin) {
  const std::lock_guard guard(mutex_);
  if (changed_.try_emplace(space, std::move(pin)).second) wanted_.notify_one();
}

void Erasing::run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (true) {
    wanted_.wait(lock, stop, [&] { return !changed_.empty(); });
    if (stop.stop_requested()) return;
    Pinned spaces = std::exchange(changed_, {});
    lock.unlock();
    const Requests requests = new_requests(spaces);
    const Status outcome = requests.empty() ? Status() : carry_out(requests, stop);
    if (!outcome && outcome.error().code != ErrorCode::closed) {
      node_.log({log_warn, "erasure_waits",
                 "erasure is not complete and will be retried: " + outcome.error().to_string()});
    }
    lock.lock();
    if (!outcome) changed_.merge(spaces);
    spaces.clear();
    const std::chrono::milliseconds pause = outcome ? pause_between_looks : pause_after_failure;
    wanted_.wait_for(lock, stop, pause, [] { return false; });
  }
}

Erasing::Requests Erasing::new_requests(const Pinned& spaces) {
  Requests requests;
  for (const auto& [space, pin] : spaces) {
    for (ErasureRequest& request : node_.requests(space, seen_to_[space])) {
      requests.emplace_back(space, std::move(request));
    }
  }
  return requests;
}

// Also what this member has said to have done: its history may be another one since, and events
// that were missing then may come.
Status Erasing::carry_out(const Requests& requests, const std::stop_token& stop) {
  std::set<std::string> open;
  bool all_said = true;
  for (const auto& [space, request] : requests) {
    if (!request.told.done.contains(member_)) {
      all_said = false;
    } else if (node_.was_done_before(space, request.told.id)) {
      continue;
    }
    if (!erased_[space].contains(request.told.id)) open.insert(space);
  }
  if (!open.empty()) {
    if (auto scrubbed = node_.scrub_storage(open); !scrubbed) return scrubbed;
  }
  if (const auto archive = node_.archive()) {
    if (auto erased = erase_history(*archive, requests, stop); !erased) return erased;
  }
  for (const auto& [space, request] : requests) erased_[space].insert(request.told.id);
  if (auto clear = check_set_aside(); !clear && !all_said) return clear;
  for (const auto& [space, request] : requests) {
    if (!request.told.done.contains(member_)) {
      if (auto said = node_.say_erased(space, request.told.id); !said) return said;
      node_.log({log_info, "erased",
                 "completed erasure request " + request.told.id + " in space " + space, space});
    }
    seen_to_[space].insert(request.told.id);
  }
  return {};
}

Status Erasing::erase_history(history::Archive& archive, const Requests& requests,
                              const std::stop_token& stop) {
  for (const auto& [space, request] : requests) {
    if (archive.knows_erasure(space, request.told.id)) continue;
    history::Archive::Erasure erasure = request.erasure;
    auto version = history::whole_version(archive, space, erasure.version);
    if (!version) return version.error();
    erasure.version = *std::move(version);
    if (auto begun = archive.begin_erasure(space, erasure); !begun) return begun;
  }
  for (bool more = true; more;) {
    if (stop.stop_requested()) return make_error(ErrorCode::closed, "the node stops");
    auto erased = archive.erase_some();
    if (!erased) return erased.error();
    more = *erased;
  }
  return archive.finish_erasures();
}

// Damaged stores that were moved away are beyond what can be erased here.
Status Erasing::check_set_aside() const {
  if (directory_.empty()) return {};
  std::error_code code;
  for (const auto& entry : std::filesystem::directory_iterator(directory_, code)) {
    const std::string name = entry.path().filename().string();
    const bool is_store = name.starts_with("rejoin.db.corrupt-");
    if (!is_store && !name.starts_with("history.db.corrupt-")) continue;
    return make_error(
        ErrorCode::busy,
        std::string("a quarantined ") + (is_store ? "store" : "history") +
            " may also contain this content; recover what you need from it, then delete it",
        entry.path().string());
  }
  return {};
}

}  // namespace rejoin::node
