#include "replica/patching.h"

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "host/paging.h"

namespace rejoin::node::patching {
namespace {

void append_cells(Step& step, const std::string& name, StoredCells cells) {
  step.append_now(CellsRecord{name, std::move(cells)});
  step.replica.copy.staged_at = step.node.log.next();
}

// The replica's next tick follows their batch.
void queue_cells(Step& step, Replica::Patch& state, const std::string& name, StoredCells cells) {
  state.queued.clear();
  for (const Document::StoredCell& cell : cells) state.queued.insert(cell.key);
  append_cells(step, name, std::move(cells));
  step.effects.joins_batch = true;
}

Result<std::string> content_of(CellSource& source, std::string_view wanted) {
  std::string content;
  REJOIN_TRY(source.scan(wanted, [&](std::string_view key, std::string_view bytes) {
    if (key == wanted) content = bytes;
    return false;
  }));
  return content;
}

Status preserve(Step& step, Replica::Patch& state, const std::set<std::string_view>& keys) {
  StoredCells former;
  for (const std::string_view key : keys) {
    if (state.queued.contains(key)) continue;
    REJOIN_TRY_ASSIGN(const std::string patched, content_of(state.cells->patch(), key));
    if (!patched.empty()) continue;
    REJOIN_TRY_ASSIGN(const std::string content, content_of(state.cells->base(), key));
    state.bytes += key.size() + content.size();
    former.push_back({std::string(key), patch::encode(content)});
  }
  append_cells(step, patch::name_for(step.replica.name), std::move(former));
  return {};
}

}  // namespace

const Replica::Patch* open(Step& step) {
  std::optional<Replica::Patch>& state = step.replica.copy.patch;
  if (state) return &*state;
  std::optional<std::string> header = stored_header(step.document);
  if (!header) return nullptr;
  state = Replica::Patch{
      .cells = std::make_shared<PatchedCells>(*step.context().paged.store, step.replica.name),
      .header = *std::move(header)};
  return &*state;
}

void write(Step& step, StoredCells cells) {
  const std::string name = patch::name_for(step.replica.name);
  std::optional<Replica::Patch>& state = step.replica.copy.patch;
  if (!state) {
    step.effects.joins_batch = true;
    return append_cells(step, name, {});
  }
  for (auto& [key, bytes] : cells) {
    state->bytes += key.size() + bytes.size();
    bytes = patch::encode(bytes);
  }
  queue_cells(step, *state, name, std::move(cells));
}

void commit(Step& step) {
  std::optional<Replica::Patch>& state = step.replica.copy.patch;
  REJOIN_ASSERT(state.has_value());
  state->is_committed = true;
  queue_cells(step, *state, step.replica.name, {{std::string(patch::mark_key), "1"}});
}

void drop(Step& step) {
  Replica::Copy& state = step.replica.copy;
  if (state.is_folding()) return;
  state.patch.reset();
  step.append_now(DropRecord{patch::name_for(step.replica.name)});
  step.effects.joins_batch = true;
  state.staged_at = step.node.log.next();
}

Status on_checkpoint(Step& step, const StoredCells& dirty, const StoredCells& index) {
  std::optional<Replica::Patch>& state = step.replica.copy.patch;
  REJOIN_ASSERT(state.has_value());
  std::set<std::string_view> keys;  // in order, because neighbours are read together
  for (const StoredCells* cells : {&dirty, &index}) {
    for (const Document::StoredCell& cell : *cells) keys.insert(cell.key);
  }
  if (!state->is_committed) return preserve(step, *state, keys);

  // A batch writes its checkpoints before a part that is being folded in.
  StoredCells newer;
  for (const Document::StoredCell& cell : dirty) {
    if (state->queued.contains(cell.key)) newer.push_back(cell);
  }
  append_cells(step, step.replica.name, std::move(newer));
  StoredCells outdated;
  for (const std::string_view key : keys) outdated.push_back({std::string(key), {}});
  append_cells(step, patch::name_for(step.replica.name), std::move(outdated));
  return {};
}

Micros fold(Step& step) {
  std::optional<Replica::Patch>& state = step.replica.copy.patch;
  REJOIN_ASSERT(state.has_value());
  if (!step.is_durable(step.replica.copy.staged_at)) return never;
  StoredCells part;
  std::size_t bytes = 0;
  const Status read =
      state->cells->patch().scan(state->position, [&](std::string_view key, std::string_view cell) {
        part.push_back({std::string(key), std::string(patch::decode(cell))});
        bytes += sizeof(Document::StoredCell) + key.size() + cell.size();
        return bytes < step.part_bytes();
      });
  if (!read) {
    step.load_failed(step.replica.name, read.error());
    return step.now() + step.options().exchange_interval;
  }
  if (!part.empty()) {
    state->position = part.back().key + '\0';
    queue_cells(step, *state, step.replica.name, std::move(part));
    return never;
  }
  state->cells->note_folded();
  state.reset();
  append_cells(step, step.replica.name, {{std::string(patch::mark_key), {}}});
  drop(step);
  step.effects.has_progressed = true;
  return never;
}

}  // namespace rejoin::node::patching
