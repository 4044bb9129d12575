#include "world/healing.h"

#include <algorithm>
#include <utility>

#include "hosts/growth.h"

namespace rejoin::simulation {

namespace {

constexpr int idle_exchanges = 10;  // exchange intervals over which silence is listened to
constexpr std::uint64_t idle_message_bytes_max = 400;
// Whether the cluster is at rest.
constexpr Duration look_interval_min = std::chrono::milliseconds(250);
constexpr int looks_max = 1'000;

std::vector<Host*> keepers_of(const Workload::Space& space, std::vector<Host*> hosts) {
  std::erase_if(hosts, [&](const Host* host) { return !space.is_at(host->index()); });
  return hosts;
}

Clock joined_clock(const Workload::Space& space, const std::vector<Host*>& hosts) {
  Clock clock;
  for (const Host* host : keepers_of(space, hosts)) {
    clock.join(host->document(space.name).clock_with_retired());
  }
  return clock;
}

// A wrong clock passes deadlines at any time, and its node then writes a vote. Votes that never end
// exceed the run's limit on steps.
std::vector<Clock> clocks_of_late_voters(const std::vector<Host*>& hosts) {
  std::vector<Clock> clocks;
  for (const Host* host : hosts) {
    if (!host->up() || host->clock_error() == Duration(0)) continue;
    for (const auto& [space, view] : host->spaces()) {
      if (const Document& document = host->document(space); has_expiries(document))
        clocks.push_back(document.clock());
    }
  }
  return clocks;
}

}  // namespace

void Healing::begin() {
  if (has_begun()) return;
  phase_ = hooks.heal_application ? Phase::application : Phase::converging;
  faults_.heal();
  if (hooks.heal_fleet) hooks.heal_fleet();
  converge_within_ = world_.scenario().converge_within + time_on_recorded_links();
  if (hooks.heal_application) {
    start_all(world_.all_hosts());
    hooks.heal_application();
  } else if (draw_core()) {
    heal_core();
  } else {
    heal_all();
  }
}

void Healing::end_application() { heal_all(); }

std::string Healing::why_not_converged() const {
  const std::vector<Host*> hosts = world_.all_hosts();
  for (const Host* host : hosts) {
    if (!host->up()) return host->name() + " is down";
  }
  return agree(hosts) ? "" : disagreement(hosts);
}

void Healing::restart_deadline() { limit_began_ = world_.queue().now(); }

void Healing::note_late_damage() {
  const std::vector<Host*> hosts = world_.all_hosts();
  if (alive_at_heal_.empty() || !std::ranges::all_of(hosts, &Host::up)) return;
  for (const auto& space : world_.services().spaces) {
    const Clock left = joined_clock(space, hosts);
    if (phase_ == Phase::converging && !left.includes(alive_at_heal_[space.name])) {
      world_.count("losses after the heal", 1);
    }
    alive_at_heal_[space.name].meet(left);
  }
}

// Those whose disk could not be read until now.
void Healing::start_all(const std::vector<Host*>& hosts) {
  for (Host* host : hosts) {
    if (!world_.failed() && !host->up()) world_.restart(host->index());
  }
}

void Healing::heal_all() {
  phase_ = Phase::converging;
  phase_began_ = world_.queue().now();
  start_all(world_.all_hosts());
  if (world_.failed()) return;
  for (const auto& space : world_.services().spaces) {
    alive_at_heal_[space.name].join(joined_clock(space, world_.all_hosts()));
  }
  world_.queue().after(Duration(0), [this] { check_agreement(); });
  world_.queue().after(converge_within_, [this, began = phase_began_] {
    if (phase_ == Phase::converging && phase_began_ == began) {
      if (agree(world_.all_hosts())) {
        world_.fail(Promise::good_faith, clones_.unreported_duplicate());
      }
      world_.fail(Promise::convergence,
                  "the nodes have not converged " +
                      std::to_string(converge_within_.count() / 1'000'000) +
                      " s after all faults ended: " + disagreement(world_.all_hosts()));
    }
  });
}

Duration Healing::time_on_recorded_links() const {
  const auto& links = world_.scenario().network.links;
  if (std::ranges::none_of(links, &LinkOptions::stays)) return Duration(0);
  std::uint64_t state_bytes = 0;
  for (const auto& space : world_.services().spaces) {
    std::uint64_t largest = 0;
    for (const Host* host : world_.all_hosts()) {
      if (!host->up()) continue;
      largest =
          std::max<std::uint64_t>(largest, host->document(space.name).canonical_state().size());
    }
    state_bytes += largest;
  }
  Duration longest{0};
  for (const auto& link : links) {
    if (!link.stays) continue;
    for (const auto& recording : {link.up.content, link.down.content}) {
      if (!recording) continue;
      longest = std::max(
          longest, recording->longest(world_.scenario().network.queue_bytes + 2 * state_bytes));
    }
  }
  return longest;
}

bool Healing::agree(const std::vector<Host*>& hosts) const {
  for (const auto& space : world_.services().spaces) {
    const std::vector<Host*> keepers = keepers_of(space, hosts);
    if (keepers.empty()) continue;
    const Clock& first = keepers[0]->document(space.name).clock_with_retired();
    for (const Host* host : keepers) {
      if (host->document(space.name).clock_with_retired() != first) return false;
    }
  }
  return true;
}

std::string Healing::disagreement(const std::vector<Host*>& hosts) const {
  for (const auto& space : world_.services().spaces) {
    const Clock all = joined_clock(space, hosts);
    for (const Host* host : keepers_of(space, hosts)) {
      const Clock& here = host->document(space.name).clock_with_retired();
      if (here == all) continue;
      for (const auto& [replica, sequence] : all) {
        if (here.get(replica) >= sequence) continue;
        const auto writer = world_.writers().find(replica);
        return host->name() + " is missing " + std::to_string(sequence - here.get(replica)) +
               " writes of " + replica.short_name() +
               (writer == world_.writers().end()
                    ? ""
                    : " (" + world_.hosts()[writer->second.host]->name() + ")") +
               " in " + space.name;
      }
    }
  }
  return "no missing write was identified";
}

void Healing::check_agreement() {
  if (phase_ != Phase::converging || !agree(world_.all_hosts())) return;
  if (!clones_.unreported_duplicate().empty()) {
    return world_.queue().after(look_interval_min, [this] { check_agreement(); });
  }
  bool any_renamed = false;
  for (const Host* host : world_.all_hosts()) any_renamed |= clones_.rename(host->index());
  if (any_renamed) return heal_all();
  phase_ = Phase::settling;
  world_.result().converged_after = world_.queue().now() - phase_began_;
  world_.moment("agreed");
  for (const auto& space : world_.services().spaces) {
    const std::vector<Host*> keepers = keepers_of(space, world_.all_hosts());
    if (keepers.empty()) continue;
    const Document& document = keepers[0]->document(space.name);
    if (!document.clock_with_retired().includes(alive_at_heal_[space.name])) {
      world_.fail(
          Promise::durability,
          "the converged state is missing writes that some nodes had when the faults ended, in " +
              space.name);
      return;
    }
    world_.result().state += document.hash();
  }
  // Real nodes take days to collect their garbage.
  if (runs_as_in_production()) return check_end();
  restart_deadline();
  check_settled();
}

// Whom the host takes for a member, or for dead, and should not; empty when there is nobody.
std::string Healing::misbelief(const Host& host) const {
  if (!members_.are_found_out()) return {};
  std::set<std::string> known;
  for (const node::MemberStatus& member : host.core().members()) {
    const bool left = !members_.is_there(member.name);
    if (left && world_.scenario().turnover)
      return member.name + " is still a member at " + host.name();
    const bool alive = member.life == transport::Life::alive;
    if (member.is_watched && left == alive) {
      return host.name() + " considers " + member.name + " to be " + (alive ? "alive" : "dead");
    }
    if (!left) known.insert(member.name);
  }
  if (known.size() == world_.all_hosts().size()) return {};
  return host.name() + " knows " + std::to_string(known.size()) + " current members out of " +
         std::to_string(world_.all_hosts().size());
}

// Whoever left may have been unable to say so, and is a member still.
bool Healing::are_all_members_there() const {
  const std::vector<Host*> hosts = world_.all_hosts();
  return std::ranges::all_of(hosts, [&](const Host* host) {
    const node::CoreOptions& options = host->core().options();
    if (members_.are_found_out()) return options.members.size() == hosts.size();
    // One that was evicted passes no census on.
    return !options.members.empty() &&
           (world_.scenario().evicted.empty() || options.peers.size() + 1 == hosts.size());
  });
}

// Clocks are as small in the end as those of new nodes, however many ids there were.
std::string Healing::outgrown_clock() const {
  for (const auto& space : world_.services().spaces) {
    // What nothing depends on is named until somebody writes.
    const std::vector<Host*> hosts = world_.all_hosts();
    std::map<ReplicaId, bool> known;
    const auto depended_on = [&](const auto& entry) {
      const auto [answer, is_new] = known.try_emplace(entry.first);
      if (!is_new) return answer->second;
      return answer->second = std::ranges::any_of(hosts, [&](const Host* host) {
               return host->document(space.name).is_depended_on(entry.first);
             });
    };
    for (const Host* host : hosts) {
      if (host->document(space.name).clock().size() <= hosts.size()) continue;
      const auto entries = std::ranges::count_if(host->document(space.name).clock(), depended_on);
      if (entries <= std::ssize(world_.all_hosts())) continue;
      return "the clock of " + host->name() + " in " + space.name + " has " +
             std::to_string(entries) + " entries still in use, for " +
             std::to_string(world_.all_hosts().size()) + " nodes";
    }
  }
  return {};
}

// An expired entry is removed once every member's clock has passed its deadline.
std::string Healing::uncollected_expiry() const {
  const std::vector<Host*> hosts = world_.all_hosts();
  const auto is_exact = [](const Host* host) { return host->clock_error() == Duration(0); };
  if (!std::ranges::all_of(hosts, is_exact)) return {};
  for (const Host* host : hosts) {
    for (const auto& [space, view] : host->spaces()) {
      if (!awaits_collection(host->document(space), host->member_name())) continue;
      return "expired entries are not removed at " + host->name() + " in " + space;
    }
  }
  return {};
}

std::string Healing::unsettled() const {
  if (!agree(world_.all_hosts())) return disagreement(world_.all_hosts());
  if (hooks.settle_fleet) return hooks.settle_fleet();
  const bool all_are_there = are_all_members_there();
  if (auto wrong = all_are_there ? uncollected_expiry() : ""; !wrong.empty()) return wrong;
  if (auto wrong = all_are_there ? outgrown_clock() : ""; !wrong.empty()) return wrong;
  if (auto wrong = orchestrator_.unsettled(); !wrong.empty()) return wrong;
  if (auto wrong = rights_out_of_reach(); !wrong.empty()) return wrong;
  if (auto wrong = removable_.unsettled(); !wrong.empty()) return wrong;
  if (auto wrong = hooks.settle_attachments ? hooks.settle_attachments() : ""; !wrong.empty()) {
    return wrong;
  }
  for (const Host* host : world_.all_hosts()) {
    if (auto wrong = misbelief(*host); !wrong.empty()) return wrong;
    for (const auto& space : world_.services().spaces) {
      const Document& document = host->document(space.name);
      const auto where = host->name() + " in " + space.name;
      if (space.durable && host->space(space.name).on_disk != document.clock_with_retired()) {
        return "some writes are not durable at " + where;
      }
      // Who is not told who the members are takes its peers for them.
      const bool hears_all = host->neighbours().size() + 1 == world_.hosts().size();
      if ((all_are_there || (hears_all && !members_.any_left())) &&
          document.remembers_removals()) {
        return "tombstones that every member has seen are not garbage-collected at " + where;
      }
      if (!host->core().has_space(space.name)) continue;
      const auto status = host->core().status(space.name, host->local_now());
      if (status.waiting_events != 0) {
        return std::to_string(status.waiting_events) +
               " events are still waiting for dependencies at " + where;
      }
    }
  }
  if (!world_.scenario().turnover) return {};
  for (Host* host : world_.all_hosts()) {
    if (auto wrong = overgrown_store(*host); !wrong.empty()) return wrong;
  }
  return {};
}

void Healing::check_settled() {
  phase_ = Phase::settling;
  members_.take_out_the_gone();
  const std::string why_not = unsettled();
  if (why_not.empty()) {
    world_.moment("settled");
    // Who did not hear of a transfer's end goes on with it until it is given up.
    Duration quiet_within = converge_within_;
    for (const Host* host : world_.all_hosts()) {
      quiet_within = std::max(quiet_within, host->core_options().transfer_timeout);
    }
    restart_deadline();
    listen(Phase::idle, world_.all_hosts(), quiet_within,
           [this, began = limit_began_] { limit_began_ == began ? check_end() : check_settled(); });
  } else if (world_.queue().now() >= limit_began_ + converge_within_) {
    world_.fail(Promise::rest, "the cluster does not become quiescent: " + why_not);
  } else {
    world_.queue().after(std::max(look_interval_min, converge_within_ / looks_max),
                        [this] { check_settled(); });
  }
}

// Listens for a while: idle nodes may say nothing but the fixed exchange. Whoever still repeats an
// answer or ends a transfer is given time until the deadline.
void Healing::listen(Phase phase, const std::vector<Host*>& hosts, Duration limit,
                     const std::function<void()>& then) {
  phase_ = phase;
  Duration longest{0};
  for (const Host* host : hosts) {
    longest = std::max(longest, host->core_options().exchange_interval);
  }
  const Duration listened = idle_exchanges * longest;
  idle_kinds_.clear();
  idle_bytes_ = idle_messages_ = 0;
  world_.queue().after(listened, [=, this, clocks_before = clocks_of_late_voters(hosts)] {
    const std::string noise = idle_noise(hosts, listened);
    // A node must answer a message that a fault has delayed until now.
    const bool was_disturbed =
        world_.network().calm_now() &&
        world_.network().last_straggler_at() >= world_.queue().now() - listened;
    const bool is_overdue = world_.queue().now() >= limit_began_ + limit;
    if (noise.empty()) {
      then();
    } else if (is_overdue && !was_disturbed && clocks_of_late_voters(hosts) == clocks_before) {
      world_.fail(phase == Phase::idle ? Promise::silence : Promise::progress,
                  "converged peers are not idle" + who_is_alone() + ": " + noise);
    } else {
      if (is_overdue) world_.count("idle checks extended", 1);
      listen(phase, hosts, limit, then);
    }
  });
}

// What a slow node says, and is told, may take its time.
void Healing::overhear(NodeIndex from, NodeIndex to, const node::Send& send) {
  if (phase_ != Phase::idle && phase_ != Phase::core_idle) return;
  if (phase_ == Phase::core_idle) {
    const auto there = absent_.find(to);
    if (absent_.contains(from) || (there != absent_.end() && there->second == Absence::slow))
      return;
  }
  ++idle_kinds_[send.kind];
  ++idle_messages_;
  idle_bytes_ += send.bytes.size();
}

// What was said in this time beyond one small exchange a link and interval; empty when nothing was.
std::string Healing::idle_noise(const std::vector<Host*>& hosts, Duration listened) const {
  for (const auto& [kind, times] : idle_kinds_) {
    if (kind != "summary" && kind != "hello") {
      return std::to_string(times) + ' ' + kind + " messages in " +
             std::to_string(listened.count() / 1'000'000) + " s";
    }
  }
  // A summary a peer and interval, and its answer.
  std::uint64_t allowed = 0;
  for (const Host* host : hosts) {
    const auto intervals = listened / host->core_options().exchange_interval + 2;
    const std::size_t links = host->neighbours().size() +
                              (hooks.further_links ? hooks.further_links(host->index()) : 0);
    allowed += 2 * links * static_cast<std::uint64_t>(intervals);
  }
  if (idle_messages_ > allowed) {
    return std::to_string(idle_messages_) + " messages in " +
           std::to_string(listened.count() / 1'000'000) +
           " s, but one sync per interval allows only " + std::to_string(allowed);
  }
  if (idle_messages_ > 0 && idle_bytes_ / idle_messages_ > idle_message_bytes_max) {
    return std::to_string(idle_bytes_ / idle_messages_) + " bytes per message on average";
  }
  return {};
}

bool Healing::runs_as_in_production() const {
  return world_.scenario().deployment || hooks.heal_application != nullptr;
}

void Healing::check_end() {
  checks_.look(true);
  if (!world_.failed()) world_.workload().finished();
  if (!world_.failed() && !runs_as_in_production()) restart_from_disk();
  phase_ = Phase::done;
}

// The last word: what the disks hold is what was agreed. The state is compared as it was loaded,
// before the new process writes anything, so the comparison is exact for every space.
void Healing::restart_from_disk() {
  for (Host* host : world_.all_hosts()) {
    std::map<std::string, std::pair<Clock, StateHash>> before;
    for (const auto& space : world_.services().spaces) {
      const Document& document = host->document(space.name);
      if (space.durable && space.is_at(host->index()))
        before[space.name] = {document.clock_with_retired(), document.hash()};
    }
    const std::uint64_t betrayals = host->disk_betrayals();
    world_.crash(host->index(), true);
    if (!world_.failed()) host->start();
    if (world_.failed()) return;
    if (host->disk_betrayals() != betrayals) continue;  // damage that nobody had met
    for (const auto& [name, state] : before) {
      const Host::SpaceView& view = host->space(name);
      if (std::pair(view.on_disk, view.loaded) == state) continue;
      world_.fail(Promise::durability, host->name() + "'s disk holds a different state of " + name +
                                           " from the converged one");
      return;
    }
  }
}

void Healing::clock_moved() {
  if (phase_ == Phase::converging) {
    world_.queue().after(Duration(0), [this] { check_agreement(); });
  }
}

}  // namespace rejoin::simulation
