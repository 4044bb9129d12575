#include "world/removable_spaces.h"

#include <algorithm>
#include <chrono>

#include "timeline/streams.h"

namespace rejoin::simulation {

namespace {

constexpr std::int64_t pause_micros_max = 200'000;
constexpr std::chrono::seconds drop_timeout{3};
constexpr std::chrono::milliseconds drop_poll_interval{5};

bool is_running(const Host& host) { return host.up() && !host.paused(); }

// Only neighbours are compared, because a node that has dropped a space does not relay it.
bool lags_behind_neighbour(const Host& host, const Host& other, const std::string& space) {
  return other.core().has_space(space) &&
         std::ranges::count(host.neighbours(), other.member_name()) > 0 &&
         !host.document(space).includes(other.document(space).clock());
}

}  // namespace

void RemovableSpaces::start() {
  for (std::uint64_t i = 0; i < world_.scenario().workload.removable_spaces; ++i) {
    spaces_.push_back({"removable-" + std::to_string(i)});
  }
  if (!spaces_.empty()) act(0);
}

void RemovableSpaces::act(std::uint64_t step) {
  if (world_.healing()) return;
  Random random = world_.root_random().fork(for_removals).fork(step);
  Host& host = *world_.hosts()[random.below(world_.hosts().size())];
  if (is_running(host)) act_on(host, spaces_[random.below(spaces_.size())], random);
  world_.after(Duration(random.between_signed(1, pause_micros_max)),
               [this, step] { act(step + 1); });
}

void RemovableSpaces::act_on(Host& host, Space& space, Random& random) {
  const std::string& name = space.name;
  const node::Now now = host.local_now();
  if (!host.core().has_space(name)) {
    return host.operate([&](node::Core& core) { (void)core.open_space(name, {}, now); });
  }
  space.durable.join(host.core().status(name, now).durable_clock);
  Host& other = *world_.hosts()[random.below(world_.hosts().size())];
  const std::uint64_t action = random.below(200);
  if (action < 12) {
    begin_drop(host, name, other);
    // Two nodes that name each other must not both succeed.
    if (random.coin() && is_running(other)) begin_drop(other, name, host);
    return;
  }
  host.operate([&](node::Core& core) {
    if (action == 12) {
      if (core.delete_space(name, "operator", now)) world_.count("spaces deleted", 1);
    } else if (action < 20) {
      if (core.repair_space(name, other.name(), now)) world_.count("repairs begun", 1);
    } else if (action < 40) {
      (void)core.close_space(name);
    } else {
      const auto write = [&](Transaction& transaction) {
        return transaction.root().counter("c" + std::to_string(random.below(8))).add(1);
      };
      (void)core.transact(name, "", "", write, now);
    }
  });
}

void RemovableSpaces::begin_drop(Host& host, const std::string& space, Host& peer) {
  host.operate([&](node::Core& core) {
    if (!core.drop_space(space, peer.name(), host.local_now())) return;
    last_peers_[{host.name(), space}] = peer.name();
    world_.after(Duration(0), [this, &host, &peer, space] {
      watch_drop(host, peer, space, {}, static_cast<int>(drop_timeout / drop_poll_interval));
    });
    world_.after(drop_timeout, [this, &host, space] {
      if (!host.up()) return;
      if (!host.core().has_space(space)) world_.count("copies dropped", 1);
      host.core().cancel_drop(space);
    });
  });
}

// The node may have acknowledged whatever it has stored, also after the drop began.
void RemovableSpaces::watch_drop(Host& host, Host& peer, const std::string& space, Clock stored,
                                 int polls_left) {
  if (polls_left == 0 || !host.up() || !peer.up() || !peer.core().has_space(space) ||
      host.core().is_deleted(space) || last_peers_[{host.name(), space}] != peer.name()) {
    return;
  }
  if (!host.core().has_space(space)) {
    if (peer.document(space).includes(stored)) return;
    return world_.fail(Promise::durability, host.name() + " dropped writes to " + space + " that " +
                                                peer.name() + " lacks");
  }
  stored = host.core().status(space, host.local_now()).durable_clock;
  world_.after(drop_poll_interval, [this, &host, &peer, space, stored, polls_left] {
    watch_drop(host, peer, space, stored, polls_left - 1);
  });
}

std::string RemovableSpaces::unsettled() const {
  for (const Space& space : spaces_) {
    if (std::string wrong = unsettled(space); !wrong.empty()) return wrong;
  }
  return {};
}

std::string RemovableSpaces::unsettled(const Space& space) const {
  const std::vector<Host*> hosts = world_.all_hosts();
  const bool is_deleted = std::ranges::any_of(
      hosts, [&](const Host* host) { return host->core().is_deleted(space.name); });
  bool is_kept = space.durable.empty();
  for (Host* host : hosts) {
    if (!host->core().has_space(space.name)) {
      if (host->disk().bytes_of(space.name).value_or(0) == 0) continue;
      return host->name() + " still stores " + space.name + ", which it has removed";
    }
    if (is_deleted) return host->name() + " still has the deleted space " + space.name;
    for (const Host* other : hosts) {
      if (lags_behind_neighbour(*host, *other, space.name)) {
        return host->name() + " lacks writes to " + space.name + " that " + other->name() + " has";
      }
    }
    is_kept = is_kept || host->document(space.name).includes(space.durable);
  }
  return is_deleted || is_kept ? "" : "no node has all durable writes of " + space.name;
}

}  // namespace rejoin::simulation
