#include <utility>

#include "host/paging.h"
#include "host/repair.h"
#include "nodes/node_paths.h"
#include "state/stored_form.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

Status join_whole(Document& empty, const Delta& state) {
  REJOIN_TRY_ASSIGN(const Applied joined, empty.join(state));
  if (joined != Applied::missing && state.scope == Delta::Scope::whole) return {};
  return make_error(ErrorCode::malformed, "the delta is not a whole state");
}

// The next checkpoint of a document that is not paged is written over its predecessor's cells.
void delete_stored_cells(Store& before, Store& after) {
  const auto note = [&](std::string key) { after.cells.note_deleted(std::move(key)); };
  before.cells.take_dirty(note, [](NodeIndex) {});
  for (const std::string& key : before.stale_segments) note(key);
  before.tree.for_each([&](NodeIndex index) {
    if (before.tree.node(index).stored) note(stored_key(before.tree, index));
  });
}

}  // namespace

Result<Document> successor_from(const Delta& state, const Document& predecessor) {
  Document successor(predecessor.self());
  ViewAccess::store(successor.root())
      ->tree.start_generations_after(ViewAccess::store(predecessor.root())->tree);
  REJOIN_TRY(join_whole(successor, state));
  return successor;
}

Result<CopyPage> copy_from(const Delta& state, const Paging& paging) {
  Document copy{ReplicaId()};
  start_paging(copy, paging);
  REJOIN_TRY(join_whole(copy, state));
  CopyPage page;
  page.restarts = true;
  page.header = copy.header();
  copy.take_dirty([&](Document::StoredCell cell) { page.cells.push_back(std::move(cell)); });
  for (Document::StoredCell& cell : take_index_changes(copy, page.header, page.cells))
    page.cells.push_back(std::move(cell));
  return page;
}

Delta difference(const Document& document, const Document& other) {
  Delta delta;
  if (other.includes(document.clock_with_retired())) {
    delta.clock = document.clock();
    delta.retired_hash = document.retired_hash();
  } else if (other.includes(document.retired())) {
    Clock base = other.clock_with_retired();
    base.meet(document.clock());
    delta = document.delta_since(base);
  } else {
    delta = document.whole();
  }
  delta.retired = document.retired();
  return delta;
}

Status join_difference(const Document& document, Document& other) {
  Delta delta;
  REJOIN_TRY(catch_load_error([&] { delta = difference(document, other); }));
  REJOIN_TRY_ASSIGN(const Applied joined, other.join(delta));
  REJOIN_ASSERT(joined != Applied::missing);
  return {};
}

void take_identity(Document& successor, const Document& document) {
  ViewAccess::store(successor.root())
      ->writers.take_identity(ViewAccess::store(document.root())->writers);
}

void replace_document(Document& document, Document successor) {
  REJOIN_ASSERT(is_paged(document) == is_paged(successor));
  Store& before = *ViewAccess::store(document.root());
  Store& after = *ViewAccess::store(successor.root());
  if (!is_paged(document)) delete_stored_cells(before, after);
  take_identity(successor, document);
  after.changed.track(before.changed.is_tracking());
  after.expiries.set_time(before.expiries.now());
  after.changed.add(NodeTree::root);
  document = std::move(successor);
}

Status adopt_copy(Document& document, Document copy) {
  REJOIN_TRY(join_difference(document, copy));
  replace_document(document, std::move(copy));
  return {};
}

}  // namespace rejoin
