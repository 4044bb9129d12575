#include "disks/sqlite_disk.h"

#include <algorithm>
#include <utility>

#include "rejoin/node/cipher.h"

namespace rejoin::simulation {

namespace {

constexpr Share reads_that_fail = percent(20);
constexpr Share recoveries_that_are_cut_short = percent(20);
constexpr std::uint64_t recovery_operations = 12;  // or about
constexpr std::uint64_t calls_of_a_kind = 8;       // in one snapshot or recovery, at most

// Its nonces derive from the seed, so that a run is repeatable.
std::shared_ptr<const node::Cipher> seeded_cipher(Random random) {
  return std::make_shared<const node::Cipher>(
      node::Cipher::Key{}, [random](std::span<char> nonce) mutable {
        for (char& byte : nonce) byte = static_cast<char>(random.next());
      });
}

}  // namespace

Result<std::vector<node::StoredSpace>> SqliteDisk::open(const std::shared_ptr<CellCache>& cache) {
  node::SqliteOptions options;
  options.directory = "/store";
  options.vfs = vfs_.name();
  options.boot_id = "boot " + std::to_string(boots_);
  // Small enough to happen. Snapshots make most of the calls that `failing_calls` is about.
  options.vacuum_bytes_min = options_.failing_calls.ppm != 0 ? 2u << 10 : 64u << 10;
  options.loads_on_demand = loads_on_demand_;
  if (options_.encrypted && !cipher_) cipher_ = seeded_cipher(luck_());
  options.cipher = cipher_;
  auto opened = node::SqliteStorage::open(std::move(options));
  if (!opened.ok()) return std::move(opened).error();
  storage_ = *std::move(opened);
  auto stored = cache ? storage_->load_paged(cache) : storage_->load();
  if (!stored.ok()) kill();
  return stored;
}

void SqliteDisk::kill() {
  vfs_.stop_at = 1;
  storage_.reset();
  vfs_.stop_at = 0;
}

void SqliteDisk::lose_power(Random& random) {
  ++boots_;
  auto policy = static_cast<UnsyncedWrites>(random.below(unsynced_writes_policies));
  // What lies is a cache, and mostly all of it is gone.
  if (vfs_.lying() && random.coin()) policy = UnsyncedWrites::lost;
  vfs_.lose_power(policy, random);
}

Result<std::vector<node::StoredSpace>> SqliteDisk::load() { return load_paged(nullptr); }

Result<std::vector<node::StoredSpace>> SqliteDisk::load_paged(
    const std::shared_ptr<CellCache>& cache) {
  spoil_operations();
  auto stored = open(cache);
  end_spoiling();
  if (!stored.ok()) return stored;
  uncertain_ = std::ranges::any_of(
      *stored, [](const node::StoredSpace& space) { return space.last_writes_uncertain; });
  // The spaces that are in doubt need not have been loaded.
  if (loads_on_demand_ && !storage_->doubt().empty()) uncertain_ = true;
  return stored;
}

Result<std::vector<node::StoredSpace>> SqliteDisk::look() {
  kill();  // a store cannot be opened twice
  const auto files = vfs_.snapshot();
  auto stored = open();
  kill();
  vfs_.restore(files);
  return stored;
}

Status SqliteDisk::write(const node::PersistBatch& batch) {
  spoil_operations();
  const std::uint64_t before = vfs_.operations;
  Status status = storage_->write(batch);
  if (status.ok() && vfs_.operations > before) write_operations_ = vfs_.operations - before;
  write_operations_max_ = std::max(write_operations_max_, write_operations_);
  end_spoiling();
  return status;
}

// Most writes are a few operations. The one that also makes a snapshot is many times as long.
std::uint64_t SqliteDisk::expected_write_operations(Random& luck) const {
  return luck.coin() ? write_operations_ : std::max(write_operations_, write_operations_max_);
}

void SqliteDisk::spoil_operations() {
  if (has(DiskFault::unreadable)) vfs_.read_errors = reads_that_fail;
  if (!has(DiskFault::refuses_writes)) return;
  Random luck = luck_();
  if (options_.failing_calls.ppm != 0 && luck.chance(options_.failing_calls)) {
    const auto call = static_cast<SqliteVfs::Call>(luck.below(SqliteVfs::call_kinds));
    vfs_.failing = {call, luck.coin() ? 0 : luck.below(calls_of_a_kind)};
    return;
  }
  const std::uint64_t some = vfs_.operations + 1 + luck.below(expected_write_operations(luck));
  switch (luck.below(3)) {
    case 0:
      vfs_.capacity = std::max<std::size_t>(1, vfs_.used()) + luck.below(16u << 10);
      break;
    case 1:
      vfs_.fail_at = some;
      break;
    default:
      vfs_.stop_at = some;
  }
}

void SqliteDisk::end_spoiling() {
  vfs_.capacity = 0;
  vfs_.fail_at = vfs_.stop_at = 0;
  vfs_.read_errors = {};
  vfs_.failing.reset();
}

Disk::Left SqliteDisk::crash(const node::PersistBatch* under_way) {
  Random luck = luck_();
  if (under_way != nullptr && storage_) {  // look() may have closed the store
    vfs_.stop_at = vfs_.operations + 1 + luck.below(expected_write_operations(luck) + 2);
    (void)storage_->write(*under_way);
  }
  kill();
  if (luck.chance(options_.power_loss)) lose_power(luck);
  while (luck.chance(recoveries_that_are_cut_short)) {
    vfs_.stop_at = vfs_.operations + 1 + luck.below(recovery_operations);
    (void)open();
    kill();
    if (luck.chance(options_.power_loss)) lose_power(luck);
  }
  return Left::to_be_found_out;
}

void SqliteDisk::wipe() {
  Disk::wipe();
  kill();
  vfs_.replace_contents({});
}

void SqliteDisk::flip_bit() {
  Random luck = luck_();
  if (vfs_.flip_bit(luck)) damaged_ = true;
}

}  // namespace rejoin::simulation
