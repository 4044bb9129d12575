// The names of backups, and the object that completes each one.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/path.h"
#include "rejoin/node/backup.h"
#include "storage/commits.h"

namespace rejoin::node::s3 {

// "20261227T130258123Z-CHAIN-RANDOM-STORE". A chain is a full backup and the increments that follow
// it. Retention needs only these names, so it also works on backups that it cannot decrypt.
struct BackupId {
  std::uint64_t time_millis = 0;
  std::string chain;
  std::string random;
  std::string store = {};  // see Lineage; empty for a store that began its backups before 0.4.0

  // An empty `chain` begins a new one.
  static BackupId generate(std::uint64_t time_millis, const std::string& chain,
                           const std::string& store);
  static std::string generate_store();
  static std::optional<BackupId> parse(std::string_view text);
  std::string to_string() const;
  friend auto operator<=>(const BackupId&, const BackupId&) = default;
};

// The data objects of one backup, which hold one patch.
struct Layer {
  BackupId id;
  std::uint64_t objects = 0;
  std::uint64_t bytes = 0;
};

// What a dump contains besides its rows.
struct DumpSummary {
  std::uint64_t bytes = 0;
  std::string hash;  // of its rows
  sqlite::Position position;
};

struct Manifest {
  Backup about;
  DumpSummary dump;
  std::vector<Layer> layers;  // the full backup first, and this backup's own last

  std::string encode() const;
  static Result<Manifest> decode(const std::string& text);
};

}  // namespace rejoin::node::s3
