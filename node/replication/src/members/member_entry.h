// What a member says of itself to all others, in members_space.
#pragma once

#include <algorithm>
#include <charconv>
#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "common/bounded_millis.h"
#include "core/core.h"

namespace rejoin::node {

// One value, as text: there is one for every member at every member, and a register for each thing
// that it says would take more than all else that is known of it. Lines: the endpoint, the region,
// "leaf" where it cannot be dialled, then each space that it has and some neighbour lacks. Empty
// ones at the end are left out. Its roles are listed as spaces with the reserved prefix.
class MemberEntry {
 public:
  explicit MemberEntry(std::string_view text) {
    endpoint = next_line(text);
    region = next_line(text);
    leaf = next_line(text) == leaf_line;
    spaces_ = text;
  }
  static std::string encode(const OverlayOptions& own, const std::vector<std::string>& spaces) {
    std::string text = own.endpoint + '\n' + own.region + '\n';
    if (own.leaf) text += leaf_line;
    for (const std::string& space : spaces) text += '\n' + space;
    text.erase(text.find_last_not_of('\n') + 1);
    return text;
  }

  std::string_view endpoint;
  std::string_view region;
  bool leaf;

  template <class Visit>
  void for_each_space(Visit visit) const {
    for (std::string_view rest = spaces_; !rest.empty();) visit(next_line(rest));
  }
  bool has_space(std::string_view space) const {
    bool has = false;
    for_each_space([&](std::string_view one) { has = has || one == space; });
    return has;
  }

  // Followed by a prefix of the names of spaces that are too many to list.
  static constexpr std::string_view prefix_mark = "rejoin.prefix=";
  // Whether it lists a prefix with which some name that starts with `start` could start.
  bool has_prefix_for(std::string_view start) const {
    bool has = false;
    for_each_space([&](std::string_view one) {
      if (!one.starts_with(prefix_mark)) return;
      one.remove_prefix(prefix_mark.size());
      has = has || one.starts_with(start) || start.starts_with(one);
    });
    return has;
  }
  bool may_have(std::string_view space) const {
    bool has = false;
    for_each_space([&](std::string_view one) {
      has = has || one == space ||
            (one.starts_with(prefix_mark) && space.starts_with(one.substr(prefix_mark.size())));
    });
    return has;
  }

  // Followed by the milliseconds for which this hub waits for its devices.
  static constexpr std::string_view hub_capability = "rejoin.hub=";
  std::chrono::milliseconds device_patience() const { return time_after(hub_capability); }
  // Followed by the hash of this hub's device rules.
  static constexpr std::string_view rules_mark = "rejoin.rules=";
  // The member has stopped. Followed by the milliseconds after which it asks to be removed.
  static constexpr std::string_view stop_mark = "rejoin.leave=";
  std::chrono::milliseconds leave_after() const { return time_after(stop_mark); }

 private:
  static constexpr std::string_view leaf_line = "leaf";

  std::chrono::milliseconds time_after(std::string_view prefix) const {
    std::uint64_t millis = 0;
    for_each_space([&](std::string_view one) {
      if (one.starts_with(prefix)) {
        std::from_chars(one.data() + prefix.size(), one.data() + one.size(), millis);
      }
    });
    return std::chrono::milliseconds(bounded_millis(millis));
  }

  static std::string_view next_line(std::string_view& text) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    return line;
  }

  std::string_view spaces_;
};

}  // namespace rejoin::node
