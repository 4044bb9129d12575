// Applies committed patches (store/patch.h) during a scan of a whole store.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "storage/snapshot/scan.h"

namespace rejoin::node::sqlite {

// It keeps the cells of the spaces that have a patch in memory, and passes them on after all
// others.
class PatchingVisitor : public ScanVisitor {
 public:
  explicit PatchingVisitor(ScanVisitor& to) : to_(to) {}

  Status space(const SpaceRow& row) override;
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override;
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override;
  Status end() override;

 private:
  using Cells = std::map<std::string, std::string, std::less<>>;
  void find_patches();
  Status pass_on_held();

  ScanVisitor& to_;
  std::map<std::string, std::int64_t> ids_;       // by name, until the first cell
  std::map<std::int64_t, std::int64_t> patches_;  // by the id of their space
  std::map<std::int64_t, Cells> held_;
};

}  // namespace rejoin::node::sqlite
