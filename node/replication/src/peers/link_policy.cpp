#include "peers/link_policy.h"

#include <algorithm>

#include "common/permissions.h"

namespace rejoin::node {

namespace {

void set_scope(LinkPolicy& policy, const Part& node, const std::string& name,
               const LinkFacts& facts) {
  if (!facts.is_restricted && !node.is_device()) {
    if (!facts.is_member) policy.scope = LinkPolicy::Scope::member_list;
    return;
  }
  policy.scope = LinkPolicy::Scope::permitted;
  if (!node.is_device()) {  // a hub's device
    policy.permissions =
        permissions_of(node.options().devices, facts.alias.empty() ? name : facts.alias)
            .value_or(Permissions());
    return;
  }
  const Grant& grant = node.own_grant();
  Permissions& permissions = policy.permissions = grant.permissions;
  if (facts.is_restricted) {  // siblings share the spaces that both may write
    const auto sibling = grant.siblings.find(name);
    policy.filter.emplace();
    if (sibling != grant.siblings.end()) policy.filter = sibling->second.write;
    permissions.read.clear();
  } else {  // a hub writes everything that its device reads
    std::ranges::copy(permissions.read, std::back_inserter(permissions.write));
  }
}

Micros patience_with(const Part& node, const LinkFacts& facts) {
  if (!facts.terms || !node.options().overlay) return never;
  if (!node.is_leaf()) {
    return facts.terms->is_leaf ? node.options().member_away_after : never;
  }
  if (facts.is_restricted) return node.is_device() ? Micros(node.own_grant().patience) : never;
  const std::chrono::milliseconds patience(bounded_millis(facts.terms->patience_millis));
  return patience.count() > 0 ? Micros(patience) : never;
}

}  // namespace

bool LinkPolicy::allows(std::string_view space, bool writes) const {
  if (scope == Scope::all) return space != local_space;
  if (scope == Scope::member_list) return space == members_space;
  return (writes ? permissions.may_write(space) : permissions.may_read(space)) &&
         (!filter || any_pattern_matches(*filter, space));
}

LinkPolicy link_policy(const Part& node, const MemberList& members, const std::string& name,
                       const LinkFacts& facts) {
  LinkPolicy policy;
  set_scope(policy, node, name, facts);

  policy.trusted = !facts.is_restricted;
  policy.dependent = facts.is_restricted && !node.is_device();
  policy.primary = !facts.is_twin;
  policy.adopts_stability = facts.is_restricted || members.is_outsider(name);

  policy.patience = patience_with(node, facts);
  policy.is_hub = node.options().overlay && policy.trusted && !facts.is_leaf;
  // Leaves are not linked with each other, however small the cluster is.
  const bool is_spoke = facts.is_leaf && policy.patience != never;
  policy.on_tree = policy.trusted ? is_spoke || !members.has_full_mesh() : policy.dependent;

  policy.takes_copies = facts.takes_copies;
  return policy;
}

}  // namespace rejoin::node
