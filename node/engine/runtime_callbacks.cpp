// The calls that register the application's callbacks.
#include <algorithm>
#include <atomic>
#include <utility>

#include "engine/callbacks/deadlock_detection.h"
#include "engine/callbacks/exceptions.h"
#include "engine/runtime.h"

namespace rejoin::node {

void Runtime::log_exception(const CallbackThreads::Label& callback, const std::string& what) {
  const std::string message = describe(callback) + " threw: " + what;
  if (callback.kind == CallbackThreads::Kind::watch) {
    log_.write({log_error, "watcher_threw", message, callback.space});
  } else {
    log_.write({log_error, "callback_threw", message, callback.space});
  }
}

// A child process has no callback to wait for, and must not take the parent's locks.
Runtime::Cancel Runtime::cancellation(std::function<void(Runtime&)> cancel) {
  return [self = shared_from_this(), cancel = std::move(cancel)] {
    if (!self->is_in_forked_child()) cancel(*self);
  };
}

std::uint64_t Runtime::add_wait(const std::string& space, WaitCondition condition,
                                Waits::Done done) {
  end_sync_window_for(space, condition);
  auto test = [space, condition = std::move(condition)](const Core& core) {
    return holds(core, space, condition);
  };
  return add_wait(space, Waits::Test(std::move(test)), std::move(done));
}

std::uint64_t Runtime::add_wait(const std::string& space, Waits::Test test, Waits::Done done) {
  if (core_.has_delayed_commits()) core_.collect_now();
  if (const auto core = core_.read_awake(space))
    return waits_.add(**core, space, std::move(test), std::move(done));
  return waits_.add(*core_.read(), space, std::move(test), std::move(done));
}

Runtime::Cancel Runtime::async_wait(const std::string& space, WaitCondition condition,
                                    Waits::Done done) {
  auto guarded = [this, space, done = std::move(done)](bool holds) mutable {
    const HeldResource lock(&core_);
    // The function is destroyed in here, because its destructor is the application's code too.
    if (const auto what = exception_from([&] { std::exchange(done, nullptr)(holds); })) {
      log_exception({CallbackThreads::Kind::wait, space}, *what);
    }
  };
  const std::uint64_t id = add_wait(space, std::move(condition), std::move(guarded));
  return cancellation([space, id](Runtime& self) { self.waits_.remove(space, id); });
}

Runtime::Cancel Runtime::wait_then(const std::string& space, const WaitCondition& condition,
                                   std::chrono::milliseconds timeout,
                                   std::function<void(Status)> done) {
  struct Progress {
    std::atomic<std::uint64_t> id = 0;
    std::atomic<bool> holds = false;
  };
  const auto progress = std::make_shared<Progress>();
  auto finish = [self = shared_from_this(), progress, space = space, condition = condition, timeout,
                 done = std::move(done)] {
    self->waits_.remove(space, progress->id);
    Status outcome = progress->holds ? Status() : self->check(space, condition);
    if (!outcome && outcome.error().code == ErrorCode::timeout) {
      outcome.error().message.insert(0, "after " + std::to_string(timeout.count()) + " ms: ");
    }
    done(std::move(outcome));
  };
  const auto callback =
      CallbackThreads::make_callback({CallbackThreads::Kind::wait, space}, std::move(finish));
  const std::uint64_t id = add_wait(space, condition, [this, progress, callback](bool holds) {
    progress->holds = holds;
    callbacks_.schedule(callback);
  });
  progress->id = id;
  const auto deadline =
      steady_now() + std::clamp(timeout, std::chrono::milliseconds(0), longest_wait);
  if (!callbacks_.schedule(callback, deadline)) callbacks_.run_here(callback);
  return cancellation([space, id, callback](Runtime& self) {
    self.waits_.remove(space, id);
    self.callbacks_.cancel(callback);
  });
}

Runtime::Cancel Runtime::watch(const std::string& space, NamedPath path,
                               Watches::OnChange on_change) {
  REJOIN_REQUIRE(on_change, "watch() requires a callback");
  // Before the watcher exists, because waking counts as a change of everything.
  Result<SpacePin> awake = core_.pin(space);
  log_load_failure(space, awake);
  Watches::WatcherPtr watcher = watches_.add(space, std::move(path), std::move(on_change));
  watches_.pin(space, awake ? *std::move(awake) : nullptr);
  core_.move(space)->track_changes(space, true);
  return cancellation([space, watcher = std::move(watcher)](Runtime& self) {
    self.core_.require_not_held();
    self.watches_.remove(watcher);
    const auto core = self.core_.move(space);
    if (!self.is_driven() && !self.observed_.contains(space) && !self.watches_.is_watched(space) &&
        !self.attachments_.follows(space)) {
      core->track_changes(space, false);
    }
  });
}

}  // namespace rejoin::node
