#include "redis/execution/script_cache.h"

namespace rejoin::node::redis {
namespace {

std::size_t cached_bytes(const Script& script) {
  constexpr std::size_t overhead_bytes = 256;
  return script.bytecode.capacity() + overhead_bytes;
}

}  // namespace

const Script* ScriptCache::find(std::string_view sha) {
  const auto found = by_sha_.find(sha);
  if (found == by_sha_.end()) return nullptr;
  scripts_.splice(scripts_.begin(), scripts_, found->second);
  return &scripts_.front();
}

const Script& ScriptCache::add(Script script) {
  while (!scripts_.empty() && bytes_ + cached_bytes(script) > bytes_max_) {
    bytes_ -= cached_bytes(scripts_.back());
    by_sha_.erase(scripts_.back().sha);
    scripts_.pop_back();
  }
  const Script& added = scripts_.emplace_front(std::move(script));
  bytes_ += cached_bytes(added);
  by_sha_.emplace(added.sha, scripts_.begin());
  return added;
}

void ScriptCache::clear() {
  by_sha_.clear();
  scripts_.clear();
  bytes_ = 0;
}

}  // namespace rejoin::node::redis
