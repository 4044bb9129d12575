#include "json/sorted_sets.h"

#include <cmath>
#include <nlohmann/json.hpp>
#include <set>

#include "json/values.h"
#include "rejoin/crdt/json.h"

namespace rejoin {

std::optional<double> score_from_json(const nlohmann::json& json) {
  if (json.is_number()) return json.get<double>();
  const Result<Value> value = value_from_json(json);
  if (!value || !value->is_real() || std::isnan(value->as_real())) return std::nullopt;
  return value->as_real();
}

nlohmann::json sorted_set_to_json(const std::vector<ScoredMember>& members) {
  nlohmann::json::array_t entries;
  entries.reserve(members.size());
  for (const auto& [member, score] : members) {
    entries.push_back({{"member", value_to_json(member)}, {"score", value_to_json(Value(score))}});
  }
  return {{sorted_set_member, std::move(entries)}};
}

std::optional<std::vector<ScoredMember>> scored_members_of(const nlohmann::json& json) {
  if (!json.is_object() || json.size() != 1) return std::nullopt;
  const auto entries = json.find(sorted_set_member);
  if (entries == json.end() || !entries->is_array()) return std::nullopt;
  std::vector<ScoredMember> members;
  std::set<Value> seen;
  for (const nlohmann::json& entry : *entries) {
    if (entry.size() != 2 || !entry.contains("member") || !entry.contains("score")) {
      return std::nullopt;
    }
    const Result<Value> member = value_from_json(entry["member"]);
    const std::optional<double> score = score_from_json(entry["score"]);
    if (!member || !score || !seen.insert(*member).second) return std::nullopt;
    members.push_back({*member, *score});
  }
  return members;
}

Status write_sorted_set(SortedSetRef set, const std::vector<ScoredMember>& wanted) {
  std::set<Value> kept;
  for (const ScoredMember& one : wanted) kept.insert(one.member);
  for (const ScoredMember& one : set.range(0, SIZE_MAX)) {
    if (kept.contains(one.member)) continue;
    if (Status removed = set.remove(one.member); !removed) return removed;
  }
  for (const auto& [member, score] : wanted) {
    if (set.score(member) == score) continue;
    if (Status written = set.set(member, score); !written) return written;
  }
  return {};
}

}  // namespace rejoin
