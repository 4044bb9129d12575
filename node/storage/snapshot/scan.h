// Reads a store from end to end and verifies every row of it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/storage.h"
#include "storage/format.h"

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

Result<RootRow> read_root(Connection& connection);
// By id, verified against the root row.
Result<std::vector<SpaceRow>> read_spaces(Connection& connection, const RootRow& root);
// `corrupt` names the row at which the store is damaged.
Result<RootRow> scan(Connection& connection, ScanVisitor& visitor);

// Log rows hold records one after the other: kind, length, bytes.
void append_record(std::string& records, RecordKind kind, std::string_view bytes);
// `damage`: what to say where they do not parse.
Status deliver_records(ScanVisitor& to, std::int64_t space, std::string_view records,
                       const Error& damage);

}  // namespace rejoin::node::sqlite
