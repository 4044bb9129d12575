#include "storage/inspect.h"

#include <utility>

#include "rejoin/node/space_names.h"
#include "storage/disk_store.h"
#include "storage/loading.h"
#include "storage/space_opener.h"
#include "store/patch.h"

namespace rejoin::node {
namespace {

// Counts what passes on its way to a loader.
class CountingVisitor : public sqlite::ScanVisitor {
 public:
  explicit CountingVisitor(sqlite::ScanVisitor& loader) : loader_(loader) {}

  Status space(const sqlite::SpaceRow& row) override {
    counts_[row.id].header_bytes = row.header.size();
    return loader_.space(row);
  }
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override {
    InspectedSpace& counts = counts_[space];
    ++counts.stored_cells;
    counts.stored_cell_bytes += key.size() + bytes.size();
    return loader_.cell(space, key, bytes);
  }
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override {
    InspectedSpace& counts = counts_[space];
    if (kind == RecordKind::event) ++counts.log_events;
    if (kind == RecordKind::delta) ++counts.log_deltas;
    counts.log_bytes += bytes.size();
    return loader_.record(space, kind, bytes);
  }
  Status end() override { return loader_.end(); }

  std::vector<InspectedSpace> take_counted(std::vector<StoredSpace> spaces) {
    std::vector<InspectedSpace> out;
    for (auto& [id, counts] : counts_) {  // by id, as the loaders are
      counts.space = std::move(spaces[out.size()]);
      out.push_back(std::move(counts));
    }
    return out;
  }

 private:
  sqlite::ScanVisitor& loader_;
  std::map<std::int64_t, InspectedSpace> counts_;
};

Result<std::unique_ptr<sqlite::DiskStore>> open_to_inspect(const std::string& directory,
                                                           Inspection& out) {
  SqliteOptions options;
  options.directory = directory;
  options.read_only = true;
  out.directory = directory;
  out.database_bytes = sqlite::size_of(sqlite::database_path(directory));
  out.write_ahead_bytes = sqlite::commit_bytes(directory);
  return sqlite::DiskStore::open(std::move(options));
}

void describe_loaded(sqlite::DiskStore& store, std::vector<InspectedSpace> spaces,
                     Inspection& out) {
  out.format = store.format();
  out.commits = store.commits();
  out.certain = store.doubt().empty();
  out.doubt = store.doubt();
  out.free_bytes = store.free_bytes();
  for (InspectedSpace& inspected : spaces) {
    inspected.space.last_writes_uncertain = !out.certain;
    const bool is_system = is_system_space(inspected.space.name);
    (is_system ? out.system_spaces : out.spaces).push_back(std::move(inspected));
  }
}

Result<InspectedSpace> inspect_space(const sqlite::DiskStore& store, const std::string& name,
                                     bool verifies) {
  const PagedStorage paged{store.cell_reader(), std::make_shared<CellCache>()};
  REJOIN_TRY_ASSIGN(const auto stored, store.cell_reader()->read_with_log(name));
  if (!stored) return make_error(ErrorCode::corrupt, "space " + name + " is lost", store.path());
  sqlite::PagedLoader loader;
  CountingVisitor counter(loader);
  REJOIN_TRY(sqlite::deliver_space(*stored, counter, store.path()));
  REJOIN_TRY_ASSIGN(const auto cells, committed_cells(*paged.store, name));
  REJOIN_TRY(cells->scan("", [&](std::string_view key, std::string_view bytes) {
    return is_index_key(key) || counter.cell(stored->row.id, key, bytes).ok();
  }));
  if (verifies) REJOIN_TRY(loader.verify(paged));
  REJOIN_TRY_ASSIGN(auto spaces, loader.open(paged, SpaceLoader::refuse_to_index, false));
  InspectedSpace inspected = std::move(counter.take_counted(std::move(spaces)).front());
  inspected.space.last_writes_uncertain = !store.doubt().empty();
  return inspected;
}

}  // namespace

Result<Inspection> inspect(const std::string& directory) {
  Inspection out;
  auto store = open_to_inspect(directory, out);
  if (!store.ok()) return std::move(store).error();
  sqlite::LoadingVisitor loader((*store)->path());
  CountingVisitor counter(loader);
  if (auto status = (*store)->load(counter); !status.ok()) return std::move(status).error();
  describe_loaded(**store, counter.take_counted(loader.take()), out);
  return out;
}

Result<Inspection> inspect_paged(const std::string& directory) {
  Inspection out;
  auto opened = open_to_inspect(directory, out);
  if (!opened) return std::move(opened).error();
  std::shared_ptr<sqlite::DiskStore> store = *std::move(opened);
  const auto inspect_whole = [&] {
    store.reset();
    return inspect(directory);
  };
  if (store->is_small() || store->format() < sqlite::first_paged_version) return inspect_whole();

  sqlite::PagedLoader loader;
  CountingVisitor counter(loader);
  sqlite::UnpagedVisitor without_index(counter);
  if (auto status = store->load_lazily(without_index, true); !status) return status.error();
  const PagedStorage paged{store->cell_reader(), std::make_shared<CellCache>()};
  if (auto status = loader.verify(paged); !status) return status.error();
  bool lacks_index = false;  // after an interrupted migration
  const auto refuse_to_write = [&](const PersistBatch&) -> Status {
    lacks_index = true;
    return make_error(ErrorCode::not_found, "the stored cells have no index");
  };
  auto spaces = loader.open(paged, refuse_to_write, false);
  if (lacks_index) return inspect_whole();
  if (!spaces) return std::move(spaces).error();
  describe_loaded(*store, counter.take_counted(*std::move(spaces)), out);
  out.open_store = std::move(store);
  return out;
}

Result<Inspection> inspect_each(const std::string& directory, const InspectedSpaceVisitor& visit) {
  Inspection out;
  REJOIN_TRY_ASSIGN(std::shared_ptr<sqlite::DiskStore> store, open_to_inspect(directory, out));
  REJOIN_TRY_ASSIGN(const bool has_catalog, store->load_on_demand(true));
  if (!has_catalog) {  // so a node holds all of its spaces in memory, too
    store.reset();
    REJOIN_TRY_ASSIGN(out, inspect_paged(directory));
    for (InspectedSpace& space : std::exchange(out.spaces, {})) REJOIN_TRY(visit(out, space));
    return out;
  }
  // Everything is verified before the first visit.
  sqlite::SpaceOpener names(*store, nullptr);
  std::vector<InspectedSpace> system_spaces;
  REJOIN_TRY(sqlite::for_each_name(names, [&](const std::string& name) -> Status {
    auto space = inspect_space(*store, name, true);
    if (space && is_system_space(name)) system_spaces.push_back(std::move(*space));
    return space;
  }));
  describe_loaded(*store, std::move(system_spaces), out);
  REJOIN_TRY(sqlite::for_each_name(names, [&](const std::string& name) -> Status {
    if (is_system_space(name)) return {};
    auto space = inspect_space(*store, name, false);
    return space ? visit(out, *space) : space.error();
  }));
  out.open_store = std::move(store);
  return out;
}

}  // namespace rejoin::node
