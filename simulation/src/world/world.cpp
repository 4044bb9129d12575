#include "world/world.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "network/topology.h"
#include "rejoin/transport/message.h"
#include "runs/counter_names.h"
#include "scenario/knobs.h"
#include "world/streams.h"

namespace rejoin::simulation {

namespace {

// A process tells another once a second of its own clock that it refuses its messages.
constexpr Duration refusal_pause_min = std::chrono::milliseconds(500);

// Everybody's name at everybody is much in a larger cluster, where nobody hears all of them anyway:
// members are then a node's peers.
constexpr std::size_t members_named_max = 1'024;

bool has_disk_copies(const Scenario& scenario) {
  const auto is_copy = [](const auto& fault) { return fault.kind == FaultKind::disk_copy; };
  return std::ranges::any_of(scenario.planned, is_copy) ||
         std::ranges::any_of(scenario.random, is_copy);
}

}  // namespace

World::World(const Scenario& scenario, const RunOptions& options)
    : scenario_(scenario),
      place_(options.place),
      steps_end_(options.steps.value_or(std::numeric_limits<std::uint64_t>::max())),
      random_(options.seed),
      workload_random_(random_.fork(for_workload)),
      liveness_random_(random_.fork(for_liveness)),
      recorder_(options.recording == nullptr
                    ? nullptr
                    : std::make_unique<Recorder>(*options.recording, scenario.nodes, queue_)),
      trace_(options.trace, options.hash_trace, recorder_.get()) {
  result_.seed = options.seed;
  workload_ = options.workload ? options.workload() : make_random_workload(scenario.workload);
  network_ = std::make_unique<Network>(scenario.network, scenario.nodes, random_.fork(for_network),
                                       queue_, schedule_, trace_,
                                       [this](NodeIndex from, NodeIndex to, std::string bytes) {
                                         return deliver(from, to, std::move(bytes));
                                       });
  services_ = std::make_unique<HostServices>(
      HostServices{queue_, schedule_, *network_, trace_, *this, workload_->spaces(), {}});
  if (members_.are_found_out()) {
    services_->spaces.push_back({.name = node::members_space, .durable = true});
  }
  for (NodeIndex i = 0; i < scenario.nodes.size(); ++i) services_->index_of[scenario.nodes[i]] = i;
  make_hosts();
  faults_ = std::make_unique<Faults>(scenario, random_.fork(for_faults), queue_, *network_,
                                     schedule_, trace_, hosts_, *this);
}

World::~World() = default;

bool World::begin_step(std::uint64_t client, std::uint64_t step) {
  workload_random_ = random_.fork(for_workload).fork(client).fork(step);
  if (!scenario_.workload.takes_step(client, step)) return false;
  if (step > 0) {
    result_.client_steps.push_back({client, step});
    if (place_ != nullptr) {
      place_->last_client_step = {client, step};
      ++place_->client_steps;
    }
  }
  return true;
}

// The highest of one draw for each node (rendezvous hashing).
NodeIndex World::draw_node() {
  const Random drawn(workload_random_.next());
  NodeIndex highest = 0;
  std::uint64_t best = 0;
  for (NodeIndex i = 0; i < hosts_.size(); ++i) {
    const std::uint64_t mine = drawn.fork(label_of(hosts_[i]->name())).next();
    if (mine < best) continue;
    best = mine;
    highest = i;
  }
  return highest;
}

void World::make_hosts() {
  const auto neighbours = neighbours_of(scenario_, random_.fork(for_topology));
  for (NodeIndex i = 0; i < scenario_.nodes.size(); ++i) {
    const std::uint64_t label = label_of(scenario_.nodes[i]);
    Random options_random = random_.fork(for_options).fork(label);
    HostOptions options;
    options.core.name = scenario_.nodes[i];
    if (scenario_.topology == Topology::overlay) {
      options.core.overlay = node::OverlayOptions{};
      const auto region = scenario_.network.region.find(scenario_.nodes[i]);
      if (region != scenario_.network.region.end()) options.core.overlay->region = region->second;
      options.core.overlay->leaf = members_.is_leaf(i);
    } else if (!members_.are_found_out() && scenario_.nodes.size() <= members_named_max) {
      options.core.members = scenario_.nodes;
    }
    std::erase_if(options.core.members, [&](const std::string& name) {
      return std::ranges::find(scenario_.evicted, name) != scenario_.evicted.end();
    });
    for (const NodeIndex j : neighbours[i]) {
      if (members_.is_dialled_at_first(j)) options.core.peers.push_back(scenario_.nodes[j]);
    }
    draw_core_options(scenario_, options_random, options.core);
    if (has_disk_copies(scenario_)) {
      Random badges = random_.fork(for_badges).fork(label);
      options.core.badge = node::Badge{badges.next() | 1, badges.next() | 1, false};
    }
    if (std::ranges::find(scenario_.carriers, scenario_.nodes[i]) != scenario_.carriers.end()) {
      for (const auto& space : services_->spaces) {
        options.core.carried.push_back({.pattern = space.name, .durable = space.durable});
      }
    }
    options.disk = scenario_.disk;
    options.wall_skew = options_random.draw(scenario_.clocks.skew);
    const auto drift = static_cast<std::int64_t>(options_random.draw(scenario_.clocks.drift_ppm));
    options.drift_ppm = options_random.coin() ? drift : -drift;
    hosts_.push_back(std::make_unique<Host>(i, std::move(options), *services_,
                                            random_.fork(for_hosts).fork(label)));
  }
}

RunResult World::run() {
  for (auto& host : hosts_) {
    if (!members_.joins_later(host->index())) host->start();
  }
  members_.schedule();
  workload_->start(*this);
  faults_->start();
  queue_.at(scenario_.duration, [this] { healing_.begin(); });
  const auto broken_off = [&] { return result_.steps >= steps_end_; };
  while (!failed() && !healing_.is_over() && !queue_.empty() && !broken_off()) step();
  if (!failed() && !healing_.is_over() && !broken_off())
    fail(Promise::rest, "nothing is left to happen before the run has ended");
  finish();
  return std::move(result_);
}

void World::moment(const std::string& text) {
  trace(text);
  if (recorder_) recorder_->moment(text);
}

void World::step() {
  const auto action = queue_.pop();
  if (place_ != nullptr) {
    place_->step = result_.steps + 1;
    place_->now = queue_.now();
  }
  action();
  ++result_.steps;
  if (result_.steps % scenario_.deep_check_every == 0 && !failed()) checks_.look(false);
  if (result_.steps > scenario_.steps_max) {
    fail(Promise::rest, "more than " + std::to_string(scenario_.steps_max) +
                            " steps (steps_max): the nodes do not come to rest");
  }
}

void World::fail(Promise promise, const std::string& what) {
  if (failed()) return;
  result_.promise = promise;
  result_.failure = what;
  result_.failed_at = queue_.now();
  trace("FAILED " + what);
}

void World::fail(const std::string& check, const std::string& what) {
  if (failed()) return;
  fail(Promise::workload, what);
  result_.check = check;
}

bool World::deliver(NodeIndex from, NodeIndex to, std::string bytes) {
  Host& receiver = *hosts_[to];
  if (hosts_[from]->other_version() == receiver.other_version()) {
    return receiver.receive(hosts_[from]->member_name(), std::move(bytes));
  }
  versions_differed_ = true;
  // Each sees a version that is not its own.
  const auto message = transport::decode(bytes);
  if (message.ok()) bytes = transport::encode(*message, transport::protocol_version + 1);
  const auto refused = [&] {
    return receiver.up() ? receiver.core().counters().messages_rejected : 0;
  };
  const std::uint64_t before = refused();
  const bool received = receiver.receive(hosts_[from]->member_name(), std::move(bytes));
  if (received && message.ok() && !receiver.paused() && refused() == before) {
    fail(Promise::good_faith, receiver.name() + " takes a message of " + node_name(from) +
                                  ", which speaks another version of the protocol");
  }
  return received;
}

Result<node::Committed> World::transact(NodeIndex node, const std::string& space,
                                        const std::string& author,
                                        const std::function<Status(Transaction&)>& write) {
  auto committed = hosts_[node]->transact(space, author, write);
  if (committed.ok() && committed->event != nullptr) ++result_.commits;
  return committed;
}

void World::answer_requests(NodeIndex node, const std::string& space,
                            const node::AnswerRule& rule) {
  if (auto status = hosts_[node]->answer_requests(space, rule); !status.ok()) {
    fail(Promise::accepted_writes,
         hosts_[node]->name() + " cannot answer requests: " + status.error().to_string());
  }
}

void World::answered(Host& host, const node::RightsAnswers::Answer& answer) {
  const auto describe = [&] {
    return host.name() + ' ' + answer.space + ' ' + answer.counter.to_string();
  };
  if (!answer.committed.ok()) {
    if (answer.committed.error().code == ErrorCode::busy) return;  // tried again
    fail(Promise::accepted_writes,
         describe() + ": an answer was refused: " + answer.committed.error().to_string());
    return;
  }
  const node::Committed& committed = *answer.committed;
  if (committed.event == nullptr || answer.given <= 0) {
    fail(Promise::accepted_writes, describe() + " was answered with nothing");
    return;
  }
  ++result_.commits;
  if (recorder_) recorder_->committed(host.index(), answer.space, *committed.event);
  count("requests for rights answered", 1);
  trace("answer " + describe() + ' ' + committed.event->id().to_string() + ' ' +
        std::to_string(answer.given));
  Clock before = committed.clock;
  before.join(host.document(answer.space).retired());
  before.set(committed.event->writer(), committed.event->first() - 1);
  workload_->answered(host.index(), answer.space, answer.counter, *committed.event, before);
}

void World::sending(Host& from, NodeIndex to, const node::Send& send) {
  healing_.overhear(from.index(), to, send);
  if (std::string_view(send.kind) == "reject") check_refusal(from.index(), to);
  auto known = std::find_if(sent_kinds_.begin(), sent_kinds_.end(),
                            [&](const auto& sent) { return sent.first == send.kind; });
  if (known == sent_kinds_.end()) known = sent_kinds_.insert(known, {send.kind, 0});
  ++known->second;
}

// Otherwise two nodes that refuse each other's refusals would never stop.
void World::check_refusal(NodeIndex from, NodeIndex to) {
  const auto [last, first] = refused_at_.try_emplace({from, to}, now());
  if (!first && now() - last->second < refusal_pause_min) {
    fail(Promise::good_faith, node_name(from) + " tells " + node_name(to) + " twice within " +
                                  std::to_string((now() - last->second).count() / 1'000) +
                                  " ms that it refuses its messages");
  }
  last->second = now();
}

// With a copy of a disk its ids may go over to another node, but two never write under one.
void World::writes_as(Host& host, const std::string& space, const ReplicaId& replica) {
  const auto [found, is_new] =
      writers_.try_emplace(replica, Writer{host.index(), space, host.disks_lost()});
  const Host& former = *hosts_[found->second.host];
  const bool is_free = !former.up() || former.document(space).self() != replica;
  if (has_disk_copies(scenario_) && is_free) found->second.host = host.index();
  if (!is_new && (found->second.host != host.index() || found->second.space != space)) {
    fail(Promise::invariants, host.name() + " took the replica id " + replica.short_name() +
                                  " in " + space + ", which is in use elsewhere");
  }
}

void World::crash(NodeIndex node, bool keep_disk) {
  Host& host = *hosts_[node];
  std::map<std::string, Sequence> written;
  for (const auto& [name, view] : host.spaces()) {
    written[name] = host.document(name).clock_with_retired().get(view.writer);
  }
  const std::uint64_t betrayals = host.disk_betrayals();
  host.crash(keep_disk);
  std::erase_if(refused_at_, [&](const auto& refusal) { return refusal.first.first == node; });
  workload_->crashed(node);
  if (keep_disk) {
    check_disk(host, betrayals);
  } else {
    workload_->disk_lost(node);
  }
  for (const auto& space : services_->spaces) {
    if (!space.durable) continue;
    const Host::SpaceView& view = host.space(space.name);
    const auto writer = writers_.find(view.writer);
    if (writer == writers_.end() || writer->second.host != node) continue;  // of a copied disk
    const Sequence kept = view.ever_on_disk.get(view.writer);
    if (written[space.name] <= kept) continue;
    checks_.forget(space.name);
    count("writes lost in crashes", written[space.name] - kept);
    if (is_of_workload(space.name)) workload_->lost(node, space.name, view.writer, kept);
  }
}

bool World::copy_disk(NodeIndex node, NodeIndex from) {
  Host& host = *hosts_[node];
  Host& original = *hosts_[from];
  if (!original.up() || !original.disk().is_copyable() || !host.disk().is_copyable()) return false;
  crash(node, false);
  host.disk().copy(original.disk());
  host.copy_disk(original);
  return true;
}

void World::restart(NodeIndex node) {
  if (members_.has_left(node)) return;
  Host& host = *hosts_[node];
  const std::uint64_t betrayals = host.disk_betrayals();
  const bool started = host.start();
  if (failed()) return;
  check_disk(host, betrayals);
  if (!started) {
    queue_.after(std::chrono::milliseconds(500), [this, node] {
      if (!failed() && !hosts_[node]->up()) restart(node);
    });
    return;
  }
  for (const auto& space : services_->spaces) checks_.certify(host, space.name);
  if (!failed()) workload_->restarted(node);
}

void World::check_disk(Host& host, std::uint64_t betrayals_before) {
  if (host.disk_betrayals() != betrayals_before) workload_->disk_lost(host.index());
}

// What an operator does who sees that the node cannot write any more.
void World::store_damaged(Host& host) {
  count("damage found while writing", 1);
  healing_.damage_showed(now());
  queue_.after(Duration(0), [this, node = host.index()] {
    if (!hosts_[node]->up()) return;
    crash(node, true);
    if (!failed()) restart(node);
  });
}

void World::clock_moved(Host& host, const std::string& space) {
  const Clock& clock = host.document(space).clock_with_retired();
  const Clock& before = host.space(space).clock;
  if (!clock.includes(before)) {
    fail(Promise::clocks, host.name() + "'s clock of " + space + " went back from " +
                              before.to_string() + " to " + clock.to_string());
    return;
  }
  checks_.certify(host, space);
  checks_.check_origins(host, space, clock.beyond(before));
  if (trace_.enabled()) {
    trace("state " + host.name() + ' ' + space + ' ' + brief(clock.fingerprint()) + ' ' +
          host.document(space).hash().to_string());
  }
  if (failed()) return;
  if (is_of_workload(space)) workload_->changed(host.index(), space);
  healing_.clock_moved();
}

bool World::is_durable(const std::string& space) const {
  const auto& all = services_->spaces;
  return std::any_of(all.begin(), all.end(), [&](const auto& declared) {
    return declared.name == space && declared.durable;
  });
}

void World::notice(Host& host, const node::Notice& notice) {
  using Kind = node::Notice::Kind;
  const auto describe = [&](const char* what) {
    return host.name() + ' ' + what + (notice.peer.empty() ? "" : " (peer " + notice.peer + ")") +
           (notice.space.empty() ? "" : " in " + notice.space) + ": " + notice.detail;
  };
  switch (notice.kind) {
    case Kind::divergence:
      fail(Promise::certificate, describe("noticed a divergence"));
      break;
    case Kind::malformed_message:
      if (!network_->corrupts()) fail(Promise::good_faith, describe("got a malformed message"));
      break;
    case Kind::rejected:
      if (!network_->corrupts() && !versions_differed_) {
        fail(Promise::good_faith, describe("was rejected"));
      }
      break;
    case Kind::clock_ahead:
      count("clocks noticed ahead", 1);
      break;
    case Kind::storage_failed:
      count("storage failures noticed", 1);
      break;
    case Kind::peer_up:
      count("peers up", 1);
      break;
    case Kind::peer_down:
      count("peers down", 1);
      break;
    case Kind::member_suspected:
      count("members suspected", 1);
      break;
    case Kind::member_dead:
      count("members dead", 1);
      break;
    case Kind::member_alive:
      count("members alive after all", 1);
      break;
    case Kind::disk_copied:
      count("copied disks noticed", 1);
      break;
    case Kind::never_matches:
      fail(Promise::good_faith, describe("finds no end of differing digests"));
      break;
    case Kind::name_doubled:
      fail(Promise::good_faith, describe("takes a peer for two processes"));
      break;
    case Kind::space_opened:
      count("spaces found at peers", 1);
      break;
    case Kind::clock_right:
    case Kind::replica_id_changed:
    case Kind::changed:
    case Kind::progress:
      break;
  }
}

bool World::durable_here(NodeIndex node, const std::string& space, const Dot& dot) {
  Host& host = *hosts_[node];
  if (!host.core().durable_here(space, dot)) return false;
  if (is_durable(space) && !host.space(space).on_disk.includes(dot)) {
    fail(Promise::receipt, host.name() + " said that " + dot.to_string() + " in " + space +
                               " is durable there, but a power loss now would lose it");
  }
  return true;
}

std::vector<std::string> World::durable_at(NodeIndex node, const std::string& space,
                                           const Dot& dot) {
  Host& host = *hosts_[node];
  auto peers = host.core().durable_at(space, dot);
  for (const auto& peer : peers) {
    const Host& there = *hosts_[services_->index_of.at(peer)];
    if (is_durable(space) && !there.space(space).ever_on_disk.includes(dot)) {
      fail(Promise::receipt, host.name() + " said that " + dot.to_string() + " in " + space +
                                 " is durable at " + peer + ", whose disk never had it");
    }
  }
  return peers;
}

std::vector<Host*> World::all_hosts() const {
  std::vector<Host*> all;
  for (const auto& host : hosts_) {
    if (!members_.has_left(host->index())) all.push_back(host.get());
  }
  return all;
}

void World::finish() {
  result_.ok = !failed();
  if (recorder_) recorder_->finish();
  result_.simulated = queue_.now();
  result_.trace_hash = trace_.hash();
  const NetworkCounters& network = network_->counters();
  result_.messages = network.sent;
  result_.bytes = network.bytes;
  result_.delivered = network.delivered;
  result_.lost = network.lost;
  result_.duplicated = network.duplicated;
  result_.corrupted = network.corrupted;
  result_.faults = faults_->counts();
  result_.struck = faults_->struck();
  node::CoreCounters sum;
  for (const auto& host : hosts_) {
    add(sum, host->past_counters());
    if (host->up()) add(sum, host->core().counters());
  }
  for (const auto& [name, member] : counter_names) result_.counts[name] += sum.*member;
  result_.counts["connections found silent"] += network.reconnected;
  for (const auto& [kind, times] : sent_kinds_) {
    result_.counts["message " + std::string(kind)] += times;
  }
}

}  // namespace rejoin::simulation
