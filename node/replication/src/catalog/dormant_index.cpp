#include "catalog/dormant_index.h"

#include <algorithm>
#include <utility>

#include "common/field_codec.h"

namespace rejoin::node {

namespace {

constexpr std::uint8_t catalog_version = 1;

// A key is one of these letters, and for all but the header a big-endian number or a name or both.
constexpr char header_key[] = "H";
constexpr char mark_kind[] = "M";
constexpr char bucket_kind[] = "B";
constexpr char row_kind[] = "R";
constexpr char uptime_kind[] = "U";
constexpr char wall_time_kind[] = "W";
constexpr std::size_t name_offset = 9;
constexpr char present[] = "\1";  // an empty cell would be erased

std::string key_of(const char* kind, std::uint64_t number, std::string_view name = {}) {
  std::string key = kind;
  for (int shift = 56; shift >= 0; shift -= 8) key.push_back(static_cast<char>(number >> shift));
  return key.append(name);
}

std::uint64_t number_in(std::string_view key) {
  std::uint64_t number = 0;
  for (const char byte : key.substr(1, name_offset - 1))
    number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

std::string name_in(std::string_view key) {
  return std::string(key.substr(std::min(name_offset, key.size())));
}

Error damaged(const std::string& what) {
  return make_error(ErrorCode::corrupt,
                    "the catalog of dormant spaces is damaged: " + what + " cannot be parsed");
}

}  // namespace

// ---- Opening ----

Result<std::vector<std::string>> DormantIndex::open() {
  cells_.set_source(context().paged.store->cells_of(catalog_space));
  std::vector<std::string> awake;
  REJOIN_TRY_ASSIGN(const auto stored, cells_.get(header_key));
  if (!stored) return awake;
  FieldReader reader(*stored);
  std::uint8_t version = 0;
  reader(version, header_);
  if (version > catalog_version) {
    return make_error(ErrorCode::unsupported_version,
                      "the catalog of dormant spaces was written by a later release");
  }
  if (!reader.ok()) return damaged("its header");
  REJOIN_TRY(read_buckets());
  time_offset_ = header_.uptime - now();
  at_start_ = at_member_change_ = header_.last_number;
  has_stored_rights_ = header_.may_hold_rights;
  next_due_ = now();
  REJOIN_TRY(cells_.scan(mark_kind, mark_kind, [&](std::string_view key, std::string_view) {
    awake.emplace_back(key.substr(1));
    return true;
  }));
  return awake;
}

Status DormantIndex::read_buckets() {
  buckets_.resize(bucket_count);
  bool is_valid = true;
  REJOIN_TRY(
      cells_.scan(bucket_kind, bucket_kind, [&](std::string_view key, std::string_view bytes) {
        SpaceSum& bucket = buckets_[number_in(key) % bucket_count];
        FieldReader reader(bytes);
        reader(bucket.hash, bucket.count);
        total_ += bucket;
        return is_valid = reader.ok();
      }));
  return is_valid ? Status() : damaged("a bucket");
}

// The store may still have a catalog that it has not kept up to date, so nothing is read from it
// before this one has replaced it.
void DormantIndex::create(const std::vector<std::string>& awake) {
  buckets_.resize(bucket_count);
  cells_.set_source(nullptr);
  is_new_ = true;
  log_.add(DropRecord{catalog_space});
  log_.add(SpaceRecord{catalog_space, ReplicaId()});
  for (const std::string& name : awake) mark_awake(name);
  request_batch();
}

// ---- Rows ----

Result<DormantRow> DormantIndex::decode(std::string_view key, std::string_view bytes) const {
  DormantRow row;
  row.name = name_in(key);
  FieldReader reader(bytes, time_offset_);
  reader(row);
  if (!reader.ok()) return damaged("a row");
  return row;
}

Result<std::optional<DormantRow>> DormantIndex::find(const std::string& name) const {
  std::optional<DormantRow> row;
  if (total_.count == 0) return row;
  const std::uint64_t position = position_of(name);
  if (buckets_[bucket_of(position)].count == 0) return row;
  const std::string key = key_of(row_kind, position, name);
  REJOIN_TRY_ASSIGN(const auto bytes, cells_.get(key));
  if (!bytes) return row;
  REJOIN_TRY_ASSIGN(row, decode(key, *bytes));
  return row;
}

Status DormantIndex::for_each(const SpaceRange& range,
                              const std::function<void(DormantRow&)>& visit) const {
  if (total_.count == 0) return {};
  Status decoded;
  REJOIN_TRY(cells_.scan(row_kind, key_of(row_kind, range.first),
                         [&](std::string_view key, std::string_view bytes) {
                           if (number_in(key) > range.last()) return false;
                           Result<DormantRow> row = decode(key, bytes);
                           if (row) visit(*row);
                           if (!row) decoded = row.error();
                           return row.ok();
                         }));
  return decoded;
}

Result<PartSums> DormantIndex::sums(const SpaceRange& range) const {
  PartSums sums;
  if (range.depth >= bucket_depth) {
    REJOIN_TRY(for_each(range, [&](const DormantRow& row) {
      const SpaceSet::Entry entry = row.entry();
      sums[range.part_of(entry.position)] += {entry.part, 1};
    }));
  } else if (total_.count > 0) {
    for (std::size_t part = 0; part < sums.size(); ++part) {
      const SpaceRange inner = range.part(part);
      for (std::size_t at = bucket_of(inner.first); at <= bucket_of(inner.last()); ++at)
        sums[part] += buckets_[at];
    }
  }
  return sums;
}

void DormantIndex::put(DormantRow& row) {
  std::string bytes;
  FieldWriter(bytes, time_offset_)(row);
  cells_.put(key_of(row_kind, position_of(row.name), row.name), std::move(bytes));
  if (row.due != never) {
    const std::uint64_t uptime = (row.due + time_offset_).count();
    cells_.put(key_of(uptime_kind, uptime, row.name), present);
    first_uptime_ = std::min(first_uptime_, uptime);
    next_due_ = std::min(next_due_, row.due);
  }
  if (row.due_millis) {
    cells_.put(key_of(wall_time_kind, *row.due_millis, row.name), present);
    first_millis_ = std::min(first_millis_, *row.due_millis);
    next_due_millis_ = std::min(next_due_millis_.value_or(UINT64_MAX), *row.due_millis);
  }
}

void DormantIndex::erase(const DormantRow& row) {
  cells_.erase(key_of(row_kind, position_of(row.name), row.name));
  if (row.due != never)
    cells_.erase(key_of(uptime_kind, (row.due + time_offset_).count(), row.name));
  if (row.due_millis) cells_.erase(key_of(wall_time_kind, *row.due_millis, row.name));
}

void DormantIndex::change_bucket(const DormantRow& row, bool adds) {
  const SpaceSet::Entry entry = row.entry();
  SpaceSum& bucket = buckets_[bucket_of(entry.position)];
  for (SpaceSum* sum : {&bucket, &total_})
    adds ? * sum += {entry.part, 1} : * sum -= {entry.part, 1};
  std::string bytes;
  if (bucket.count > 0) FieldWriter{bytes}(bucket.hash, bucket.count);
  cells_.put(key_of(bucket_kind, bucket_of(entry.position)), std::move(bytes));
}

void DormantIndex::add(DormantRow& row) {
  row.number = ++header_.last_number;
  put(row);
  change_bucket(row, true);
  request_batch();
}

void DormantIndex::remove(const DormantRow& row) {
  erase(row);
  change_bucket(row, false);
}

void DormantIndex::mark_awake(const std::string& name) {
  if (exists()) cells_.put(mark_kind + name, present);
}

void DormantIndex::unmark(const std::string& name) {
  if (exists()) cells_.erase(mark_kind + name);
}

// ---- Deadlines ----

Result<std::vector<std::string>> DormantIndex::take_due(std::size_t count) {
  std::vector<std::string> names;
  // Returns the first deadline that was not taken.
  const auto take = [&](const char* kind, std::uint64_t& first,
                        std::uint64_t until) -> Result<std::optional<std::uint64_t>> {
    std::optional<std::uint64_t> next;
    bool is_first = true;
    REJOIN_TRY(cells_.scan(kind, key_of(kind, first), [&](std::string_view key, std::string_view) {
      if (std::exchange(is_first, false)) first = number_in(key);
      if (number_in(key) > until || names.size() >= count) next = number_in(key);
      if (!next) names.push_back(name_in(key));
      return !next;
    }));
    return next;
  };
  REJOIN_TRY_ASSIGN(const auto uptime,
                    take(uptime_kind, first_uptime_, (now() + time_offset_).count()));
  REJOIN_TRY_ASSIGN(next_due_millis_, take(wall_time_kind, first_millis_, wall_millis()));
  next_due_ = uptime ? Micros(*uptime) - time_offset_ : never;
  if (!names.empty()) next_due_ = now();
  return names;
}

void DormantIndex::postpone(DormantRow& row, Micros until) {
  erase(row);
  row.due = until;
  row.due_millis.reset();
  put(row);
}

// ---- What has happened since a row was written ----

// As for a space, this record tells the store that its doubt has been dealt with.
void DormantIndex::record_identity() {
  log_.add(SpaceRecord{catalog_space, ReplicaId()});
  request_batch();
  log_.raise_barrier();
  log_.close_window();
}

void DormantIndex::note_new_lineage() {
  if (!exists()) return;
  header_.at_new_lineage = header_.last_number;
  has_stored_rights_ = false;
  record_identity();
}

void DormantIndex::note_doubt() {
  if (!exists()) return;
  header_.at_doubt = header_.last_number;
  record_identity();
}

suspension::PeerMemo DormantIndex::memo_of(const DormantRow& row, const Peer& peer) const {
  suspension::PeerMemo memo;
  const auto link = std::ranges::find(row.links, peer.slot, &DormantRow::Link::slot);
  if (is_of_this_process(row) && link != row.links.end() && link->epoch == peer.epoch)
    memo = link->memo;
  memo.knows_round &= has_same_members(row);
  const Peer::Sync& sync = peer.sync;
  if (sync.dormant_absent.sum().count > 0 && sync.dormant_absent.contains(row.entry())) {
    memo.copy = Progress::State::absent;
  } else if (row.number <= sync.dormant_agreed) {
    memo.copy = Progress::State::in_sync;
  }
  return memo;
}

// ---- Batches ----

void DormantIndex::request_batch() {
  if (!exists()) return;
  needs_batch_ = true;
  log_.note_work(0);
}

void DormantIndex::begin_batch() {
  if (!std::exchange(needs_batch_, false) && !cells_.has_changes()) return;
  header_.last_time = context().clock.last().value;
  header_.uptime = now() + time_offset_;
  std::string bytes;
  std::uint8_t version = catalog_version;
  FieldWriter{bytes}(version, header_);
  cells_.put(header_key, std::move(bytes));
  log_.add(CellsRecord{catalog_space, cells_.begin_batch()});
  is_replacing_ = std::exchange(is_new_, false);
}

void DormantIndex::end_batch() {
  cells_.end_batch();
  if (std::exchange(is_replacing_, false))
    cells_.set_source(context().paged.store->cells_of(catalog_space));
}

}  // namespace rejoin::node
