#include "base/machine.h"

#include "rejoin/crdt/id.h"
#include "rejoin/node/now.h"
#include "rejoin/transport/blocked_signals.h"

namespace rejoin::node {

SteadyTime steady_now() {
  if (const Machine* machine = Machine::current) return SteadyTime(machine->now().monotonic);
  return std::chrono::steady_clock::now();
}

void sleep_for(std::chrono::microseconds duration) {
  if (Machine::current == nullptr) return std::this_thread::sleep_for(duration);
  for (const SteadyTime end = steady_now() + duration; steady_now() < end;)
    Machine::current->block(&end, end);
}

void Condition::wait_until(std::unique_lock<std::mutex>& lock, SteadyTime deadline) {
  if (Machine* const machine = Machine::current) {
    lock.unlock();
    machine->block(this, deadline);
    lock.lock();
  } else if (deadline == SteadyTime::max()) {
    real_.wait(lock);  // NOLINT(bugprone-spuriously-wake-up-functions): the caller loops
  } else {
    real_.wait_until(lock, deadline);  // NOLINT(bugprone-spuriously-wake-up-functions)
  }
}

Thread::Thread(std::function<void()> body) {
  Machine* const machine = Machine::current;
  if (machine == nullptr) {
    real_ = transport::background_thread(std::move(body));
    return;
  }
  has_ended_ = std::make_shared<bool>(false);
  machine->start_thread([machine, has_ended = has_ended_, body = std::move(body)] {
    body();
    *has_ended = true;
    machine->notify(has_ended.get());
  });
}

void Thread::join() {
  if (!has_ended_) return real_.join();
  while (!*has_ended_) Machine::current->block(has_ended_.get(), SteadyTime::max());
  has_ended_.reset();
}

void Thread::detach() { has_ended_ ? has_ended_.reset() : real_.detach(); }

}  // namespace rejoin::node
