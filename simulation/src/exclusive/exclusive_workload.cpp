#include "exclusive/exclusive_workload.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rejoin::simulation {
namespace {

constexpr std::uint64_t exclusive_space_count = 6;
constexpr Duration client_poll_interval = std::chrono::milliseconds(20);
// Without faults, a node may be refused for so long: links, members and restarts must be confirmed.
constexpr Duration refusal_time_max = std::chrono::seconds(20);
constexpr const char* budget_space = "main";

std::string exclusive_space(std::uint64_t number) {
  return number == 0 ? budget_space : "space" + std::to_string(number);
}

Path budget_path() { return Path().child(Type::bounded_counter, Value("budget")); }

}  // namespace

std::vector<Workload::Space> ExclusiveWorkload::spaces() const {
  std::vector<Space> all;
  all.reserve(exclusive_space_count);
  for (std::uint64_t number = 0; number < exclusive_space_count; ++number)
    all.push_back({exclusive_space(number)});
  return all;
}

void ExclusiveWorkload::start(Cluster& cluster) {
  clients_.resize(cluster.node_count());
  for (NodeIndex node = 0; node < cluster.node_count(); ++node) {
    if (!cluster.begin_step(node, 0)) continue;
    const Duration every = cluster.random().draw(cluster.scenario().workload.exclusive_every);
    cluster.after(Duration(0), [this, node, every] { step(node, 1, every); });
  }
  cluster.after(Duration(0), [this] { poll(); });
  cluster.after(cluster.scenario().duration / 2, [this] { faults_.heal(); });
}

// ---- Clients ----

// Spaces come into use one after another, so that some get their first owner during faults.
void ExclusiveWorkload::step(NodeIndex node, std::uint64_t number, Duration every) {
  if (world_.healing()) return;
  const bool is_taken = world_.begin_step(node, number);
  Random& random = world_.random();
  world_.after(random.exponential(every) + Duration(1),
               [this, node, number, every] { step(node, number + 1, every); });
  if (!is_taken || !have_met_ || !world_.reachable(node) || clients_[node].is_stopping) return;
  const Duration duration = world_.scenario().duration;
  const auto in_use =
      1 + static_cast<std::uint64_t>(world_.now() * 2 * exclusive_space_count / duration);
  const std::string space = exclusive_space(random.below(std::min(in_use, exclusive_space_count)));
  const bool may_stop = world_.now() < duration / 2;
  if (may_stop && random.below(static_cast<std::uint64_t>(duration / every) / 2 + 1) == 0) {
    clients_[node] = {};
    clients_[node].is_stopping = true;
  } else if (const std::uint64_t kind = random.below(5); kind == 0) {
    (void)write_at(node, space);
  } else {
    kind == 1 ? begin_take(node) : begin_write(node, space);
  }
}

void ExclusiveWorkload::poll() {
  if (world_.failed()) return;
  watch_faults();
  for (NodeIndex node = 0; node < clients_.size(); ++node) {
    if (!world_.reachable(node)) continue;
    if (clients_[node].is_stopping) {
      continue_stop(node);
    } else if (world_.healing()) {
      clients_[node] = {};
    } else {
      continue_writes(node);
      continue_take(node);
    }
  }
  if (!world_.healing() || std::ranges::any_of(clients_, &Client::is_stopping))
    world_.after(client_poll_interval, [this] { poll(); });
}

void ExclusiveWorkload::watch_faults() {
  bool is_calm = true;
  bool know_all = true;
  for (NodeIndex node = 0; node < clients_.size(); ++node) {
    is_calm = is_calm && world_.reachable(node) && !clients_[node].is_stopping;
    know_all = know_all && is_calm &&
               world_.hosts()[node]->core().options().members.size() == clients_.size();
    for (NodeIndex other = 0; other < clients_.size(); ++other)
      is_calm = is_calm && !world_.network().blocked(node, other);
  }
  have_met_ = have_met_ || know_all;
  if (!is_calm) calm_since_ = world_.now();
}

void ExclusiveWorkload::note_outcome(NodeIndex node, const std::string& what,
                                     const Status& outcome) {
  std::map<std::string, Duration>& refused = clients_[node].refused_since;
  if (outcome) {
    if (refused.erase(what) > 0) world_.count("refused writes that succeeded later", 1);
    return;
  }
  refused.try_emplace(what, world_.now());
  if (world_.now() - calm_since_ < refusal_time_max) return;
  const Duration since = std::max(refused.at(what), calm_since_ + refusal_time_max);
  if (world_.now() - since < refusal_time_max / 2) return;
  world_.fail(Promise::accepted_writes, world_.node_name(node) + " is still refused " + what +
                                            " without any fault: " + outcome.error().message);
}

// ---- Exclusive writes ----

void ExclusiveWorkload::begin_write(NodeIndex node, const std::string& space) {
  Host& host = *world_.hosts()[node];
  host.wake(space);
  host.operate([&](node::Core& core) {
    Result<node::SpacePin> turn = core.want_ownership(space, host.local_now());
    if (turn) clients_[node].turns[space] = *std::move(turn);
  });
  continue_writes(node);
}

