#include "engine/monitoring/member_changes.h"

#include <utility>

#include "wire/message.h"

namespace rejoin::node {
namespace {

// Core::members() follows only after a while, and without a notice.
std::set<std::string> other_members(const Core& core) {
  std::set<std::string> names;
  for (const Child& child : core.document(members_space).root().children()) {
    if (child.type == Type::reg && transport::is_valid_name(child.name)) names.insert(child.name);
  }
  names.erase(core.options().name);
  return names;
}

const char* word_for(Notice::Kind kind) {
  switch (kind) {
    case Notice::Kind::peer_up:
      return "heard";
    case Notice::Kind::peer_down:
      return "silent";
    case Notice::Kind::member_suspected:
      return "suspected";
    case Notice::Kind::member_dead:
      return "dead";
    case Notice::Kind::member_alive:
      return "alive";
    default:
      return nullptr;
  }
}

}  // namespace

void MemberChanges::begin(const Core& core) {
  const std::lock_guard guard(mutex_);
  members_ = other_members(core);
  has_begun_ = true;
}

void MemberChanges::note(const Core& core, const Notice& notice, std::uint64_t time_ms) {
  // Of a space it is only said for whom its garbage collection waits.
  const char* word = notice.space.empty() ? word_for(notice.kind) : nullptr;
  const bool members_changed =
      notice.kind == Notice::Kind::changed && notice.space == members_space;
  if (word == nullptr && !members_changed) return;
  if (word != nullptr && permissions_of(core.options().devices, notice.peer)) return;
  const std::lock_guard guard(mutex_);
  if (!has_begun_) return;
  if (word != nullptr) return add({time_ms, notice.peer, word});
  const std::set<std::string> before = std::exchange(members_, other_members(core));
  for (const std::string& name : before) {
    if (!members_.contains(name)) add({time_ms, name, "left"});
  }
  for (const std::string& name : members_) {
    if (!before.contains(name)) add({time_ms, name, "joined"});
  }
}

std::vector<MemberChanges::Change> MemberChanges::last() const {
  const std::lock_guard guard(mutex_);
  return {changes_.begin(), changes_.end()};
}

void MemberChanges::add(Change change) {
  changes_.push_front(std::move(change));
  if (changes_.size() > kept_max) changes_.pop_back();
}

}  // namespace rejoin::node
