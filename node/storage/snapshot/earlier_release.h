// Converts the cells of a store for releases that have neither segments nor subtree removals in
// cells. A scan passes the spaces before their cells, so a first one must collect the removals.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "rejoin/crdt/paging.h"
#include "storage/snapshot/scan.h"

namespace rejoin::node::sqlite {

class RemovalCollector : public ScanVisitor {
 public:
  Status space(const SpaceRow& /*row*/) override { return {}; }
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override;
  Status record(std::int64_t /*space*/, RecordKind /*kind*/, std::string_view /*bytes*/) override {
    return {};
  }

  std::map<std::int64_t, StoredCells> cells;  // by space
};

class CellConverter : public ScanVisitor {
 public:
  CellConverter(ScanVisitor& to, const RemovalCollector& removals) : to_(to), removals_(removals) {}
  Status space(const SpaceRow& row) override;
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override;
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override;
  Status end() override;

 private:
  Status flush();

  ScanVisitor& to_;
  const RemovalCollector& removals_;
  std::int64_t space_ = 0;
  StoredCells sequence_;  // a head, and its segments so far
};

}  // namespace rejoin::node::sqlite
