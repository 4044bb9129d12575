#include "attachments/sync.h"

#include <algorithm>

namespace rejoin::node::attachments {

Status Sync::with_space(const std::string& name, const std::function<void(SpaceSync&)>& work) {
  auto open = spaces_.find(name);
  if (open == spaces_.end()) {
    const auto rule = std::ranges::find_if(
        rules_, [&](const AttachmentRule& one) { return matches(one.spaces, name); });
    auto space = std::make_unique<SpaceSync>(host_, options_, name,
                                             rule == rules_.end() ? AttachmentRule() : *rule);
    if (Status loaded = space->holdings().load(); !loaded) return loaded;
    space->set_frozen(is_frozen_);
    open = spaces_.emplace(name, Open{std::move(space)}).first;
  }
  work(*open->second.space);
  reschedule(name, open->second);
  return {};
}

void Sync::close(const std::string& name) {
  const auto open = spaces_.find(name);
  if (open == spaces_.end()) return;
  responder_.forget(open->second.space->holdings());
  schedule_.erase({open->second.due, name});
  spaces_.erase(open);
}

void Sync::receive(const AttachmentMessage& message) {
  (void)with_space(message.body.space, [&](SpaceSync& space) {
    space.receive(message.peer, message.body, responder_);
  });
}

void Sync::set_frozen(bool is_frozen) {
  is_frozen_ = is_frozen;
  for (auto& [name, open] : spaces_) {
    open.space->set_frozen(is_frozen);
    reschedule(name, open);
  }
}

void Sync::reschedule(const std::string& name, Open& open) {
  schedule_.erase({open.due, name});
  open.due = open.space->deadline();
  schedule_.emplace(open.due, name);
}

void Sync::tick() {
  std::vector<std::string> due = responder_.tick();
  for (auto next = schedule_.begin(); next != schedule_.end() && next->first <= host_.now();
       ++next) {
    due.push_back(next->second);
  }
  for (const std::string& name : due) (void)with_space(name, &SpaceSync::tick);
}

Micros Sync::deadline() const {
  return std::min(responder_.deadline(), schedule_.empty() ? never : schedule_.begin()->first);
}

}  // namespace rejoin::node::attachments
