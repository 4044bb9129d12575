#include "store/storage.h"

#include <utility>

#include "core/core.h"
#include "rejoin/crdt/delta.h"
#include "store/patch.h"

namespace rejoin::node {
namespace {

// What was once applied or kept here and is refused now is damaged, whatever the refusal says;
// unless a newer program wrote it.
Error damaged(const std::string& space, const std::string& what, const Error& cause) {
  const bool newer = cause.code == ErrorCode::unsupported_version;
  if (cause.code == ErrorCode::io || cause.code == ErrorCode::disk_full) return cause;
  return make_error(newer ? cause.code : ErrorCode::corrupt, what + ": " + cause.message,
                    "space " + space);
}

}  // namespace

std::string staging_name(const std::string& space) { return '\1' + space; }

bool is_staging_name(std::string_view name) { return name.starts_with('\1'); }

std::uint64_t PersistBatch::bytes() const {
  std::uint64_t sum = 0;
  for (const CellsRecord& record : cells) {
    for (const auto& [key, content] : record.cells) sum += key.size() + content.size();
  }
  for (const LogRecord& record : log) sum += record.bytes.size();
  for (const CheckpointRecord& checkpoint : checkpoints) {
    sum += checkpoint.header.size();
    for (const Document::StoredCell& cell : checkpoint.dirty_cells) {
      sum += cell.key.size() + cell.bytes.size();
    }
  }
  return sum;
}

SpaceLoader::SpaceLoader(std::string name, ReplicaId replica, HybridTime last_time) {
  space_.name = std::move(name);
  space_.replica = replica;
  space_.last_time = last_time;
  space_.document = Document(replica);
}

Status SpaceLoader::header(std::string_view bytes) {
  space_.header = hash_bytes(bytes);
  if (auto status = space_.document.load_header(bytes); !status.ok()) {
    return damaged(space_.name, "its header cannot be read", status.error());
  }
  return {};
}

Status SpaceLoader::refuse_to_index(const PersistBatch& /*batch*/) {
  return make_error(ErrorCode::corrupt, "they have no index");
}

Status SpaceLoader::open_paged(std::string_view header, const PagedStorage& paged,
                               const WriteBatch& storage, bool verifies) {
  REJOIN_TRY_ASSIGN(space_.cells, committed_cells(*paged.store, space_.name));
  const Paging paging{space_.cells, paged.cache};
  if (is_system_space(space_.name)) {  // the protocol reads it everywhere, so it stays in memory
    Status status = header.empty() ? Status() : this->header(header);
    const Status scanned =
        paging.source->scan("", [&](std::string_view key, std::string_view bytes) {
          if (status) status = cell(key, bytes);
          return status.ok();
        });
    return status ? scanned : status;
  }
  Document& document = space_.document;
  if (header.empty()) {
    start_paging(document, paging);
    return {};
  }
  space_.header = hash_bytes(header);
  Status status = rejoin::open_paged(document, header, paging);
  if (!status && status.error().code == ErrorCode::not_found) {
    status = build_index(header, expected_, paging, [&](StoredCells cells, std::size_t count) {
      if (paged.on_indexed) paged.on_indexed(count);
      if (cells.empty()) return Status();
      PersistBatch batch;
      batch.cells.push_back({space_.name, std::move(cells)});
      return storage(batch);
    });
    if (status) status = rejoin::open_paged(document, header, paging);
  }
  if (status && verifies && paged.cache->bytes + total_bytes(document) <= paged.cache->bytes_max) {
    status = preload(document);
  }
  return status ? status : damaged(space_.name, "its cells cannot be read", status.error());
}

Status SpaceLoader::cell(std::string_view key, std::string_view bytes) {
  if (is_index_key(key)) return {};
  if (auto status = space_.document.load_cell(key, bytes); !status.ok()) {
    return damaged(space_.name, "a cell cannot be read", status.error());
  }
  return {};
}

Status SpaceLoader::begin_log() {
  if (loaded_) return {};
  loaded_ = true;
  if (auto status = space_.document.finish_load(); !status.ok()) {
    return damaged(space_.name, "its cells are inconsistent", status.error());
  }
  if (expected_ && space_.document.hash() != *expected_) {
    return make_error(ErrorCode::corrupt,
                      "its cells hash to " + space_.document.hash().to_string() +
                          ", but the checkpoint recorded the state hash " + expected_->to_string(),
                      "space " + space_.name);
  }
  return {};
}

Status SpaceLoader::record(RecordKind kind, std::string bytes) {
  if (auto status = begin_log(); !status.ok()) return status;
  space_.log_bytes += bytes.size();
  const auto applied = [&]() -> Result<Applied> {
    if (kind == RecordKind::delta) {
      auto delta = Delta::decode(std::move(bytes));
      if (!delta.ok()) return std::move(delta).error();
      return space_.document.join(*delta);
    }
    if (kind == RecordKind::retired || kind == RecordKind::restored) {
      auto ids = Clock::decode(bytes);
      if (!ids.ok()) return std::move(ids).error();
      for (const auto& [id, last] : *ids) {
        if (kind == RecordKind::restored) {
          space_.document.restore(id);
        } else if (space_.document.seen(id) == last) {
          space_.document.retire(id);
        } else {
          return Applied::missing;
        }
      }
      return Applied::applied;
    }
    auto event = Event::decode(std::move(bytes));
    if (!event.ok()) return std::move(event).error();
    auto outcome = space_.document.apply(**event);
    // Only our own times bind us: those of others may come from a clock that is far ahead. The last
    // one counts, not the latest: our clock may have been wrong before.
    if ((*event)->writer() == space_.replica) space_.last_time = (*event)->time();
    space_.recent.push_back(*std::move(event));
    return outcome;
  }();
  if (!applied.ok()) return damaged(space_.name, "a log record cannot be applied", applied.error());
  if (*applied == Applied::missing) {
    return make_error(ErrorCode::corrupt,
                      "a log record depends on writes that are not in the store",
                      "space " + space_.name);
  }
  return {};
}

Result<StoredSpace> SpaceLoader::finish() {
  if (auto status = begin_log(); !status.ok()) return std::move(status).error();
  return std::move(space_);
}

}  // namespace rejoin::node
