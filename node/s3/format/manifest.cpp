#include "s3/format/manifest.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <nlohmann/json.hpp>

#include "config/backup_config.h"
#include "rejoin/crdt/hex.h"
#include "rejoin/node/time_text.h"
#include "s3/format/envelope.h"

namespace rejoin::node::s3 {
namespace {

constexpr int manifest_format = 2;
constexpr int oldest_manifest_format = 1;
constexpr std::size_t id_part_bytes = 4;

}  // namespace

BackupId BackupId::generate(std::uint64_t time_millis, const std::string& chain,
                            const std::string& store) {
  return {time_millis, chain.empty() ? to_hex(random_bytes(id_part_bytes)) : chain,
          to_hex(random_bytes(id_part_bytes)), store};
}

std::string BackupId::generate_store() { return to_hex(random_bytes(id_part_bytes)); }

std::string BackupId::to_string() const {
  std::string time = time_text(time_millis);
  std::erase_if(time, [](char c) { return c == '-' || c == ':' || c == '.'; });
  return time + '-' + chain + '-' + random + (store.empty() ? "" : '-' + store);
}

std::optional<BackupId> BackupId::parse(std::string_view text) {
  constexpr std::size_t store_at =
      std::string_view("20261227T130258123Z-00000000-00000000-").size();
  const bool has_store = text.size() == store_at + 2 * id_part_bytes;
  if (!has_store && text.size() != store_at - 1) return {};
  const auto number = [&](std::size_t at, std::size_t digits) {
    unsigned value = 0;
    std::from_chars(text.data() + at, text.data() + at + digits, value);
    return value;
  };
  namespace time = std::chrono;
  const time::year_month_day date{time::year(static_cast<int>(number(0, 4))),
                                  time::month(number(4, 2)), time::day(number(6, 2))};
  if (!date.ok()) return {};
  const auto moment = time::sys_days(date) + time::hours(number(9, 2)) +
                      time::minutes(number(11, 2)) + time::milliseconds(number(13, 5));
  BackupId id{static_cast<std::uint64_t>(moment.time_since_epoch().count()),
              std::string(text.substr(20, 8)), std::string(text.substr(29, 8)),
              std::string(has_store ? text.substr(store_at) : "")};
  const bool is_hex = (id.chain + id.random + id.store).find_first_not_of(lower_hex) == text.npos;
  if (!is_hex || id.to_string() != text) return {};
  return id;
}

std::string Manifest::encode() const {
  nlohmann::json listed = nlohmann::json::array();
  for (const Layer& layer : layers) {
    listed.push_back(
        {{"id", layer.id.to_string()}, {"objects", layer.objects}, {"bytes", layer.bytes}});
  }
  nlohmann::json fields{
      {"format", manifest_format},        {"node", about.node},         {"cluster", about.cluster},
      {"version", about.version},         {"spaces", about.spaces},     {"bytes", about.bytes},
      {"commits", dump.position.commits}, {"link", dump.position.link}, {"dump_bytes", dump.bytes},
      {"dump_hash", dump.hash},           {"layers", std::move(listed)}};
  if (about.unlisted_spaces > 0) fields["unlisted_spaces"] = about.unlisted_spaces;
  return fields.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

Result<Manifest> Manifest::decode(const std::string& text) {
  const Error invalid = make_error(ErrorCode::corrupt, "the manifest is invalid");
  try {
    const auto fields = nlohmann::json::parse(text);
    const int format = fields.at("format");
    if (format < oldest_manifest_format || format > manifest_format) {
      return make_error(ErrorCode::unsupported_version,
                        "the backup has format " + std::to_string(format) +
                            ", but this release reads formats up to " +
                            std::to_string(manifest_format));
    }
    Manifest manifest;
    for (const auto& layer : fields.at("layers")) {
      const auto id = BackupId::parse(layer.at("id").get<std::string>());
      if (!id) return invalid;
      manifest.layers.push_back({*id, layer.at("objects"), layer.at("bytes")});
    }
    if (manifest.layers.empty() || manifest.layers.size() > backup_increments_max + 1) {
      return invalid;
    }
    manifest.about = {fields.at("node"),
                      fields.at("cluster"),
                      fields.at("version"),
                      manifest.layers.back().id.time_millis,
                      fields.at("spaces").get<std::vector<std::string>>(),
                      fields.at("bytes")};
    manifest.dump = {
        fields.at("dump_bytes"), fields.at("dump_hash"), {fields.at("commits"), fields.at("link")}};
    manifest.about.unlisted_spaces = fields.value("unlisted_spaces", std::uint64_t{0});
    return manifest;
  } catch (const nlohmann::json::exception&) {
    return invalid;
  }
}

}  // namespace rejoin::node::s3
