#include "members/device_index.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "common/permissions.h"
#include "members/enrolment_proof.h"

namespace rejoin::node {

bool DeviceIndex::is_restricted(const std::string& name) const {
  if (is_device()) return !context().hubs.contains(name);
  // Messages of a device may still be queued after its rule was removed.
  return permissions_of(options().devices, name) || permissions_of(former_rules_, name);
}

bool DeviceIndex::can_record(std::string_view name) {
  return transport::is_valid_name(name) && !name.starts_with("rejoin.");
}

bool DeviceIndex::is_revoked(const std::string& name) const {
  const auto record = records.find(name);
  return record != records.end() && record->second.is_revoked;
}

std::string DeviceIndex::alias_of(const std::string& name) const {
  const auto record = records.find(name);
  return record == records.end() ? "" : record->second.alias;
}

Status DeviceIndex::check_site(std::span<const DeviceRule> rules, const std::string& name) const {
  const std::string alias = alias_of(name);
  return check_unambiguous(rules, alias.empty() ? name : alias);
}

std::set<std::string> DeviceIndex::known_names() const {
  std::set<std::string> names;
  for (const auto& [name, record] : records) names.insert(name);
  for (const auto& [name, keys] : options().public_keys) names.insert(name);
  std::erase_if(names, [&](const auto& name) { return is_revoked(name) || !is_restricted(name); });
  return names;
}

Permissions DeviceIndex::permissions_for(const std::string& name) const {
  const std::string alias = alias_of(name);
  return permissions_of(options().devices, alias.empty() ? name : alias).value_or(Permissions());
}

const DeviceRecord::Holdings* DeviceIndex::holdings_of(const std::string& name) const {
  if (const auto own = unwritten_holdings.find(name); own != unwritten_holdings.end())
    return &own->second;
  const auto record = records.find(name);
  if (record == records.end()) return nullptr;
  const std::optional<DeviceRecord::Holdings>& stored = record->second.holdings;
  return stored ? &*stored : nullptr;
}

bool DeviceIndex::may_hold(const std::string& name, const std::string& space) const {
  if (const DeviceRecord::Holdings* holdings = holdings_of(name))
    return any_pattern_matches(holdings->spaces, space);
  const auto record = records.find(name);
  return record != records.end() && !record->second.links.empty() &&
         permissions_for(name).may_read(space);
}

// A report from before the latest enrolment describes another disk.
bool DeviceIndex::has_attachment(const std::string& name, std::uint64_t id) const {
  const DeviceRecord::Holdings* holdings = holdings_of(name);
  const auto record = records.find(name);
  return holdings != nullptr && std::ranges::binary_search(holdings->attachments, id) &&
         (record == records.end() || holdings->noted_at_millis >= record->second.serial);
}

Grant DeviceIndex::grant_for(const std::string& name) const {
  Grant grant{permissions_for(name),
              std::chrono::ceil<std::chrono::milliseconds>(options().member_away_after)};
  const auto found = records.find(name);
  if (options().authenticate && found != records.end() && !found->second.key.empty()) {
    const DeviceRecord& record = found->second;
    grant.proof =
        EnrolmentProof{name, {record.key, record.serial, record.alias, "", record.has_predecessor}}
            .issue(options());
    grant.proof_for = options().name;
  }
  grant.hub_list = hub_list;
  grant.siblings = linked_devices(grant.permissions.site);
  if (grant.siblings.erase(name) == 0) grant.siblings.clear();
  // It learns no name of a space that only the sibling may write.
  for (auto& [other, sibling] : grant.siblings) {
    std::erase_if(sibling.write, [&](const std::string& pattern) {
      return !grant.permissions.may_write(pattern);
    });
  }
  return grant;
}

std::vector<std::string> DeviceIndex::writers_of(const std::string& space) const {
  std::vector<std::string> writers;
  if (const auto exact = writers_by_space_.find(space); exact != writers_by_space_.end()) {
    writers.assign(exact->second.begin(), exact->second.end());
  }
  for (const auto& [pattern, names] : writers_by_pattern_) {
    if (matches(pattern, space)) writers.insert(writers.end(), names.begin(), names.end());
  }
  return writers;
}

DeviceIndex::Site DeviceIndex::linked_devices(const std::string& site) const {
  const auto found = sites_.find(site);
  if (found == sites_.end()) return {};
  const Site& all = found->second;
  const auto count = static_cast<std::ptrdiff_t>(std::min(all.size(), site_devices_max));
  return {all.begin(), std::next(all.begin(), count)};
}

void DeviceIndex::set_rules(std::vector<DeviceRule> rules) {
  for (const DeviceRule& rule : std::exchange(context().options.devices, std::move(rules))) {
    if (std::ranges::count(former_rules_, rule.names, &DeviceRule::names) == 0)
      former_rules_.push_back({rule.names});
  }
  writers_by_space_.clear();
  writers_by_pattern_.clear();
  sites_.clear();
  std::map<std::string, Site> former_sites;
  for (const auto& [name, record] : records) index(name, record, former_sites);
}

void DeviceIndex::index(const std::string& name, const DeviceRecord& record,
                        std::map<std::string, Site>& former_sites) {
  const std::optional<Permissions> permissions =
      permissions_of(options().devices, record.alias.empty() ? name : record.alias);
  if (!permissions) return;
  const bool is_active = !record.is_revoked && !record.links.empty();
  for (const std::string& pattern : permissions->write) {
    auto& writers =
        pattern.find('*') == std::string::npos ? writers_by_space_ : writers_by_pattern_;
    if (is_active) {
      writers[pattern].insert(name);
    } else if (const auto found = writers.find(pattern); found != writers.end()) {
      found->second.erase(name);
    }
  }
  const std::string& site = permissions->site;
  if (site.empty()) return;
  if (!former_sites.contains(site)) former_sites.emplace(site, linked_devices(site));
  if (is_active && !record.contact.empty()) {
    sites_[site][name] = {record.contact, permissions->write};
  } else {
    sites_[site].erase(name);
  }
}

// A device's first link is written at once, because expiry waits for it only from then on.
void DeviceIndex::note_link(const std::string& name, bool is_up) {
  const auto record = records.find(name);
  const bool was_linked = record != records.end() && !record->second.links.empty();
  if (!was_linked && !unwritten_links.contains(name)) write_at = now();
  unwritten_links[name] = {is_up, wall_millis()};
  review_at = std::min(review_at, std::max(now(), write_at));
}

void DeviceIndex::note_contact(const std::string& name, const std::string& contact) {
  const auto record = records.find(name);
  unwritten_contacts.erase(name);
  if (contact == (record == records.end() ? "" : record->second.contact)) return;
  unwritten_contacts[name] = contact;
  review_at = std::min(review_at, std::max(now(), write_at));
}

// The pattern of an earlier rule stays until the device reports, under its current rule, that it
// has no such space.
void DeviceIndex::note_holdings(const std::string& name, const DeviceReport* report) {
  const DeviceRecord::Holdings none;
  const DeviceRecord::Holdings* found = holdings_of(name);
  const DeviceRecord::Holdings& known = found != nullptr ? *found : none;
  const Permissions permissions = permissions_for(name);
  const bool is_complete = report != nullptr && report->permissions == hash_of(permissions) &&
                           report->problems.size() < DeviceReport::problems_max;
  const auto may_remain = [&](const std::string& pattern) {
    return !is_complete || std::ranges::any_of(report->problems, [&](const auto& problem) {
      return problem.kind == DeviceReport::Problem::Kind::unreplicated &&
             matches(pattern, problem.space);
    });
  };
  DeviceRecord::Holdings holdings{readable_patterns(permissions),
                                  report != nullptr ? report->erased : known.erased, wall_millis()};
  std::ranges::copy_if(known.spaces, std::back_inserter(holdings.spaces), may_remain);
  std::ranges::sort(holdings.spaces);
  holdings.spaces.erase(std::ranges::unique(holdings.spaces).begin(), holdings.spaces.end());
  std::erase_if(holdings.erased, [&](const auto& one) { return !permissions.may_read(one.first); });
  const auto record = records.find(name);
  const std::uint64_t enrolled_at = record == records.end() ? 0 : record->second.serial;
  const bool is_of_predecessor = known.noted_at_millis < enrolled_at && !known.attachments.empty();
  if (report != nullptr) {
    holdings.attachments = report->attachments;
  } else if (!is_of_predecessor) {
    holdings.attachments = known.attachments;
  }
  if (holdings.spaces == known.spaces && holdings.erased == known.erased &&
      holdings.attachments == known.attachments && !is_of_predecessor) {
    return;
  }
  holdings.noted_at_millis = std::max({wall_millis(), known.noted_at_millis + 1, enrolled_at});
  unwritten_holdings[name] = std::move(holdings);
  review_at = std::min(review_at, std::max(now(), write_at));
}

}  // namespace rejoin::node
