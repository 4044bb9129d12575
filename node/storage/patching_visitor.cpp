#include "storage/patching_visitor.h"

#include <utility>

#include "store/patch.h"

namespace rejoin::node::sqlite {

Status PatchingVisitor::space(const SpaceRow& row) {
  ids_.emplace(row.name, row.id);
  return to_.space(row);
}

void PatchingVisitor::find_patches() {
  for (const auto& [name, id] : ids_) {
    const auto found = ids_.find(patch::name_for(name));
    if (found == ids_.end()) continue;
    patches_.emplace(id, found->second);
    held_.try_emplace(id);
    held_.try_emplace(found->second);
  }
  ids_.clear();
}

Status PatchingVisitor::cell(std::int64_t space, std::string_view key, std::string_view bytes) {
  find_patches();
  const auto held = held_.find(space);
  if (held == held_.end()) return to_.cell(space, key, bytes);
  held->second.emplace(key, bytes);
  return {};
}

Status PatchingVisitor::pass_on_held() {
  for (const auto& [space, patch_id] : std::exchange(patches_, {})) {
    Cells& cells = held_.at(space);
    if (cells.contains(patch::mark_key)) {
      for (const auto& [key, stored] : held_.at(patch_id)) cells[key] = patch::decode(stored);
    }
    for (const auto& [key, bytes] : cells) {
      if (!bytes.empty()) REJOIN_TRY(to_.cell(space, key, bytes));
    }
  }
  held_.clear();
  return {};
}

Status PatchingVisitor::record(std::int64_t space, RecordKind kind, std::string_view bytes) {
  REJOIN_TRY(pass_on_held());
  return to_.record(space, kind, bytes);
}

Status PatchingVisitor::end() {
  REJOIN_TRY(pass_on_held());
  return to_.end();
}

}  // namespace rejoin::node::sqlite
