#include "attachments/service.h"

#include <algorithm>
#include <utility>

#include "platform/system.h"
#include "rejoin/transport/blocked_signals.h"

namespace rejoin::node::attachments {
namespace {

// Further messages are dropped, and are requested again.
constexpr std::size_t inbox_bytes_max = 8U << 20;
constexpr std::size_t message_overhead = 512;
constexpr Micros sleep_max = std::chrono::hours(1);
constexpr std::chrono::milliseconds wait_slice{200};

Error service_stopped() { return make_error(ErrorCode::closed, "the node has stopped"); }

}  // namespace

void Service::stop() {
  {
    const std::lock_guard guard(inbox_mutex_);
    is_stopped_ = true;
  }
  woken_.notify_one();
  if (thread_.joinable()) thread_.join();
  stepped_.notify_all();
}

bool Service::is_stopped() {
  const std::lock_guard guard(inbox_mutex_);
  return is_stopped_;
}

void Service::notify(const std::function<void(Inbox&)>& add) {
  const std::lock_guard guard(inbox_mutex_);
  if (is_stopped_) return;
  add(inbox_);
  is_woken_ = true;
  woken_.notify_one();
  if (!thread_.joinable()) thread_ = transport::background_thread([this] { run(); });
}

void Service::changed(const std::string& space, const Path& path, SpacePin pin) {
  notify([&](Inbox& inbox) {
    Changes& changes = inbox.changes[space];
    changes.paths.insert(path);
    if (changes.paths.size() > Limits().working_set) changes.paths = {Path()};
    changes.pin = std::move(pin);
  });
}

void Service::receive(AttachmentMessage message, SpacePin pin) {
  notify([&](Inbox& inbox) {
    if (inbox.message_bytes >= inbox_bytes_max) return;
    inbox.message_bytes += message.body.bytes.size() + message_overhead;
    inbox.messages.emplace_back(std::move(message), std::move(pin));
  });
}

void Service::post(std::function<void(Sync&)> job) {
  notify([&](Inbox& inbox) { inbox.jobs.push_back(std::move(job)); });
}

Status Service::call(const std::function<Status(Sync&)>& work) {
  std::unique_lock turn(turn_mutex_);
  const std::lock_guard guard(sync_mutex_);
  turn.unlock();
  if (is_stopped()) return service_stopped();
  Status done = work(sync_);
  notify([](Inbox&) {});
  return done;
}

Status Service::wait(const std::string& space, std::chrono::steady_clock::time_point deadline,
                     const std::function<bool(SpaceSync&)>& test) {
  std::unique_lock turn(turn_mutex_);
  std::unique_lock lock(sync_mutex_);
  turn.unlock();
  take_changes();
  while (!is_stopped()) {
    bool holds = false;
    const Micros due = sync_.deadline();
    if (Status ran = sync_.with_space(space, [&](SpaceSync& open) { holds = test(open); }); !ran) {
      return ran;
    }
    if (sync_.deadline() < due) notify([](Inbox&) {});
    const auto now = std::chrono::steady_clock::now();
    if (holds || now >= deadline) return {};
    stepped_.wait_until(lock, std::min(deadline, now + wait_slice));
  }
  return service_stopped();
}

void Service::take_changes() {
  std::map<std::string, Changes> changes;
  {
    const std::lock_guard guard(inbox_mutex_);
    changes.swap(inbox_.changes);
  }
  for (const auto& [name, change] : changes) {
    const Status opened = sync_.with_space(name, [&paths = change.paths](SpaceSync& space) {
      for (const Path& path : paths) space.changed(path);
    });
    if (!opened && !is_end_of_space(opened.error()))
      host_.log({log_warn, "attachment_waits", opened.error().to_string(), name});
  }
}

void Service::step() {
  std::unique_lock turn(turn_mutex_);
  const std::lock_guard guard(sync_mutex_);
  turn.unlock();
  take_changes();
  std::unique_lock inbox_lock(inbox_mutex_);
  const auto messages = std::exchange(inbox_.messages, {});
  const std::vector<std::function<void(Sync&)>> jobs = std::exchange(inbox_.jobs, {});
  inbox_.message_bytes = 0;
  inbox_lock.unlock();
  for (const auto& [message, pin] : messages) sync_.receive(message);
  for (const auto& job : jobs) job(sync_);
  sync_.tick();
  due_ = sync_.deadline();
  stepped_.notify_all();
}

void Service::run() {
  platform::name_thread("attachments");
  std::unique_lock lock(inbox_mutex_);
  while (!is_stopped_) {
    is_woken_ = false;
    lock.unlock();
    step();
    lock.lock();
    woken_.wait_for(lock, std::min(due_ - host_.now(), sleep_max),
                    [&] { return is_woken_ || is_stopped_; });
  }
}

}  // namespace rejoin::node::attachments
