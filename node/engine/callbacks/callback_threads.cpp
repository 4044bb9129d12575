#include "engine/callbacks/callback_threads.h"

#include <algorithm>
#include <csignal>
#include <cstring>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <system_error>
#include <utility>

#include "base/machine.h"
#include "engine/callbacks/deadlock_detection.h"
#include "engine/callbacks/exceptions.h"
#include "platform/system.h"

namespace rejoin::node {
namespace {

using CallbackTimers = std::multimap<CallbackThreads::Time, CallbackThreads::CallbackPtr>;

sigset_t current_signal_mask() {
  sigset_t mask{};
  pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  return mask;
}

}  // namespace

// The mutable fields of these three are under State::mutex_.
struct CallbackWorker {
  Thread thread;
  sigset_t own_mask{};
  CallbackThreads::CallbackPtr running;
  CallbackThreads::Time since;
  bool has_exited = false;
};

struct CallbackThreads::Group {
  std::deque<CallbackPtr> due;  // may contain cancelled ones
  bool is_active = false;       // it is in State::runnable_, or one of its callbacks is running
};

struct CallbackThreads::Callback {
  const Label label;
  const GroupPtr group;
  const std::optional<sigset_t> signal_mask;
  std::function<void()> run;  // null once it is cancelled, and while it is running
  bool is_cancelled = false;
  bool is_due = false;
  bool was_slow = false;  // its last call outlasted the turn, so the next one delays no other group
  std::optional<CallbackTimers::iterator> timer = {};
  const CallbackWorker* worker = nullptr;  // that is running it
};

class CallbackThreads::State : public std::enable_shared_from_this<State> {
 public:
  State(std::size_t threads_max, const char* thread_name, OnException on_exception)
      : threads_max_(threads_max),
        thread_name_(thread_name),
        on_exception_(std::move(on_exception)) {}

  bool schedule(const CallbackPtr& callback, Time time) {
    const std::lock_guard guard(mutex_);
    if (is_stopping_) return false;
    if (callback->is_cancelled || callback->is_due) return true;
    if (time == Time()) {
      make_due(callback);
    } else if (const auto timer = callback->timer; !timer || time < (*timer)->first) {
      clear_timer(*callback);
      callback->timer = timers_.emplace(time, callback);
    }
    ensure_progress();
    return true;
  }

  void run_here(Callback& callback) {
    std::unique_lock lock(mutex_);
    if (callback.is_due || std::exchange(callback.is_cancelled, true)) return;
    const std::function<void()> run = std::exchange(callback.run, nullptr);
    lock.unlock();
    const std::optional<std::string> exception = exception_from(run);
    const std::lock_guard guard(mutex_);
    if (exception && on_exception_) on_exception_(callback.label, *exception);
  }

  void cancel(Callback& callback) {
    std::function<void()> destroyed;  // after the lock is released
    std::unique_lock lock(mutex_);
    callback.is_cancelled = true;
    clear_timer(callback);
    destroyed.swap(callback.run);
    if (callback.worker == nullptr) return;
    const BlockedWait blocking(callback.worker);
    if (blocking.is_deadlock()) return;
    call_ended_.wait(lock, [&] { return callback.worker == nullptr; });
  }

  void stop() {
    std::unique_lock lock(mutex_);
    is_stopping_ = true;
    while (!timers_.empty()) make_due(timers_.begin()->second);
    ensure_progress();
    has_work_.notify_all();
    // NOLINTNEXTLINE(modernize-loop-convert): threads may start meanwhile
    for (std::size_t i = 0; i < workers_.size(); ++i) {
      CallbackWorker& worker = workers_[i];
      const BlockedWait blocking(&worker);
      if (blocking.is_deadlock()) continue;
      call_ended_.wait(lock, [&] { return worker.has_exited; });
      Thread thread = std::move(worker.thread);
      lock.unlock();
      if (thread.joinable()) thread.join();
      lock.lock();
    }
  }

  // The owner goes away, possibly from within a callback.
  void abandon() {
    const std::lock_guard guard(mutex_);
    on_exception_ = nullptr;
    for (CallbackWorker& worker : workers_) {
      if (worker.thread.joinable()) worker.thread.detach();
    }
  }

  std::vector<Running> running() {
    const std::lock_guard guard(mutex_);
    const Time now = steady_now();
    std::vector<Running> all;
    for (const CallbackWorker& worker : workers_) {
      if (worker.running) all.push_back({worker.running->label, now - worker.since});
    }
    return all;
  }

 private:
  void clear_timer(Callback& callback) {
    if (!callback.timer) return;
    const auto timer = *callback.timer;
    callback.timer.reset();
    timers_.erase(timer);
  }

  void make_due(CallbackPtr callback) {
    clear_timer(*callback);
    callback->is_due = true;
    const GroupPtr& group = callback->group;
    if (!std::exchange(group->is_active, true)) runnable_.push_back(group);
    group->due.push_back(std::move(callback));
  }

  // When a free thread has something to do.
  Time next_work() const {
    const Time timer = timers_.empty() ? Time::max() : timers_.begin()->first;
    return runnable_.empty() ? timer : std::min(timer, turn_ends_);
  }

  // Makes sure that a free thread wakes by next_work().
  void ensure_progress() {
    if (next_work() == Time::max()) return;
    if (idle_ == 0) return start_thread();
    if (next_work() >= planned_wake_) return;
    planned_wake_ = Time::min();
    has_work_.notify_one();
  }

  void start_thread() {
    if (workers_.size() == threads_max_) return;
    CallbackWorker& worker = workers_.emplace_back();
    try {
      worker.thread = Thread([self = shared_from_this(), &worker] { self->work(worker); });
      ++idle_;
    } catch (const std::system_error&) {
      workers_.pop_back();  // the next request tries again
    }
  }