void ExclusiveWorkload::continue_writes(NodeIndex node) {
  Host& host = *world_.hosts()[node];
  for (std::uint64_t number = 0; number < exclusive_space_count && host.up(); ++number) {
    const std::string space = exclusive_space(number);
    if (!clients_[node].turns.contains(space)) continue;
    const std::optional<Status> owned = host.core().owns(space);
    if (!owned) continue;
    note_outcome(node, "an exclusive write to " + space, *owned);
    if (owned->ok()) write_exclusively(node, space);
    clients_[node].turns.erase(space);
    host.operate([&](node::Core& core) { core.end_turn(space, host.local_now()); });
  }
}

void ExclusiveWorkload::write_exclusively(NodeIndex node, const std::string& space) {
  std::vector<Dot>& order = order_[space];
  const Clock seen = world_.document(node, space).clock_with_retired();
  if (!order.empty() && !seen.includes(order.back())) {
    return world_.fail("exclusive writes form one order",
                       world_.node_name(node) + " owns " + space +
                           ", but lacks the exclusive write " + order.back().to_string());
  }
  const auto committed = world_.transact(node, space, "", [&](Transaction& transaction) {
    return transaction.root().reg("last").set(Value(std::ssize(order)));
  });
  if (!committed || !committed->event) return;
  order.push_back(committed->event->id());
  world_.count("exclusive writes", 1);
}

// ---- The budget ----

void ExclusiveWorkload::begin_take(NodeIndex node) {
  Random& random = world_.random();
  const std::int64_t amount = random.between_signed(1, 20);
  if (random.below(10) == 0) {
    (void)world_.transact(node, budget_space, "", [&](Transaction& transaction) {
      return node::counter_at(transaction.root(), budget_path()).increment(15 * amount);
    });
  } else if (!clients_[node].take) {
    const node::Core& core = world_.hosts()[node]->core();
    const auto may_reach = [&core](const ReplicaId& id) {
      return core.may_reach(budget_space, id);
    };
    clients_[node].take.emplace(Take{{budget_path(), amount, {.may_reach = may_reach}},
                                     amount,
                                     world_.now() + core.options().ownership_wait});
  }
}

void ExclusiveWorkload::continue_take(NodeIndex node) {
  Client& client = clients_[node];
  const Host& host = *world_.hosts()[node];
  if (!host.up() || (!client.take && !host.core().is_awake(budget_space))) return;
  const Document& document = world_.document(node, budget_space);
  if (!host.core().is_awake(budget_space)) return;
  const auto commit = [&](const std::function<Status(Transaction&)>& write) {
    return world_.transact(node, budget_space, "", write);
  };
  if (client.take) {
    Take& take = *client.take;
    const std::optional<Status> fetched =
        take.fetch.fetch(document, world_.now(), world_.now() >= take.deadline, commit);
    if (fetched && fetched->ok() && commit([&](Transaction& transaction) {
          return node::counter_at(transaction.root(), budget_path()).decrement(take.amount);
        })) {
      world_.count("takes from the budget", 1);
    }
    const bool is_gone = node::counter_at(document.root(), budget_path()).value() < take.amount;
    if (fetched) {
      note_outcome(node, "a take", is_gone ? Status() : *fetched);
      client.take.reset();
    }
  }
  client.sharing.changed(host.core(), budget_space);
  client.sharing.run(
      host.core(), [](const std::string&, const Path&) { return false; },
      [&](const std::string&, const auto& write) { return commit(write); });
}

// ---- Stops and crashes ----

void ExclusiveWorkload::continue_stop(NodeIndex node) {
  Host& host = *world_.hosts()[node];
  node::StopProgress progress;
  host.operate([&](node::Core& core) { progress = core.hand_over(host.local_now()); });
  if (!progress.peers.empty() && !world_.healing()) return;
  world_.count("graceful stops", 1);
  world_.crash(node, true);
  if (world_.healing()) return world_.restart(node);
  world_.after(world_.random().exponential(std::chrono::seconds(3)), [this, node] {
    if (!world_.failed() && !world_.hosts()[node]->up()) world_.restart(node);
  });
}

void ExclusiveWorkload::crashed(NodeIndex node) {
  clients_[node] = {};
  calm_since_ = world_.now();
}

void ExclusiveWorkload::lost(NodeIndex /*node*/, const std::string& space, const ReplicaId& writer,
                             Sequence kept) {
  std::erase_if(order_[space],
                [&](const Dot& dot) { return dot.replica == writer && dot.sequence > kept; });
}

// ---- Checks ----

std::optional<std::string> ExclusiveWorkload::wrong_state(NodeIndex node,
                                                          const std::string& space) {
  const MapView root = world_.document(node, space).root();
  if (root.reg("last").siblings().size() > 1) return "two exclusive writes were concurrent";
  if (node::counter_at(root, budget_path()).debt() > 0) return "the budget was overspent";
  return std::nullopt;
}

std::optional<Dot> ExclusiveWorkload::write_at(NodeIndex node, const std::string& space) {
  const auto committed = world_.transact(node, space, "", [](Transaction& transaction) {
    return transaction.root().counter("ordinary").add(1);
  });
  return committed && committed->event ? std::optional(committed->event->id()) : std::nullopt;
}

}  // namespace rejoin::simulation
