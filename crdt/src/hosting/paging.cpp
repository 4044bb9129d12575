#include "host/paging.h"

#include "paging/pager.h"
#include "state/stored_form.h"
#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

Store& store_of(const Document& document) { return *ViewAccess::store(document.root()); }

Pager& pager_of(const Document& document) {
  REJOIN_ASSERT(is_paged(document));
  return *store_of(document).pager;
}

}  // namespace

void start_paging(Document& document, const Paging& paging) {
  Store& store = store_of(document);
  REJOIN_ASSERT(!store.pager && store.tree.size() == 1);
  store.pager = std::make_unique<Pager>(store, paging);
}

Status open_paged(Document& document, std::string_view header, const Paging& paging,
                  const Document* predecessor) {
  Store& store = store_of(document);
  if (predecessor != nullptr) store.tree.start_generations_after(store_of(*predecessor).tree);
  Status opened;
  const Status read = catch_load_error([&] {
    const std::optional<std::string> summary = read_cell(*paging.source, summary_key({}));
    const RootSummary root = summary ? RootSummary::decode(*summary) : RootSummary();
    if (!summary || !root.describes(header)) {
      opened = make_error(ErrorCode::not_found, "the stored cells have no index");
      return;
    }
    opened = load_header(store, header, [&] {
      start_paging(document, paging);
      store.pager->open(root, header);
    });
    if (opened) opened = finish_load(store);
  });
  return read ? opened : read;
}

Status preload(Document& document) {
  return catch_load_error([&] { pager_of(document).preload(); });
}

StoredCells take_index_changes(Document& document, const std::string& header,
                               const StoredCells& dirty_cells) {
  return pager_of(document).checkpoint(header, dirty_cells);
}

void confirm_checkpoint(Document& document) { pager_of(document).confirm_checkpoint(); }

std::optional<std::string> stored_header(const Document& document) {
  return pager_of(document).index().stored_header();
}

Status forget_deleted_keys(Document& document) {
  Pager& pager = pager_of(document);
  pager.index().clear_journal();
  return catch_load_error([&] {
    pager.index().filter_garbage([&](const std::string& key) {
      return !pager.is_deleted(key) && read_cell(*pager.source(), key).has_value();
    });
  });
}

bool is_paged(const Document& document) { return store_of(document).pager != nullptr; }

bool has_evicted(const Document& document) { return store_of(document).has_evicted(); }

bool has_unsaved(const Document& document) { return pager_of(document).has_unsaved(); }

std::size_t uncollected_removals(const Document& document) {
  return store_of(document).cells.removals().size();
}

std::size_t deleted_key_bytes(const Document& document) {
  return store_of(document).cells.deleted_key_bytes();
}

std::size_t resident_bytes(const Document& document) { return pager_of(document).resident_bytes(); }

void count_in(Document& document, std::shared_ptr<CellCache> cache) {
  pager_of(document).count_in(std::move(cache));
}

std::size_t evict(Document& document, std::size_t bytes) { return pager_of(document).evict(bytes); }

bool has_stored_garbage(const Document& document) {
  return pager_of(document).index().has_garbage();
}

Result<bool> load_garbage(Document& document, const Clock& stable, std::size_t removed_min) {
  Store& store = store_of(document);
  return store.garbage.load(store, pager_of(document), stable, removed_min);
}

std::size_t total_bytes(const Document& document) { return pager_of(document).total_bytes(); }

std::size_t backlog_bytes(const Document& document, const Clock& base, std::size_t enough) {
  const Store& store = store_of(document);
  if (base.empty() || !document.tells_since(base)) return total_bytes(document);
  const std::vector<Sequence> since = store.writers.dense_with_retired(base);
  const std::size_t bytes = pager_of(document).backlog_bytes(since, enough);
  if (bytes > enough || total_bytes(document) <= enough) return bytes;
  // An evicted subtree removal may rule out a delta.
  const Status loaded = catch_load_error([&] { pager_of(document).load_since(since); });
  if (!loaded && loaded.error().code != ErrorCode::limit_exceeded) throw LoadError(loaded.error());
  return loaded && document.tells_since(base) ? bytes : total_bytes(document);
}

Result<CopyPage> copy_page(const Document& document, const std::string& position,
                           std::size_t bytes) {
  try {
    REJOIN_TRY_ASSIGN(CopyPage page, pager_of(document).index().copy_page(position, bytes));
    page.total = total_bytes(document);
    return page;
  } catch (const LoadError& failure) {
    return failure.error();
  }
}

}  // namespace rejoin