  void work(CallbackWorker& worker) {
    platform::name_thread(thread_name_);
    worker.own_mask = current_signal_mask();
    std::unique_lock lock(mutex_);
    for (--idle_; !is_stopping_ || !runnable_.empty();) {
      planned_wake_ = Time::max();
      const Time now = steady_now();
      while (!timers_.empty() && timers_.begin()->first <= now) make_due(timers_.begin()->second);
      if (!runnable_.empty() && now >= turn_ends_) {
        run_next_group(lock, worker, now);
        continue;
      }
      planned_wake_ = next_work();
      ++idle_;
      has_work_.wait_until(lock, planned_wake_);
      --idle_;
    }
    worker.has_exited = true;
    has_work_.notify_all();
    call_ended_.notify_all();
  }

  void run_next_group(std::unique_lock<std::mutex>& lock, CallbackWorker& worker, Time now) {
    const GroupPtr group = std::move(runnable_.front());
    runnable_.pop_front();
    const CallbackPtr callback = std::move(group->due.front());
    group->due.pop_front();
    callback->is_due = false;
    if (!callback->is_cancelled) call(lock, worker, callback, now);
    group->is_active = !group->due.empty();
    if (group->is_active) runnable_.push_back(group);
  }

  void call(std::unique_lock<std::mutex>& lock, CallbackWorker& worker, const CallbackPtr& callback,
            Time now) {
    const Time own_turn_ends = callback->was_slow ? now : now + turn;
    turn_ends_ = own_turn_ends;
    worker.running = callback;
    worker.since = now;
    callback->worker = &worker;
    if (callback->label.kind == Kind::wait) {
      callback->is_cancelled = true;
      clear_timer(*callback);
    }
    std::function<void()> run = std::exchange(callback->run, nullptr);
    ensure_progress();
    lock.unlock();

    const HeldResource holding(&worker);
    const std::optional<std::string> exception = run_with_signal_mask(worker, *callback, run);

    lock.lock();
    if (exception && on_exception_) on_exception_(callback->label, *exception);
    if (callback->is_cancelled) {
      lock.unlock();
      run = nullptr;  // its destructor is the application's code too
      lock.lock();
      call_ended_.notify_all();
    }
    callback->run = std::move(run);
    callback->was_slow = steady_now() - now > turn;
    callback->worker = nullptr;
    worker.running = nullptr;
    if (turn_ends_ == own_turn_ends) turn_ends_ = Time();
  }

  // A child process inherits the mask of the thread that starts it.
  static std::optional<std::string> run_with_signal_mask(const CallbackWorker& worker,
                                                         const Callback& callback,
                                                         const std::function<void()>& run) {
    if (Machine* const machine = Machine::current) {
      machine->run_application(run);
      return std::nullopt;
    }
    const sigset_t& mask = callback.signal_mask ? *callback.signal_mask : worker.own_mask;
    const bool differs = std::memcmp(&mask, &worker.own_mask, sizeof mask) != 0;
    if (differs) pthread_sigmask(SIG_SETMASK, &mask, nullptr);
    std::optional<std::string> exception = exception_from(run);
    if (differs) pthread_sigmask(SIG_SETMASK, &worker.own_mask, nullptr);
    return exception;
  }

  const std::size_t threads_max_;
  const char* const thread_name_;

  std::mutex mutex_;
  OnException on_exception_;
  Condition has_work_;
  Condition call_ended_;  // of a cancelled callback, or a thread has exited
  std::deque<CallbackWorker> workers_;
  std::size_t idle_ = 0;  // threads that are waiting or starting
  std::deque<GroupPtr> runnable_;
  CallbackTimers timers_;
  Time turn_ends_;                   // until then, no further call begins
  Time planned_wake_ = Time::max();  // an idle thread wakes by then
  bool is_stopping_ = false;
};

CallbackThreads::CallbackThreads(std::size_t threads_max, const char* thread_name,
                                 OnException on_exception)
    : state_(std::make_shared<State>(threads_max, thread_name, std::move(on_exception))) {}

CallbackThreads::~CallbackThreads() {
  state_->stop();
  state_->abandon();
}

CallbackThreads::GroupPtr CallbackThreads::make_group() { return std::make_shared<Group>(); }

CallbackThreads::CallbackPtr CallbackThreads::make_callback(Label label, std::function<void()> run,
                                                            GroupPtr group) {
  std::optional<sigset_t> mask;
  if (label.kind != Kind::log) sigaddset(&mask.emplace(current_signal_mask()), SIGPIPE);
  return std::make_shared<Callback>(
      Callback{std::move(label), std::move(group), mask, std::move(run)});
}

bool CallbackThreads::schedule(const CallbackPtr& callback, Time time) {
  return state_->schedule(callback, time);
}

void CallbackThreads::run_here(const CallbackPtr& callback) { state_->run_here(*callback); }

// The callback's function may own this object.
void CallbackThreads::cancel(const CallbackPtr& callback) {
  std::shared_ptr<State>(state_)->cancel(*CallbackPtr(callback));
}

void CallbackThreads::stop() { state_->stop(); }

std::vector<CallbackThreads::Running> CallbackThreads::running() const { return state_->running(); }

std::string describe(const CallbackThreads::Label& label) {
  switch (label.kind) {
    case CallbackThreads::Kind::watch:
      return "a watch of space " + label.space;
    case CallbackThreads::Kind::wait:
      return "the callback of a wait in space " + label.space;
    case CallbackThreads::Kind::stop_request:
      return "the handler of stop requests";
    case CallbackThreads::Kind::log:
      break;
  }
  return "the log's callback";
}

}  // namespace rejoin::node
