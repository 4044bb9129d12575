#include "storage/clock_file.h"

#include <array>
#include <fstream>
#include <nlohmann/json.hpp>
#include <utility>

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

}  // namespace

std::optional<ClockRecord> load_clock_record(const std::string& directory) {
  if (directory.empty()) return std::nullopt;
  std::ifstream file(clock_file(directory));
  auto stored = nlohmann::json::parse(file, nullptr, false);
  if (!stored.is_object()) return std::nullopt;
  ClockRecord record;
  for (const auto& [key, field] : clock_fields) {
    const nlohmann::json& value = stored[key];
    if (!value.is_number_unsigned() || value > clock_field_max) return std::nullopt;
    record.*field = value.get<std::int64_t>();
  }
  record.is_confirmed = stored["confirmed"] == true;
  return record;
}

Status save_clock_record(const std::string& directory, const ClockRecord& record) {
  nlohmann::json stored{{"confirmed", record.is_confirmed}};
  for (const auto& [key, field] : clock_fields) stored[key] = record.*field;
  return replace_file(clock_file(directory), stored.dump() + "\n", Readers::owner);
}

}  // namespace rejoin::node
