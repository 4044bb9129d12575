#include "world/clones.h"

#include <algorithm>

namespace rejoin::simulation {

bool Clones::can_copy(NodeIndex node, NodeIndex from) const {
  const auto is_ready = [&](NodeIndex index) {
    Host& host = *world_.hosts()[index];
    return host.up() && host.disk().is_copyable() && !host.has_copied_config();
  };
  const auto differs = [&](const auto& space) { return space.is_at(node) != space.is_at(from); };
  return is_ready(node) && is_ready(from) &&
         std::ranges::none_of(world_.services().spaces, differs);
}

void Clones::install(NodeIndex node, NodeIndex from, const Host::Image& image) {
  copied_.insert({node, from});
  world_.crash(node, false);
  world_.hosts()[node]->install(image);
}

bool Clones::copy_disk(NodeIndex node, NodeIndex from) {
  if (!can_copy(node, from)) return false;
  install(node, from, world_.hosts()[from]->image());
  world_.trace("disk_copy " + world_.node_name(node) + " of " + world_.node_name(from));
  return true;
}

bool Clones::clone(const std::vector<NodeIndex>& nodes, Random& random) {
  const NodeIndex from = nodes.front();
  if (!std::ranges::all_of(nodes, [&](NodeIndex node) { return can_copy(node, from); })) {
    return false;
  }
  world_.crash(from, true);
  const Host& original = *world_.hosts()[from];
  const Host::Image image = original.image();
  for (const NodeIndex node : nodes) {
    if (node == from) continue;
    install(node, from, image);
    Host& host = *world_.hosts()[node];
    if (random.below(3) > 0) {
      host.copy_config(original);
      users_[host.member_name()].insert(node);
    } else if (random.coin()) {
      host.forget_badge();  // the documented way to rename a node
    }
    world_.moment(host.name() + " gets the image of " + original.name() + " and the name " +
                  host.member_name());
  }
  return true;
}

std::function<bool()> Clones::snapshot(NodeIndex node) {
  if (!can_copy(node, node)) return {};
  return [this, node, image = world_.hosts()[node]->image()] {
    if (!can_copy(node, node)) return false;
    install(node, node, image);
    world_.moment(world_.node_name(node) + " is restored from a snapshot");
    return true;
  };
}

bool Clones::rename(NodeIndex node) {
  Host& host = *world_.hosts()[node];
  if (!host.has_copied_config()) return false;
  const bool was_up = host.up();
  if (was_up) world_.crash(node, true);
  host.restore_config();
  world_.moment(host.name() + " gets its own name back");
  if (was_up) world_.restart(node);
  return true;
}

bool Clones::any_named(const std::string& name,
                       const std::function<bool(const Host&)>& holds) const {
  if (holds(*world_.hosts()[world_.node_index(name)])) return true;
  const auto users = users_.find(name);
  return users != users_.end() && std::ranges::any_of(users->second, [&](NodeIndex node) {
           return holds(*world_.hosts()[node]);
         });
}

// Two processes with one name are detected by the neighbours that they have in common.
std::string Clones::unreported_duplicate() const {
  for (const Host* clone : world_.all_hosts()) {
    if (!clone->has_copied_config()) continue;
    const Host* original = world_.hosts()[world_.node_index(clone->member_name())].get();
    if (!clone->up() || !original->up() || original->has_copied_config()) continue;
    for (const std::string& name : clone->neighbours()) {
      const Host* common = world_.hosts()[world_.node_index(name)].get();
      if (!common->up() || common->has_copied_config() ||
          std::ranges::count(original->neighbours(), name) == 0) {
        continue;
      }
      for (const Host* host : {clone, original, common}) {
        const auto problems = host->core().peer_problems(host->local_now());
        const auto is_of_name = [&](const std::string& text) {
          return text.find("name '" + clone->member_name() + "'") != std::string::npos;
        };
        if (std::ranges::any_of(problems, is_of_name)) continue;
        return host->name() + " does not report the duplicate name " + clone->member_name();
      }
    }
  }
  return {};
}

}  // namespace rejoin::simulation
