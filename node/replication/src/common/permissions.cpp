// Device rules and grants (rejoin/node/devices.h).
#include "common/permissions.h"

#include <algorithm>

#include "common/bounded_millis.h"
#include "common/hub_directory.h"
#include "core/core.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/value.h"

namespace rejoin::node {
namespace {

constexpr std::string_view name_placeholder = "{name}";
constexpr std::string_view site_placeholder = "{site}";
constexpr std::size_t rule_patterns_max = 16;
constexpr std::size_t granted_pattern_bytes_max = 1024;

// Substitutes in one pass, so that a placeholder inside a name is not expanded.
std::string fill_placeholders(std::string_view pattern, std::string_view name,
                              std::string_view site) {
  std::string filled;
  while (!pattern.empty()) {
    const bool is_name = pattern.starts_with(name_placeholder);
    if (is_name || pattern.starts_with(site_placeholder)) {
      filled += is_name ? name : site;
      pattern.remove_prefix((is_name ? name_placeholder : site_placeholder).size());
    } else {
      filled += pattern.front();
      pattern.remove_prefix(1);
    }
  }
  return filled;
}

// Returns up to two different parts of the name that {site} can match, and none if the name does
// not match. If the pattern has no {site}, the only part is empty.
std::vector<std::string_view> sites_in(std::string_view pattern, std::string_view name) {
  std::vector<std::string_view> sites;
  const std::size_t at = pattern.find(site_placeholder);
  if (at == std::string_view::npos) {
    if (matches(pattern, name)) sites.emplace_back();
    return sites;
  }
  const std::string_view after = pattern.substr(at + site_placeholder.size());
  for (std::size_t begin = 0; begin < name.size(); ++begin) {
    if (!matches(pattern.substr(0, at), name.substr(0, begin))) continue;
    for (std::size_t end = begin + 1; end <= name.size(); ++end) {
      if (!matches(after, name.substr(end))) continue;
      const std::string_view site = name.substr(begin, end - begin);
      if (sites.empty() || site != sites.front()) sites.push_back(site);
      if (sites.size() > 1) return sites;
    }
  }
  return sites;
}

Status check_space_patterns(const std::vector<std::string>& patterns, bool has_site,
                            const char* key) {
  const auto invalid = [&](const std::string& what) {
    return make_error(ErrorCode::invalid_argument, what, key);
  };
  if (patterns.size() > rule_patterns_max) {
    return invalid("may have at most " + std::to_string(rule_patterns_max) + " patterns");
  }
  for (const std::string& pattern : patterns) {
    const std::string quoted = '"' + pattern + '"';
    if (!transport::is_valid_name(pattern)) {
      return invalid("a pattern must have 1 to 255 bytes of UTF-8 without control characters");
    }
    if (pattern.starts_with("rejoin.")) return invalid(quoted + " names a reserved space");
    if (fill_placeholders(pattern, "", "").find_first_of("{}") != std::string::npos) {
      return invalid(quoted + " has an unknown placeholder; expected {name} or {site}");
    }
    if (!has_site && pattern.find(site_placeholder) != std::string::npos) {
      return invalid(quoted + " uses {site}, which must also appear in names");
    }
    const std::string longest(transport::name_bytes_max, 'x');
    if (fill_placeholders(pattern, longest, longest).size() > granted_pattern_bytes_max) {
      return invalid(quoted + " has too many placeholders");
    }
  }
  return {};
}

void write_patterns(Writer& out, const std::vector<std::string>& patterns) {
  out.varint(patterns.size());
  for (const std::string& pattern : patterns) out.bytes(pattern);
}

std::vector<std::string> read_patterns(Reader& in) {
  std::vector<std::string> patterns(in.varint_at_most(rule_patterns_max));
  for (std::string& pattern : patterns) pattern = in.bytes(granted_pattern_bytes_max);
  return patterns;
}

}  // namespace

bool any_pattern_matches(const std::vector<std::string>& patterns, std::string_view space) {
  return !space.starts_with("rejoin.") &&
         std::ranges::any_of(patterns, [&](const auto& one) { return matches(one, space); });
}

bool Permissions::may_read(std::string_view space) const {
  return may_write(space) || any_pattern_matches(read, space);
}

bool Permissions::may_write(std::string_view space) const {
  return any_pattern_matches(write, space);
}

bool Permissions::votes_in(std::string_view space) const {
  return any_pattern_matches(vote, space);
}

std::optional<Permissions> permissions_of(std::span<const DeviceRule> rules,
                                          std::string_view name) {
  for (const DeviceRule& rule : rules) {
    const std::vector<std::string_view> sites = sites_in(rule.names, name);
    if (sites.empty()) continue;
    if (sites.size() > 1) return Permissions();
    const std::string_view site = sites.front();
    Permissions permissions{.site = std::string(site), .space_bytes_max = rule.space_bytes_max};
    if (name.find('*') != std::string_view::npos) return Permissions();  // it would be a wildcard
    for (const std::string& pattern : rule.read) {
      permissions.read.push_back(fill_placeholders(pattern, name, site));
    }
    for (const std::string& pattern : rule.write) {
      permissions.write.push_back(fill_placeholders(pattern, name, site));
      if (permissions.write.back() != pattern) permissions.vote.push_back(permissions.write.back());
      if (pattern.find(name_placeholder) != std::string::npos)
        permissions.sole.push_back(permissions.write.back());
    }
    return permissions;
  }
  return std::nullopt;
}

Status check_unambiguous(std::span<const DeviceRule> rules, std::string_view name) {
  for (const DeviceRule& rule : rules) {
    const std::vector<std::string_view> sites = sites_in(rule.names, name);
    if (sites.empty()) continue;
    if (sites.size() == 1) break;
    return make_error(ErrorCode::invalid_argument,
                      "the [[devices]] rule \"" + rule.names + "\" can read the site as \"" +
                          std::string(sites[0]) + "\" or as \"" + std::string(sites[1]) +
                          "\"; choose a name or a rule that allows only one reading",
                      std::string(name));
  }
  return {};
}

bool may_overlap(std::span<const DeviceRule> rules) {
  const auto is_open_ended = [](const std::string& pattern) {
    return pattern.find('{') != std::string::npos && pattern.find('*') != std::string::npos;
  };
  return std::ranges::any_of(rules, [&](const DeviceRule& rule) {
    return std::ranges::any_of(rule.read, is_open_ended) ||
           std::ranges::any_of(rule.write, is_open_ended);
  });
}

Status check_separate(std::span<const DeviceRule> rules, const std::string& name,
                      const std::string& other) {
  const auto own_patterns = [&](const Permissions& permissions) {
    std::vector<std::string> patterns = readable_patterns(permissions);
    for (const DeviceRule& rule : rules) {
      for (const std::string& shared : rule.read) std::erase(patterns, shared);
      for (const std::string& shared : rule.write) std::erase(patterns, shared);
    }
    return patterns;
  };
  const Permissions ours = permissions_of(rules, name).value_or(Permissions());
  const Permissions theirs = permissions_of(rules, other).value_or(Permissions());
  if (!ours.site.empty() && ours.site == theirs.site) return {};
  const std::vector<std::string> their_patterns = own_patterns(theirs);
  for (const std::string& a : own_patterns(ours)) {
    const auto b = std::ranges::find_if(their_patterns, [&](const std::string& pattern) {
      return a != pattern && (matches(a, pattern) || matches(pattern, a));
    });
    if (b == their_patterns.end()) continue;
    return make_error(ErrorCode::invalid_argument,
                      "its spaces \"" + a + "\" overlap with those of another device, \"" + *b +
                          "\"; choose another name, or follow the placeholder in the [[devices]] "
                          "rule with a character that no name contains",
                      name);
  }
  return {};
}

std::vector<std::string> writable_patterns(const DeviceRule& rule) {
  const std::string any_name = fill_placeholders(rule.names, "", "*");
  std::vector<std::string> patterns;
  patterns.reserve(rule.write.size());
  for (const std::string& pattern : rule.write) {
    patterns.push_back(fill_placeholders(pattern, any_name, "*"));
  }
  return patterns;
}

bool may_have_sole_writer(std::span<const DeviceRule> rules, std::string_view space) {
  const auto is_sole = [&](const std::string& pattern) {
    return pattern.find(name_placeholder) != std::string::npos &&
           matches(fill_placeholders(pattern, "*", "*"), space);
  };
  return std::ranges::any_of(
      rules, [&](const DeviceRule& rule) { return std::ranges::any_of(rule.write, is_sole); });
}

std::uint64_t hash_of(std::span<const DeviceRule> rules) {
  std::string bytes;
  Writer out(bytes);
  for (const DeviceRule& rule : rules) {
    out.bytes(rule.names);
    write_patterns(out, rule.read);
    write_patterns(out, rule.write);
    out.varint(rule.space_bytes_max);
  }
  return hash_bytes(bytes).low;
}

std::vector<std::string> readable_patterns(const Permissions& permissions) {
  std::vector<std::string> patterns = permissions.write;
  patterns.insert(patterns.end(), permissions.read.begin(), permissions.read.end());
  return patterns;
}

std::uint64_t hash_of(const Permissions& permissions) {
  std::string bytes;
  Writer out(bytes);
  write_patterns(out, readable_patterns(permissions));
  return hash_bytes(bytes).low;
}

Status check_device_rule(const DeviceRule& rule) {
  const auto invalid = [](const char* what, const char* key) {
    return make_error(ErrorCode::invalid_argument, what, key);
  };
  if (!transport::is_valid_name(rule.names)) {
    return invalid("is missing or invalid; specify a pattern, such as names = \"shop-*\"", "names");
  }
  std::string rest = rule.names;
  const std::size_t site = rest.find(site_placeholder);
  if (site != std::string::npos) rest.erase(site, site_placeholder.size());
  if (rest.find_first_of("{}") != std::string::npos) {
    return invalid("may contain {site} once, and no other placeholder", "names");
  }
  if (rule.space_bytes_max == 0) return invalid("must be at least 1", "space_bytes_max");
  const bool has_site = site != std::string::npos;
  if (Status valid = check_space_patterns(rule.read, has_site, "read"); !valid) return valid;
  return check_space_patterns(rule.write, has_site, "write");
}

std::string Grant::encoded() const {
  std::string bytes;
  Writer out(bytes);
  write_patterns(out, permissions.read);
  write_patterns(out, permissions.write);
  write_patterns(out, permissions.vote);
  out.bytes(permissions.site);
  out.varint(permissions.space_bytes_max);
  out.varint(static_cast<std::uint64_t>(patience.count()));
  out.varint(siblings.size());
  for (const auto& [name, sibling] : siblings) {
    out.bytes(name);
    out.bytes(sibling.contact);
    write_patterns(out, sibling.write);
  }
  out.bytes(proof);
  out.bytes(proof_for);
  write_hubs(out, hub_list.hubs);
  out.varint(hub_list.other_keys.size());
  for (const std::uint64_t hash : hub_list.other_keys) out.fixed64(hash);
  if (!permissions.sole.empty()) write_patterns(out, permissions.sole);
  return bytes;
}

// A grant that release 0.3.0 has stored ends with one byte instead of the `sole` patterns.
std::optional<Grant> Grant::decode(std::string_view bytes, std::string_view stored_by) {
  Reader in(bytes);
  bool states_sole = false;
  Grant grant;
  grant.permissions.read = read_patterns(in);
  grant.permissions.write = read_patterns(in);
  grant.permissions.vote = read_patterns(in);
  grant.permissions.site = in.bytes(transport::name_bytes_max);
  grant.permissions.space_bytes_max = in.varint();
  grant.patience = std::chrono::milliseconds(in.varint_at_most(millis_max));
  for (std::uint64_t left = in.varint_at_most(site_devices_max); left > 0; --left) {
    const std::string name(in.bytes(transport::name_bytes_max));
    if (!transport::is_valid_name(name)) return std::nullopt;
    Sibling& sibling = grant.siblings[name];
    sibling.contact = in.bytes(transport::endpoint_bytes_max);
    sibling.write = read_patterns(in);
  }
  if (!in.at_end()) {  // a grant that release 0.2.0 has stored ends here
    grant.proof = in.bytes(in.remaining());
    grant.proof_for = in.bytes(transport::name_bytes_max);
    HubList& list = grant.hub_list;
    if (!read_hubs(in, list.hubs) || list.hubs.size() > HubList::hubs_max) return std::nullopt;
    for (std::uint64_t left = in.varint_at_most(HubList::other_keys_max); left > 0; --left) {
      list.other_keys.insert(in.fixed64());
    }
    if (list.hubs.empty()) list = {};
    states_sole = in.remaining() != 1;
    if (in.remaining() > 1) grant.permissions.sole = read_patterns(in);
  }
  if (!states_sole && !stored_by.empty()) {
    for (const std::string& pattern : grant.permissions.vote) {
      if (pattern.find(stored_by) != std::string::npos) grant.permissions.sole.push_back(pattern);
    }
  }
  return in.ok() ? std::optional(std::move(grant)) : std::nullopt;
}

// On a mismatch, it suffices to backtrack to the last `*`.
bool matches(std::string_view pattern, std::string_view name) {
  std::size_t at = 0, in_name = 0;
  std::size_t star = std::string_view::npos, star_end = 0;
  while (in_name < name.size()) {
    if (at < pattern.size() && pattern[at] == '*') {
      star = at++;
      star_end = in_name;
    } else if (at < pattern.size() && pattern[at] == name[in_name]) {
      ++at;
      ++in_name;
    } else if (star != std::string_view::npos) {
      at = star + 1;
      in_name = ++star_end;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', at) == std::string_view::npos;
}

}  // namespace rejoin::node
