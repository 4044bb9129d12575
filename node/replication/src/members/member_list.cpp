#include "members/member_list.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/hash.h"

namespace rejoin::node {

Roster::Roster(std::vector<std::string> members, const std::string& own_name)
    : names(std::move(members)) {
  if (!std::ranges::is_sorted(names)) std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  std::string lines;
  for (const std::string& name : names) lines.append(name).push_back('\n');
  hash = hash_bytes(lines).low;
  if (names.size() > 1 && names.size() <= transport::census_members_max) self = place_of(own_name);
}

std::optional<std::size_t> Roster::place_of(const std::string& member) const {
  const auto found = std::ranges::lower_bound(names, member);
  if (found == names.end() || *found != member) return std::nullopt;
  return static_cast<std::size_t>(found - names.begin());
}

MemberList::MemberList(Context& context)
    : Part(context),
      roster(options().members, options().name),
      liveness(options().name),
      device_patience(options().devices.empty() ? Micros{0} : options().member_away_after),
      review_at(has_overlay() ? Micros{0} : never),
      is_fixed_(!has_overlay() && !options().members.empty()) {}

bool MemberList::is_member(const std::string& name) const {
  return entries.contains(options().name) && entries.contains(name);
}

MemberEntry MemberList::entry_of(const std::string& name) const {
  const auto found = entries.find(name);
  return MemberEntry(found == entries.end() ? std::string_view() : found->second);
}

bool MemberList::is_first_running() const {
  const auto first = std::ranges::find_if(entries, [&](const auto& member) {
    const MemberEntry entry(member.second);
    return !entry.leaf && entry.leave_after().count() == 0 && life_of(member.first) != Life::dead;
  });
  return first != entries.end() && first->first == options().name;
}

}  // namespace rejoin::node
