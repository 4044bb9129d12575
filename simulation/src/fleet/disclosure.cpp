#include "fleet/disclosure.h"

#include <algorithm>
#include <variant>

namespace rejoin::simulation {

namespace {

class DisclosureCheck {
 public:
  DisclosureCheck(const FleetLayout& layout, const Host& sender, const Host& device,
                  const std::set<std::string>& guesses)
      : layout_(layout), sender_(sender), device_(device), guesses_(guesses) {}

  std::string operator()(const transport::Hello& hello) const {
    if (!hello.self) return {};
    if (hello.self->store != 0 || hello.self->cluster != 0) return "the identity of its store";
    const std::optional<node::Grant> grant = node::Grant::decode(hello.self->terms.grant);
    if (!grant) return {};
    for (const auto& [name, sibling] : grant->siblings) {
      for (const std::string& space : sibling.write) {
        if (!is_visible(space)) return "the name " + space;
      }
    }
    return {};
  }

  std::string operator()(const transport::Summary& summary) const {
    const auto visible = std::ranges::count_if(
        sender_.core().spaces(), [&](const auto& space) { return is_visible(space); });
    if (std::cmp_greater(summary.spaces, visible)) return "a summary of other spaces";
    return summary.life == 0 ? "" : "a summary of the members";
  }

  std::string operator()(const transport::Digests& message) const {
    for (const transport::SpaceDigest& digest : message.digests) {
      const bool is_denial = digest.clock == StateHash() && digest.state == StateHash();
      // Until a device has its grant, it asks for the member list.
      const bool was_asked = guesses_.contains(digest.space) ||
                             digest.space == node::members_space ||
                             layout_.permissions(device_.index()).may_read(digest.space);
      if (!is_visible(digest.space) && !(is_denial && was_asked)) return "the name " + digest.space;
    }
    return {};
  }

  std::string operator()(const transport::Neighbour& message) const {
    return message.others.empty() ? "" : "the addresses of members";
  }
  std::string operator()(const transport::Range& /*range*/) const { return "a range of spaces"; }
  std::string operator()(const transport::Rumours& /*rumours*/) const { return "news of members"; }
  std::string operator()(const transport::Census& /*census*/) const { return "a census"; }

  template <class Body>
  std::string operator()(const Body& body) const {
    if constexpr (requires { body.space; }) {
      if (!is_visible(body.space)) return "data of " + body.space;
    }
    return {};
  }

 private:
  bool is_visible(const std::string& space) const {
    const node::Permissions& own = layout_.permissions(device_.index());
    if (layout_.role(sender_.index()) == FleetRole::hub) return own.may_read(space);
    return own.may_write(space) && layout_.permissions(sender_.index()).may_write(space);
  }

  const FleetLayout& layout_;
  const Host& sender_;
  const Host& device_;
  const std::set<std::string>& guesses_;
};

}  // namespace

std::string disclosure(const FleetLayout& layout, const Host& sender, const Host& device,
                       const transport::Body& body, const std::set<std::string>& guesses) {
  const node::DeviceRecords& records = sender.core().device_records();
  const auto record = records.find(device.name());
  const bool is_farewell = std::holds_alternative<transport::Reject>(body) ||
                           std::holds_alternative<transport::Neighbour>(body) ||
                           std::holds_alternative<transport::Hello>(body);
  if (record != records.end() && record->second.is_revoked && !is_farewell) {
    return "data after its revocation";
  }
  return std::visit(DisclosureCheck(layout, sender, device, guesses), body);
}

}  // namespace rejoin::simulation
