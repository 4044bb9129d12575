#include "rejoin/crdt/expiry.h"

#include <algorithm>

#include "rejoin/crdt/reserved.h"
#include "types/expiry/timetable.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

Expiries& expiries_of(const View& view) { return ViewAccess::store(view)->expiries; }

WallTime wall_time(std::int64_t millis) { return WallTime(std::chrono::milliseconds(millis)); }

Status set_expiry(Transaction& transaction, const Path& path, std::int64_t until,
                  std::uint32_t provisional_clock = 0) {
  const auto is_map = [](const Step& step) { return step.type == Type::map; };
  if (path.is_root() || is_hidden(path.steps()) ||
      !std::ranges::all_of(path.parent().steps(), is_map)) {
    return make_error(ErrorCode::invalid_argument,
                      "only a map entry whose ancestors are all maps can expire; set the expiry on "
                      "the enclosing entry",
                      path.to_string());
  }
  Store& store = *ViewAccess::store(transaction.root());
  store.writes.settle();
  const auto is_shown = [&](NodeIndex node) { return store.expiries.shows(node); };
  if (std::ranges::none_of(store.expiries.named(path), is_shown)) return {};
  return Timetable(store).set(path, until, provisional_clock);
}

Status set_deadline(Transaction& transaction, const Path& path, WallTime time,
                    std::uint32_t provisional_clock) {
  const std::int64_t until = time.time_since_epoch().count();
  if (until < 0 || until > Lifetime::time_max) {
    return make_error(ErrorCode::out_of_range,
                      "an expiry time must be between the years 1970 and 9999", path.to_string());
  }
  return set_expiry(transaction, path, std::max<std::int64_t>(until, 1), provisional_clock);
}

}  // namespace

Status expire_at(Transaction& transaction, const Path& path, WallTime time) {
  return set_deadline(transaction, path, time, 0);
}

Status end_ttl_at(Transaction& transaction, const Path& path, WallTime time) {
  return set_deadline(transaction, path, time, clock_doubt(transaction.root()).provisional_clock);
}

Status expire_after(Transaction& transaction, const Path& path, std::chrono::milliseconds span) {
  const std::int64_t now = expiries_of(transaction.root()).now();
  if (now == 0) {
    return make_error(ErrorCode::invalid_argument,
                      "a TTL needs the current time, which is unavailable in defaults and before "
                      "set_time(); specify an absolute expiry time",
                      path.to_string());
  }
  const std::int64_t until = now + std::min<std::int64_t>(span.count(), Lifetime::time_max);
  if (until <= now) return expire_at(transaction, path, wall_time(until));
  const Result<std::chrono::milliseconds> correction = ttl_correction(transaction.root());
  if (!correction) return correction.error();
  return end_ttl_at(transaction, path, wall_time(until) + *correction);
}

Status persist(Transaction& transaction, const Path& path) {
  return set_expiry(transaction, path, Lifetime::endless);
}

std::optional<WallTime> expiry_of(const View& view) {
  if (!view.exists()) return std::nullopt;
  const Expiries& expiries = expiries_of(view);
  const Path path = view.path();
  std::int64_t earliest = Lifetime::endless;
  NodeIndex mirror = expiries.timetable();
  for (const Step& step : path.steps()) {
    mirror = expiries.below(mirror, step.key);
    earliest = std::min(earliest, expiries.until(expiries.record_at(mirror)));
    if (step.type != Type::map) break;
  }
  return earliest == Lifetime::endless ? std::nullopt : std::optional(wall_time(earliest));
}

bool set_time(Document& document, WallTime now) {
  Store& store = *ViewAccess::store(document.root());
  REJOIN_ASSERT(!store.writes.is_open());
  return store.expiries.set_time(now.time_since_epoch().count());
}

bool has_expiries(const Document& document) { return expiries_of(document.root()).has_records(); }

bool has_due_expiries(const Document& document) {
  return expiries_of(document.root()).is_any_due();
}

std::optional<WallTime> next_expiry(const Document& document) {
  const std::int64_t next = expiries_of(document.root()).next_due();
  return next == ExpiryIndex::never ? std::nullopt : std::optional(wall_time(next));
}

}  // namespace rejoin
