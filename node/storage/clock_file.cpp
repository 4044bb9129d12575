#include "storage/clock_file.h"

#include <array>
#include <fstream>
#include <nlohmann/json.hpp>
#include <utility>

#include "platform/system.h"
#include "rejoin/node/replace_file.h"

namespace rejoin::node {
namespace {

constexpr std::uint64_t clock_field_max = std::uint64_t{1} << 49;
constexpr std::array<std::pair<const char*, std::int64_t ClockRecord::*>, 4> clock_fields = {{
    {"trusted_ms", &ClockRecord::trusted_millis},
    {"reported_ms", &ClockRecord::reported_millis},
    {"jump_ms", &ClockRecord::jump_millis},
    {"doubted_ms", &ClockRecord::doubted_millis},
}};

std::string clock_file(const std::string& directory) { return directory + "/clock.json"; }

std::optional<std::int64_t> clock_field(const nlohmann::json& object, const char* key) {
  const auto found = object.find(key);
  if (found == object.end() || !found->is_number_unsigned() || *found > clock_field_max) return {};
  return found->get<std::int64_t>();
}

std::vector<ProvisionalClock> provisional_clocks_in(const nlohmann::json& list) {
  std::vector<ProvisionalClock> clocks;
  for (const nlohmann::json& item : list) {
    const auto id = static_cast<std::uint32_t>(clock_field(item, "id").value_or(0));
    const std::optional<std::int64_t> millis = clock_field(item, "time_ms");
    if (id == 0 || !millis) continue;
    clocks.push_back({id, *millis, clock_field(item, "correction_ms"),
                      clock_field(item, "settled_ms").value_or(0)});
  }
  return clocks;
}

}  // namespace

std::optional<ClockRecord> load_clock_record(const std::string& directory) {
  if (directory.empty()) return std::nullopt;
  std::ifstream file(clock_file(directory));
  auto stored = nlohmann::json::parse(file, nullptr, false);
  if (!stored.is_object()) return std::nullopt;
  ClockRecord record;
  for (const auto& [key, field] : clock_fields) {
    const std::optional<std::int64_t> value = clock_field(stored, key);
    if (!value) return std::nullopt;
    record.*field = *value;
  }
  record.is_confirmed = stored["confirmed"] == true;
  record.ttl_origin_millis = clock_field(stored, "ttl_origin_ms").value_or(record.trusted_millis);
  if (stored["boot"] == platform::boot_id()) {
    record.monotonic_millis = clock_field(stored, "monotonic_ms");
  }
  record.stops_when_off = stored["stops_when_off"] == true;
  record.provisional = provisional_clocks_in(stored["provisional"]);
  return record;
}

Status save_clock_record(const std::string& directory, const ClockRecord& record) {
  nlohmann::json stored{{"confirmed", record.is_confirmed},
                        {"ttl_origin_ms", record.ttl_origin_millis},
                        {"boot", platform::boot_id()},
                        {"stops_when_off", record.stops_when_off}};
  if (record.monotonic_millis) stored["monotonic_ms"] = *record.monotonic_millis;
  for (const ProvisionalClock& clock : record.provisional) {
    nlohmann::json item{
        {"id", clock.id}, {"time_ms", clock.millis}, {"settled_ms", clock.settled_millis}};
    if (clock.correction_millis) item["correction_ms"] = *clock.correction_millis;
    stored["provisional"].push_back(std::move(item));
  }
  for (const auto& [key, field] : clock_fields) stored[key] = record.*field;
  return replace_file(clock_file(directory), stored.dump() + "\n", Readers::owner);
}

}  // namespace rejoin::node
