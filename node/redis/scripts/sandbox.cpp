#include "redis/scripts/sandbox.h"

#include <algorithm>
#include <ctime>
#include <stdexcept>
#include <utility>

#include "redis/protocol/c_locale.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t bytes_between_hooks = 8U << 20;
constexpr std::size_t timed_block_bytes = 512;
constexpr int hook_mask = LUA_MASKCOUNT | LUA_MASKCALL;  // C functions call others in loops

// It lags by a few milliseconds, and costs a fraction of the precise clock.
std::chrono::nanoseconds coarse_time() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
}

void time_hook(lua_State* lua, lua_Debug* /*event*/) { Sandbox::of(lua).check_time(); }

int on_panic(lua_State* lua) { Sandbox::of(lua).stop(Sandbox::Outcome::failed); }

// Most scripts end before the collector first runs.
void postpone_collection(lua_State* lua) {
  const int pause = lua_gc(lua, LUA_GCSETPAUSE, 1000);
  lua_gc(lua, LUA_GCCOLLECT, 0);
  lua_gc(lua, LUA_GCSETPAUSE, pause);
}

}  // namespace

Sandbox::Sandbox(std::size_t bytes_max, const Body& prepare) : heap_(bytes_max) {
  const Outcome outcome = enter([&](lua_State*) {
    lua_ = lua_newstate(allocate, this);
    lua_atpanic(lua_, on_panic);
    prepare(lua_);
    postpone_collection(lua_);
  });
  if (outcome != Outcome::done) throw std::runtime_error("cannot create a Lua state");
  heap_.save();
}

Sandbox& Sandbox::of(lua_State* lua) {
  void* sandbox = nullptr;
  lua_getallocf(lua, &sandbox);
  return *static_cast<Sandbox*>(sandbox);
}

Sandbox::Outcome Sandbox::run(const Check& check, const Body& body) {
  struct Restorer {
    Heap& heap;
    ~Restorer() { heap.restore(); }
  };
  const Restorer restorer{heap_};
  check_ = &check;
  adapt_hook();
  const Outcome outcome = passes_check() ? enter(body) : Outcome::failed;
  check_ = nullptr;
  if (interruption_) std::rethrow_exception(std::exchange(interruption_, {}));
  return outcome;
}

Sandbox::Outcome Sandbox::enter(const Body& body) {
  const CLocale c_locale;
  if (setjmp(exit_) != 0) return outcome_;
  body(lua_);
  return Outcome::done;
}

void Sandbox::stop(Outcome outcome) {
  outcome_ = outcome;
  std::longjmp(exit_, 1);
}

void Sandbox::check_time() {
  steps_ = 0;
  if (coarse_time() >= deadline_ && !passes_check()) stop(Outcome::failed);
}

bool Sandbox::passes_check() noexcept try {
  const std::chrono::nanoseconds time = (*check_)();
  deadline_ = coarse_time() + time;
  return true;
} catch (...) {
  interruption_ = std::current_exception();
  return false;
}

void* Sandbox::allocate(void* sandbox, void* block, std::size_t old_size, std::size_t size) {
  Sandbox& self = *static_cast<Sandbox*>(sandbox);
  if (size > timed_block_bytes) self.check_time();
  void* resized = self.heap_.resize(block, old_size, size);
  if (resized == nullptr && size > 0) self.stop(Outcome::out_of_memory);
  if (self.heap_.used() > self.peak_bytes_) self.adapt_hook();
  return resized;
}

// One instruction can take a pass over the whole heap, as when it compares two strings. So the
// larger the heap, the more often the hook runs.
void Sandbox::adapt_hook() {
  peak_bytes_ = heap_.used();
  const std::size_t instructions = std::max<std::size_t>(1, bytes_between_hooks / peak_bytes_);
  lua_sethook(lua_, time_hook, hook_mask, static_cast<int>(instructions));
}

// Each coroutine has a hook of its own, which adapt_hook() does not reach.
void Sandbox::watch_coroutine(lua_State* coroutine) {
  lua_sethook(coroutine, time_hook, hook_mask, 1);
}

}  // namespace rejoin::node::redis
