// Reads a store from end to end and verifies every row of it.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/format.h"
#include "store/storage.h"

namespace rejoin::node::sqlite {

// Who wants to know what is in a store. Spaces come first, by id; then cells, by space and key;
// then records, in the order in which they were written. An error ends the scan and is passed on.
class ScanVisitor {
 public:
  virtual ~ScanVisitor() = default;
  virtual Status space(const SpaceRow& row) = 0;
  virtual Status cell(std::int64_t space, std::string_view key, std::string_view bytes) = 0;
  virtual Status record(std::int64_t space, RecordKind kind, std::string_view bytes) = 0;
  virtual Status end() { return {}; }  // that was all of it
};

// Hides index cells, incomplete copies and the catalog from a visitor that does not know them.
class UnpagedVisitor : public ScanVisitor {
 public:
  explicit UnpagedVisitor(ScanVisitor& to) : to_(to) {}
  Status space(const SpaceRow& row) override;
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override;
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override {
    return to_.record(space, kind, bytes);
  }
  Status end() override { return to_.end(); }

 private:
  ScanVisitor& to_;
  std::set<std::int64_t> hidden_;
};

Result<RootRow> read_root(Connection& connection);
// `corrupt` names the row at which the store is damaged.
enum class Scan : std::uint8_t { everything, without_cells };
Result<RootRow> scan(Connection& connection, ScanVisitor& visitor, Scan what = Scan::everything);

// Log rows hold records one after the other: kind, length, bytes.
void append_record(std::string& records, RecordKind kind, std::string_view bytes);
// `damage`: what to say where they do not parse.
Status deliver_records(ScanVisitor& to, std::int64_t space, std::string_view records,
                       const Error& damage);

}  // namespace rejoin::node::sqlite
