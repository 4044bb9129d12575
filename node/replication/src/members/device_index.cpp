#include "members/device_index.h"

#include <algorithm>
#include <iterator>
#include <optional>

namespace rejoin::node {

bool DeviceIndex::is_restricted(const std::string& name) const {
  if (is_device()) return std::ranges::count(options().peers, name) == 0;
  return permissions_of(options().devices, name).has_value();
}

bool DeviceIndex::can_record(std::string_view name) {
  return transport::is_valid_name(name) && !name.starts_with("rejoin.");
}

bool DeviceIndex::is_revoked(const std::string& name) const {
  const auto record = records.find(name);
  return record != records.end() && record->second.is_revoked;
}

Grant DeviceIndex::grant_for(const std::string& name) const {
  Grant grant{permissions_of(options().devices, name).value_or(Permissions()),
              std::chrono::ceil<std::chrono::milliseconds>(options().member_away_after)};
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

void DeviceIndex::index(const std::string& name, const DeviceRecord& record,
                        std::map<std::string, Site>& former_sites) {
  const std::optional<Permissions> permissions = permissions_of(options().devices, name);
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

}  // namespace rejoin::node
