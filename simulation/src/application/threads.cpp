#include "application/threads.h"

#include <algorithm>
#include <condition_variable>
#include <cstdio>
#include <exception>
#include <mutex>
#include <stdexcept>
#include <thread>
#include <utility>

#include "rejoin/crdt/assert.h"

namespace rejoin::simulation {
namespace {

// It is no limit, because the thread may be at a breakpoint.
constexpr std::chrono::seconds long_turn{20};

}  // namespace

struct Threads::Member {
  explicit Member(const Group& of) : group(of) {}

  bool may_run() const { return group.is_killed || !group.is_paused || !group.is_paused(); }

  // Each side passes the turn to the other, and waits to get it back.
  void pass_turn(bool to_member) {
    {
      const std::lock_guard guard(mutex);
      has_turn = to_member;
    }
    passed.notify_one();
  }
  void await_turn() {
    std::unique_lock lock(mutex);
    passed.wait(lock, [&] { return has_turn; });
  }

  const Group& group;
  std::thread thread;
  std::mutex mutex;
  std::condition_variable passed;
  bool has_turn = false;
  bool has_ended = false;
  bool is_blocked = true;
  bool is_killable = false;
  const void* event = nullptr;
  std::uint64_t waits = 0;  // a timer belongs to one of them
  std::list<std::shared_ptr<Member>>::iterator place;
};

Threads::Threads(EventQueue& queue, std::function<void()> before_turn,
                 std::function<void()> after_turn)
    : queue_(queue), before_turn_(std::move(before_turn)), after_turn_(std::move(after_turn)) {}

Threads::~Threads() { REJOIN_REQUIRE(members_.empty(), "a simulated thread has outlived its run"); }

void Threads::start(const Group& group, std::function<void()> body) {
  const auto member = std::make_shared<Member>(group);
  member->thread = std::thread([&self = *member, body = std::move(body)]() mutable {
    self.await_turn();
    std::exchange(body, nullptr)();  // its destructor needs the turn too
    self.has_ended = true;
    self.pass_turn(false);
  });
  member->place = members_.insert(members_.end(), member);
  make_ready(*member);
}

void Threads::notify(const void* event) {
  for (const auto& member : members_) {
    if (member->event == event) make_ready(*member);
  }
}

void Threads::make_ready(Member& member) {
  if (!std::exchange(member.is_blocked, false)) return;
  ++member.waits;
  ready_.push_back(&member);
  resume();
}

// A thread that becomes ready meanwhile runs in a later step, so that a loop of wake-ups is subject
// to the run's limit on steps.
void Threads::resume() {
  if (std::ranges::none_of(ready_, &Member::may_run) || std::exchange(is_run_due_, true)) return;
  queue_.after(Duration(0), [this] {
    for (std::size_t left = ready_.size(); left > 0 && run_next(&Member::may_run); --left)
      after_turn_();
    is_run_due_ = false;
    resume();
  });
}

bool Threads::run_next(const std::function<bool(const Member*)>& may_run) {
  const auto next = std::ranges::find_if(ready_, may_run);
  if (next == ready_.end()) return false;
  Member& member = **next;
  ready_.erase(next);
  give_turn(member);
  return true;
}

void Threads::give_turn(Member& member) {
  REJOIN_ASSERT(running_ == nullptr);
  before_turn_();
  ++turns_;
  running_ = &member;
  member.pass_turn(true);
  {
    std::unique_lock lock(member.mutex);
    const auto is_back = [&] { return !member.has_turn; };
    if (!member.passed.wait_for(lock, long_turn, is_back)) {
      std::fputs(
          "The simulation is stuck in the application's code. Virtual time passes only in the "
          "waits of Space, Receipt and Process, not in a future, a lock or a real sleep.\n",
          stderr);
      member.passed.wait(lock, is_back);
    }
  }
  running_ = nullptr;
  if (!member.has_ended) return;
  member.thread.join();
  members_.erase(member.place);
}

void Threads::block(const void* event, Duration until) {
  if (running_ == nullptr) {
    throw std::logic_error("a call would block outside the application's threads; call it in one");
  }
  Member& self = *running_;
  const auto throw_if_killed = [&] {
    const bool may_throw =
        self.is_killable && until != Duration::max() && std::uncaught_exceptions() == 0;
    if (may_throw && self.group.is_killed) throw Killed();
  };
  throw_if_killed();
  self.event = event;
  self.is_blocked = true;
  if (until != Duration::max()) {
    queue_.at(until, [this, weak = std::weak_ptr(*self.place), wait = self.waits] {
      if (const auto member = weak.lock(); member && member->waits == wait) make_ready(*member);
    });
  }
  self.pass_turn(false);
  self.await_turn();
  throw_if_killed();
}

void Threads::wait(const void* event, Duration until, const std::function<bool()>& holds) {
  for (;;) {
    if (running_ != nullptr && running_->group.is_killed) {
      if (std::uncaught_exceptions() > 0) return;
      throw Killed();
    }
    if (holds() || queue_.now() >= until) return;
    block(event, until);
  }
}

void Threads::run_killable(const std::function<void()>& code) {
  Member& self = *running_;
  if (self.group.is_killed) return;
  struct Scope {
    bool& flag;
    bool outer = std::exchange(flag, true);
    ~Scope() { flag = outer; }
  };
  const Scope killable{self.is_killable};
  try {
    code();
  } catch (const Killed&) {  // NOLINT(bugprone-empty-catch): the code is unwound
  }
}

bool Threads::is_in_killable() const { return running_ != nullptr && running_->is_killable; }

void Threads::wake(const Group& group) {
  for (const auto& member : members_) {
    if (&member->group == &group) make_ready(*member);
  }
}

void Threads::unwind() {
  while (run_next([](const Member* member) { return member->group.is_killed; })) {
  }
}

}  // namespace rejoin::simulation
