// An import moves elements that stand elsewhere and does not insert them anew: two who import one
// order concurrently leave one copy of each, and what others write in a map meanwhile is kept.
#include "json/compare.h"

#include <algorithm>
#include <string>

#include "json/values.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/json.h"

namespace rejoin {

namespace {

// The same for what is_same().
std::uint64_t hash_of_json(const nlohmann::json& wanted) {
  std::uint64_t hash = wanted.size();
  const auto add = [&](std::uint64_t part) { hash = (hash ^ part) * 0x9E3779B97F4A7C15; };
  if (is_scalar(wanted)) {
    const Result<Value> value = value_from_json(wanted);
    std::string bytes;
    Writer out(bytes);
    if (value.ok()) value->encode(out);
    return hash_bytes(bytes).low;
  }
  if (wanted.is_array()) {
    for (const auto& element : wanted) add(hash_of_json(element));
  } else {
    for (const auto& [name, member] : wanted.items()) {
      add(hash_bytes(name).low);
      add(hash_of_json(member));
    }
  }
  return hash;
}

}  // namespace

bool is_same(const nlohmann::json& shown, const nlohmann::json& wanted) {
  if (shown.is_string() && wanted.is_string()) {
    return shown.get_ref<const std::string&>() == wanted.get_ref<const std::string&>();
  }
  if (shown.is_array() || wanted.is_array()) {
    return shown.is_array() && wanted.is_array() &&
           std::equal(shown.begin(), shown.end(), wanted.begin(), wanted.end(), is_same);
  }
  if (!is_scalar(shown) || !is_scalar(wanted)) {
    return shown.is_object() && wanted.is_object() && shown.size() == wanted.size() &&
           std::equal(shown.items().begin(), shown.items().end(), wanted.items().begin(),
                      [](const auto& a, const auto& b) {
                        return a.key() == b.key() && is_same(a.value(), b.value());
                      });
  }
  const Result<Value> left = value_from_json(shown);
  const Result<Value> right = value_from_json(wanted);
  return left.ok() && right.ok() && *left == *right;
}

std::size_t ValueNumbering::operator()(const nlohmann::json& one) {
  const std::uint64_t hash = hash_of_json(one);
  const auto [first, last] = known_.equal_range(hash);
  const auto same = std::find_if(
      first, last, [&](const auto& entry) { return is_same(*entry.second.first, one); });
  if (same != last) return same->second.second;
  return known_.emplace(hash, std::pair(&one, known_.size()))->second.second;
}

std::vector<ElementOrigin> origins_of(const std::vector<std::size_t>& wanted,
                                      const std::vector<std::size_t>& here) {
  // Quadratic: what differs between longer lists is replaced as a whole.
  constexpr std::size_t comparisons_max = 1u << 20;
  const std::size_t n = here.size();
  const std::size_t m = wanted.size();
  const auto is_equal = [&](std::size_t i, std::size_t j) { return here[i] == wanted[j]; };
  std::vector<ElementOrigin> result(m);
  // Only insertions or only removals, at any length.
  std::size_t matched = 0;
  for (std::size_t i = 0, j = 0; i < n && j < m;) {
    if (is_equal(i, j)) {
      result[j++] = {i++, true};
      ++matched;
    } else {
      ++(n > m ? i : j);
    }
  }
  if (matched == std::min(n, m)) return result;
  result.assign(m, {});
  if (n > comparisons_max / m) return result;
  // common[i * (m + 1) + j]: length of the longest common subsequence from i and j onward.
  std::vector<std::uint32_t> common((n + 1) * (m + 1));
  for (std::size_t i = n; i-- > 0;) {
    for (std::size_t j = m; j-- > 0;) {
      common[i * (m + 1) + j] =
          is_equal(i, j) ? common[(i + 1) * (m + 1) + j + 1] + 1
                         : std::max(common[(i + 1) * (m + 1) + j], common[i * (m + 1) + j + 1]);
    }
  }
  std::vector<bool> taken(n);
  for (std::size_t i = 0, j = 0; i < n && j < m;) {
    if (is_equal(i, j)) {
      taken[i] = true;
      result[j++] = {i++, true};
    } else if (common[(i + 1) * (m + 1) + j] >= common[i * (m + 1) + j + 1]) {
      ++i;
    } else {
      ++j;
    }
  }
  for (std::size_t j = 0; j < m; ++j) {
    for (std::size_t i = 0; i < n && result[j].element == ElementOrigin::none; ++i) {
      if (taken[i] || !is_equal(i, j)) continue;
      taken[i] = true;
      result[j].element = i;
    }
  }
  return result;
}

}  // namespace rejoin
