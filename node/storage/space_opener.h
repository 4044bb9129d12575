// Opens the spaces of a loaded store one at a time.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/disk_store.h"
#include "store/storage.h"

namespace rejoin::node::sqlite {

// It may outlive the store; its reads then fail.
class SpaceOpener : public CellStore {
 public:
  // `store` must have a cell reader.
  SpaceOpener(const DiskStore& store, std::shared_ptr<CellCache> cache);

  std::shared_ptr<CellSource> cells_of(const std::string& space) override {
    return reader_->cells_of(space);
  }
  SpareDisk spare_disk() const override;
  bool loads_on_demand() const override { return true; }
  Result<std::optional<StoredSpace>> load_space(const std::string& name) override {
    return read_space(name, cache_);
  }
  Result<std::optional<StoredSpace>> read_space(const std::string& name,
                                                const std::shared_ptr<CellCache>& cache) override;
  Result<std::vector<std::string>> space_names(const std::string& after,
                                               std::size_t count) override {
    return reader_->names_after(after, count);
  }

  Result<std::vector<StoredSpace>> load_system_spaces();

 private:
  const std::shared_ptr<CellReader> reader_;
  const std::shared_ptr<CellCache> cache_;
  const std::string path_;
  const bool verifies_;
  const bool is_uncertain_;
  const std::string directory_;  // empty unless its files are real
  const std::uint64_t full_log_bytes_;
};

// Passes the row and the records of a space to `to`. `path` is for errors.
Status deliver_space(const SpaceWithLog& space, ScanVisitor& to, const std::string& path);
// A SpaceLoader's error names the space, but not the file.
Error in_file(Error error, const std::string& path);

// Calls `visit`, which returns a Status, with the name of each space in byte order.
template <class Visit>
Status for_each_name(CellStore& store, const Visit& visit) {
  constexpr std::size_t names_per_page = 1024;
  for (std::string last;;) {
    REJOIN_TRY_ASSIGN(const auto names, store.space_names(last, names_per_page));
    if (names.empty()) return {};
    for (const std::string& name : names) REJOIN_TRY(visit(name));
    last = names.back();
  }
}

}  // namespace rejoin::node::sqlite
