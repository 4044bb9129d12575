#include "storage/badge_file.h"

#include <charconv>
#include <cstdio>
#include <fstream>
#include <nlohmann/json.hpp>
#include <random>

#include "rejoin/node/replace_file.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

std::string path_in(const std::string& directory) { return directory + "/badge.json"; }

std::string to_text(std::uint64_t number) {
  char text[17];
  std::snprintf(text, sizeof text, "%016llx", static_cast<unsigned long long>(number));
  return text;
}

// 0 where it is none.
std::uint64_t number_in(const json& object, const char* key) {
  const auto found = object.find(key);
  if (found == object.end() || !found->is_string()) return 0;
  const auto& text = found->get_ref<const std::string&>();
  std::uint64_t number = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), number, 16);
  return error == std::errc() && stop == text.data() + text.size() ? number : 0;
}

// A damaged entry still means that the store was restored.
Badge::Restore restore_in(const json& kept) {
  const auto is_set = [&](const char* key) { return kept.contains(key) && kept[key] == true; };
  Badge::Restore restore{.backup_millis = number_in(kept, "backup_ms"),
                         .is_answered = is_set("answered"),
                         .is_confirmed = is_set("confirmed"),
                         .knows_claims = is_set("knows_claims")};
  for (const json& member : kept.contains("members") ? kept["members"] : json::array()) {
    if (member.is_string()) restore.members.push_back(member);
  }
  const json removals = kept.contains("removals") ? kept["removals"] : json::object();
  for (const auto& [name, version] : removals.items()) {
    if (version.is_number_integer()) restore.removals[name] = version;
  }
  return restore;
}

}  // namespace

Badge complete_badge(Badge stored, bool has_store, const std::function<std::uint64_t()>& random) {
  while (has_store && stored.store == 0) stored.store = random();
  while (stored.cluster == 0) stored.cluster = random();
  return stored;
}

Badge load_badge(const std::string& directory) {
  Badge badge;
  if (!directory.empty()) {
    std::ifstream file(path_in(directory));
    const json kept = json::parse(file, nullptr, false);
    if (kept.is_object()) {
      const auto settled = kept.find("settled");
      badge.store = number_in(kept, "store");
      badge.cluster = number_in(kept, "cluster");
      badge.settled = badge.cluster != 0 && settled != kept.end() && *settled == true;
      const auto owner = kept.find("owner");
      if (owner != kept.end() && owner->is_string()) badge.owner = *owner;
      if (kept.contains("restore")) badge.restore = restore_in(kept["restore"]);
    }
  }
  std::random_device device;
  return complete_badge(badge, !directory.empty(),
                        [&] { return std::uint64_t{device()} << 32 | device(); });
}

Status save_badge(const std::string& directory, const Badge& badge) {
  json kept{{"store", to_text(badge.store)},
                  {"cluster", to_text(badge.cluster)},
                  {"settled", badge.settled},
                  {"owner", badge.owner}};
  if (const auto& restore = badge.restore) {
    kept["restore"] = {{"backup_ms", to_text(restore->backup_millis)},
                       {"members", restore->members},
                       {"removals", restore->removals},
                       {"answered", restore->is_answered},
                       {"confirmed", restore->is_confirmed},
                       {"knows_claims", restore->knows_claims}};
  }
  return replace_file(path_in(directory), kept.dump() + "\n", Readers::owner);
}

}  // namespace rejoin::node
