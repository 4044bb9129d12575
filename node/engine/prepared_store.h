// A store that shows each space to the engine before the core gets it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "store/storage.h"

namespace rejoin::node {

class PreparedStore : public CellStore {
 public:
  using Prepare = std::function<Status(StoredSpace&)>;  // runs under the core's lock

  PreparedStore(std::shared_ptr<CellStore> store, Prepare prepare)
      : store_(std::move(store)), prepare_(std::move(prepare)) {}

  std::shared_ptr<CellSource> cells_of(const std::string& space) override {
    return store_->cells_of(space);
  }
  SpareDisk spare_disk() const override { return store_->spare_disk(); }
  bool loads_on_demand() const override { return store_->loads_on_demand(); }
  Result<std::optional<StoredSpace>> load_space(const std::string& name) override {
    REJOIN_TRY_ASSIGN(std::optional<StoredSpace> space, store_->load_space(name));
    if (space) REJOIN_TRY(prepare_(*space));
    return space;
  }
  Result<std::optional<StoredSpace>> read_space(const std::string& name,
                                                const std::shared_ptr<CellCache>& cache) override {
    return store_->read_space(name, cache);
  }
  Status accept_space(StoredSpace& space) override { return prepare_(space); }
  Result<std::vector<std::string>> space_names(const std::string& after,
                                               std::size_t count) override {
    return store_->space_names(after, count);
  }

 private:
  const std::shared_ptr<CellStore> store_;
  const Prepare prepare_;
};

}  // namespace rejoin::node
