// The parts of a run, made as its scenario says.
#include <algorithm>
#include <limits>

#include "config/startup.h"
#include "exclusive/exclusive_workload.h"
#include "network/topology.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/node/node.h"
#include "rejoin/transport/zmq_transport.h"
#include "runner/runner.h"
#include "scenario/knobs.h"
#include "timeline/streams.h"
#include "workload/agents_workload.h"
#include "workload/backlog_workload.h"
#include "workload/spending_workload.h"

namespace rejoin::simulation {
namespace {

// A member list on every node takes memory in proportion to the square of their number. In a larger
// fixed cluster, a node knows only its peers.
bool can_list_members(const Scenario& scenario) { return scenario.nodes.size() <= 1'024; }

std::unique_ptr<Workload> workload_of(World& world, Faults& faults, const RunOptions& options) {
  if (options.workload) return options.workload();
  const Scenario& scenario = world.scenario();
  if (scenario.workload.exclusive_every.high > Duration(0))
    return std::make_unique<ExclusiveWorkload>(world, faults);
  if (scenario.workload.backlog_every.high > Duration(0))
    return make_backlog_workload(scenario.workload);
  if (scenario.workload.spending_every.high > Duration(0))
    return make_spending_workload(scenario.workload);
  const bool has_agents = scenario.deployment && !scenario.deployment->agents.empty();
  return has_agents ? make_agents_workload(scenario) : make_random_workload(scenario.workload);
}

}  // namespace

Runner::Runner(const Scenario& scenario, const RunOptions& options)
    : World(scenario, options),
      progress_(options.progress),
      steps_end_(options.steps.value_or(std::numeric_limits<std::uint64_t>::max())),
      faults_(scenario, random_.fork(for_faults), queue_, make_network(connections_), schedule_,
              trace_, hosts_, *this) {
  if (scenario.fleet) {
    auto fleet =
        std::make_unique<Fleet>(*this, clones_, checks_, healing_, random_.fork(for_fleet));
    fleet_ = fleet.get();
    healing_.hooks.heal_fleet = [this] { fleet_->heal(); };
    healing_.hooks.settle_fleet = [this] { return fleet_->settle(); };
    healing_.hooks.further_links = [this](NodeIndex node) { return fleet_->further_links(node); };
    workload_ = std::move(fleet);
    if (options.workload) fail(Promise::workload, "a [fleet] cannot run a workload of your own");
  } else {
    workload_ = workload_of(*this, faults_, options);
  }
  services_ = std::make_unique<HostServices>(
      HostServices{queue_, schedule_, *network_, trace_, *this, workload_->spaces(), {}});
  application_ = dynamic_cast<Application*>(workload_.get());
  if (application_ != nullptr) {
    application_->attach(*this, faults_, healing_);
    healing_.hooks.heal_application = std::bind_front(&Application::begin_healing, application_);
    services_->make_process = std::bind_front(&Application::make_process, application_);
  }
  if (fleet_ != nullptr || members_.are_found_out() || can_list_members(scenario)) {
    services_->spaces.push_back({.name = node::members_space, .durable = true});
  }
  if (fleet_ != nullptr) services_->spaces.back().nodes = fleet_->members();
  for (NodeIndex i = 0; i < scenario.nodes.size(); ++i) services_->index_of[scenario.nodes[i]] = i;
  make_hosts();
  if (scenario.workload.attachments && application_ == nullptr) {
    attachments_ =
        std::make_unique<AttachmentClients>(*this, hosts_, random_.fork(for_attachments));
    healing_.hooks.settle_attachments = [this] { return attachments_->unsettled(); };
  }
  if (scenario.deployment) deploy();
  free_idle_memory();
  for (const auto& space : services_->spaces) {
    if (space.nodes.empty() || scenario.deployment || scenario.fleet) continue;
    fail(Promise::workload, "only some nodes host " + space.name + ": set deployment = true");
  }
}

Runner::~Runner() {
  if (application_ != nullptr) application_->stop();
  // Hosts and workloads call this object, so they must not outlive it as members of its base.
  meter_.reset();
  attachments_.reset();
  hosts_.clear();
  workload_.reset();
}

// The node.toml that an operator would write for this node, unless the scenario names one.
node::NodeOptions Runner::config_of(NodeIndex node, const std::vector<NodeIndex>& peers) const {
  if (fleet_ != nullptr) return fleet_->layout().config_of(node);
  const std::string& name = scenario_.nodes[node];
  node::NodeOptions config;
  if (!scenario_.configs.empty()) {
    config = *scenario_.configs.at(name).content;
    config.peers.clear();
    config.carried.clear();  // the workload determines the spaces
  } else if (scenario_.topology == Topology::overlay) {
    config.overlay.emplace().leaf = members_.is_leaf(node);
    if (config.overlay->leaf) config.listen.clear();
    const auto region = scenario_.network.region.find(name);
    if (region != scenario_.network.region.end()) config.overlay->region = region->second;
  } else if (!members_.are_found_out() && can_list_members(scenario_)) {
    config.members = scenario_.nodes;
  }
  config.name = name;
  std::erase_if(config.members, [&](const std::string& member) {
    return std::ranges::count(scenario_.evicted, member) > 0;
  });
  for (const NodeIndex peer : peers) {
    if (members_.is_dialled_at_first(peer)) config.peers[scenario_.nodes[peer]] = "";
  }
  if (std::ranges::count(scenario_.carriers, name) > 0 && application_ == nullptr) {
    for (const auto& space : services_->spaces) {
      if (!space.is_at(node)) continue;
      config.carried.push_back({.pattern = space.name, .durable = space.durable});
    }
  }
  return config;
}

void Runner::make_hosts() {
  const auto neighbours = dialled_by(scenario_, random_.fork(for_topology));
  const std::vector<Place> places = places_of(scenario_);
  std::uint64_t links = 0;
  Duration exchange_interval = Duration::max();
  // A run starts with a new cluster, or with one that has long been settled. A partition at the
  // start of a long run would split a new one permanently, as it would in production.
  Random identity = random_.fork(for_badges);
  const bool is_long = scenario_.duration >= node::CoreOptions().settle_after;
  const bool is_settled = !scenario_.deployment && (identity.coin() || is_long);
  const node::Badge founder{.cluster = is_settled ? identity.next() | 1 : 0, .settled = is_settled};
  const bool has_leaves =
      scenario_.leaf_nodes > 0 || std::ranges::any_of(scenario_.configs, [](const auto& named) {
        const auto& overlay = named.second.content->overlay;
        return overlay && overlay->leaf;
      });
  for (NodeIndex i = 0; i < scenario_.nodes.size(); ++i) {
    const std::uint64_t label = label_of(scenario_.nodes[i]);
    Random options_random = random_.fork(for_options).fork(label);
    const node::NodeOptions config = config_of(i, neighbours[i]);
    HostOptions options;
    options.core = node::core_options(config);
    if (fleet_ != nullptr) {
      REJOIN_ASSERT(options.core.overlay && config.overlay);
      options.core.overlay->site_contact = config.overlay->advertise;
      options.core.public_keys = fleet_->layout().public_keys_of(i);
    }
    if (!members_.joins_later(i)) options.core.badge = founder;
    options.listens = !config.listen.empty();
    options.has_key = scenario_.configs.empty() || !config.key_file.empty();
    if (!config.keys.contains(transport::any_node)) {
      for (const auto& [name, key] : config.keys) options.keys.insert(name);
    }
    draw_core_options(scenario_, options_random, options.core);
    // A rebase writes by itself, and the oracle of the other workloads must know every write.
    if (fleet_ == nullptr && has_leaves) options.core.member_away_after = std::chrono::years(9);
    options.core.metered |= places[i].declared != nullptr && places[i].declared->metered;
    links += options.core.overlay          ? 3 * options.core.overlay->neighbours
             : has_stated_links(scenario_) ? 2 * neighbours[i].size()
                                           : neighbours[i].size();
    exchange_interval = std::min(exchange_interval, options.core.exchange_interval);
    options.disk = scenario_.disk;
    options.trusts_notices = scenario_.deployment.has_value();
    // Latency limits hold for a healthy disk.
    options.has_load_faults =
        !scenario_.deployment && scenario_.workload.shown_within == Duration(0);
    options.wall_skew = options_random.draw(scenario_.clocks.skew);
    const auto drift = static_cast<std::int64_t>(options_random.draw(scenario_.clocks.drift_ppm));
    options.drift_ppm = options_random.coin() ? drift : -drift;
    options.uses_spaces_for = draw_host_duration(scenario_, "uses_spaces_for", options_random);
    hosts_.push_back(std::make_unique<Host>(i, std::move(options), *services_,
                                            random_.fork(for_hosts).fork(label)));
  }
  step_limit_ = std::make_unique<StepLimit>(scenario_, links, exchange_interval);
}

void Runner::deploy() {
  Scenario ways = scenario_;
  if (ways.topology == Topology::overlay) ways.topology = Topology::mesh;
  meter_ = std::make_unique<Meter>(scenario_, hosts_, *services_, commits_,
                                   neighbours_of(ways, random_.fork(for_topology)));
}

void Runner::free_idle_memory() {
  for (const auto& host : hosts_) host->free_idle_memory();
  // Real nodes do it every second, which would dominate a long run.
  constexpr int times_max = 1'440;
  const Duration pause =
      std::max<Duration>(std::chrono::seconds(1), scenario_.duration / times_max);
  queue_.after(pause, [this] { free_idle_memory(); });
}

}  // namespace rejoin::simulation
