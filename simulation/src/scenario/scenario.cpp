// Scenarios from TOML.
#include "rejoin/simulation/scenario.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "network/topology.h"
#include "rejoin/node/text_file.h"
#include "rejoin/simulation/coverage.h"
#include "rejoin/simulation/link_trace.h"
#include "scenario/checks.h"
#include "scenario/deployment_checks.h"
#include "scenario/knobs.h"
#include "scenario/read_deployment.h"
#include "scenario/read_faults.h"
#include "scenario/read_fleet.h"
#include "scenario/read_recorded.h"
#include "scenario/shipped.h"
#include "scenario/toml_reader.h"
#include "wire/message.h"

namespace rejoin::simulation {

namespace {

void read_nodes(TomlTable& top, Scenario& scenario) {
  const auto* found = top.node("nodes");
  if (found == nullptr) return;
  if (const auto* count = found->as_integer()) {
    if (count->get() < 1 || count->get() > static_cast<std::int64_t>(nodes_max)) {
      top.problem("nodes", "nodes: expected a number from 1 to " + std::to_string(nodes_max) +
                               ", or a list of names");
      return;
    }
    scenario.nodes.clear();
    for (std::int64_t i = 1; i <= count->get(); ++i) {
      scenario.nodes.emplace_back("n").append(std::to_string(i));
    }
    return;
  }
  top.read("nodes", scenario.nodes);
}

// A run depends on what a seed means, a scenario for any seed does not.
void read_replay(TomlTable& top, Scenario& scenario) {
  std::uint64_t format = replay_format;
  top.read("format", format);
  if (format == 0 || format > replay_format) {
    top.problem("format", "format: the file has format " + std::to_string(format) +
                              ", but this build replays format " + std::to_string(replay_format) +
                              ", in which the same seed produces a different run; replay it with "
                              "the version that wrote it");
  }
  if (top.has("seed")) {
    if (!top.has("format")) {
      top.problem("seed", "seed: a file with a seed must specify its format: format = " +
                              std::to_string(replay_format));
    }
    std::uint64_t seed = 0;
    top.read("seed", seed);
    scenario.seed = seed;
    scenario.format = format;
  } else {
    top.node("seed");
  }
  std::string breaks;
  top.read("breaks", breaks);
  if (breaks.empty()) return;
  scenario.breaks = parse_promise(breaks);
  if (scenario.breaks) return;
  std::string known;
  for (int i = 0; i < promises; ++i) {
    known += (i == 0 ? "" : ", ") + std::string(to_string(static_cast<Promise>(i)));
  }
  top.problem("breaks", "breaks: expected one of " + known);
}

void read_buggify(TomlTable& top, Scenario& scenario) {
  const auto* found = top.node("buggify");
  if (found == nullptr) return;
  if (const auto* flag = found->as_boolean()) {
    scenario.buggify = flag->get() ? all_core_knobs() : std::set<std::string>();
    return;
  }
  std::vector<std::string> names;
  if (found->is_array()) {
    top.read("buggify", names);
  } else {
    top.problem("buggify", "buggify: expected true, false or a list of protocol options");
  }
  scenario.buggify = {names.begin(), names.end()};
}

// "2:5" or "2:5-9": client and steps.
bool read_steps(const std::string& text, std::set<ClientStep>& steps) {
  constexpr std::uint64_t steps_max = 1'000'000;
  std::uint64_t client = 0, first = 0, last = 0;
  const char* at = text.data();
  const char* const end = at + text.size();
  const auto number = [&](std::uint64_t& value, char then) {
    const auto [rest, error] = std::from_chars(at, end, value);
    if (error != std::errc()) return false;
    at = rest;
    if (at == end) return then == 0;
    return *at++ == then;
  };
  if (!number(client, ':')) return false;
  if (text.find('-') != std::string::npos) {
    if (!number(first, '-') || !number(last, 0)) return false;
  } else {
    if (!number(first, 0)) return false;
    last = first;
  }
  if (first == 0 || last < first || last > steps_max) return false;
  for (std::uint64_t step = first; step <= last; ++step) steps.insert({client, step});
  return true;
}

void read_delay(TomlTable& table, const std::string& key, std::optional<Range<Duration>>& delay) {
  Range<Duration> read{};
  table.read(key, read);
  if (table.has(key)) delay = read;
}

LinkOptions read_link(TomlTable table, const Scenario& scenario) {
  LinkOptions link;
  table.read("nodes", link.nodes);
  read_recorded(table, "up", scenario.source, link.up);
  read_recorded(table, "down", scenario.source, link.down);
  table.read("stays", link.stays);
  read_delay(table, "up_delay", link.up_delay);
  read_delay(table, "down_delay", link.down_delay);
  for (const auto& name : link.nodes) {
    if (std::find(scenario.nodes.begin(), scenario.nodes.end(), name) == scenario.nodes.end()) {
      table.problem("nodes", "link.nodes: " + no_node(name));
    }
  }
  if (link.nodes.size() != 2 || link.nodes[0] == link.nodes[1]) {
    table.problem("nodes",
                  "link.nodes: expected two different nodes; \"up\" is the direction from the "
                  "first to the second");
  } else if (const std::string why = why_no_link(scenario, link); !why.empty() && !scenario.seed) {
    table.problem("nodes", "link.nodes: " + why);
  }
  table.finish();
  return link;
}

void read_regions(TomlTable& table, const Scenario& scenario, TomlProblems& problems,
                  NetworkOptions& network) {
  read_recorded(table, "regions", scenario.source, network.regions);
  const auto* places = table.table("region");
  if (places == nullptr) return;
  TomlTable of_nodes(*places, "network.region", problems);
  Names names;  // groups first: a node may stand elsewhere than the rest of its group
  if (scenario.deployment) {
    for (const Group& group : scenario.deployment->groups) names.push_back(group.name);
  }
  names.insert(names.end(), scenario.nodes.begin(), scenario.nodes.end());
  for (const auto& node : names) {
    if (of_nodes.node(node) == nullptr) continue;
    std::string region;
    of_nodes.read(node, region);
    for (const auto& there : with_groups_spelled_out(scenario, {node})) {
      network.region[there] = region;
    }
    if (network.regions.file.empty()) {
      of_nodes.problem(node,
                       of_nodes.full(node) +
                           ": requires network.regions, the file of latencies between regions");
    } else if (network.regions.content != nullptr && !network.regions.content->knows(region)) {
      std::string known;
      for (const auto& name : network.regions.content->names()) {
        known += (known.empty() ? "" : ", ") + name;
      }
      of_nodes.problem(node, of_nodes.full(node) + ": expected one of " + known);
    }
  }
  of_nodes.finish();
}

void read_network(TomlTable table, const Scenario& scenario, TomlProblems& problems,
                  NetworkOptions& network) {
  table.read("delay", network.delay);
  table.read("asymmetric", network.asymmetric);
  read_regions(table, scenario, problems, network);
  table.read_ppm("spread", network.spread_ppm, 8);
  table.read("slow", network.slow);
  table.read_ppm("slow_alpha", network.slow_alpha_ppm, 10);
  if (network.slow_alpha_ppm == 0) table.problem("slow_alpha", "network.slow_alpha: must exceed 0");
  table.read("loss", network.loss);
  table.read("loss_burst", network.loss_burst);
  if (network.loss_burst < 1 || network.loss_burst > Share::whole) {
    table.problem("loss_burst", "network.loss_burst: expected 1 to 1000000 messages");
  }
  table.read("duplicate", network.duplicate);
  table.read("reorder", network.reorder);
  table.read("corrupt", network.corrupt);
  table.read_bytes("bandwidth", network.bandwidth, bandwidth_form);
  table.read_bytes("queue_bytes", network.queue_bytes);
  table.finish();
}

void read_disk(TomlTable table, DiskOptions& disk) {
  int store = static_cast<int>(disk.store);
  table.read_choice("store", {"model", "sqlite", "either"}, store);
  disk.store = static_cast<DiskStore>(store);
  table.read("sync", disk.sync);
  table.read_ppm("spread", disk.spread_ppm, 8);
  table.read("power_loss", disk.power_loss);
  table.read("failing_calls", disk.failing_calls);
  table.read("encrypted", disk.encrypted);
  table.read("torn_batch_kept", disk.torn_batch_kept);
  table.read("uncertain_after_crash", disk.uncertain_after_crash);
  table.finish();
}

void read_clocks(TomlTable table, ClockOptions& clocks) {
  table.read("skew", clocks.skew);
  table.read("drift_ppm", clocks.drift_ppm);
  if (clocks.drift_ppm.high > 500'000) {
    table.problem("drift_ppm", "clocks.drift_ppm: expected at most 500000");
  }
  table.finish();
}

void read_workload(TomlTable table, WorkloadOptions& workload) {
  table.read("clients", workload.clients);
  table.read("think", workload.think);
  table.read("writes", workload.writes);
  table.read("move", workload.move);
  table.read("removal", workload.removal);
  table.read("abort", workload.abort);
  table.read_bytes("value_bytes", workload.value_bytes);
  table.read("keys", workload.keys);
  table.read("ephemeral_space", workload.ephemeral_space);
  table.read_bytes("large_bytes", workload.large_bytes);
  table.read("large_every", workload.large_every);
  table.read("backlog_every", workload.backlog_every);
  table.read("spending_every", workload.spending_every);
  table.read("exclusive_every", workload.exclusive_every);
  table.read("shown_within", workload.shown_within);
  table.read("token_wait", workload.token_wait);
  table.read("expiry", workload.expiry);
  table.read("removable_spaces", workload.removable_spaces);
  table.read("attachments", workload.attachments);
  table.read("sorted_sets", workload.sorted_sets);
  std::vector<std::string> names;
  table.read("types", names);
  for (const auto& name : names) {
    const auto type = parse_type(name);
    if (type.ok()) {
      workload.types.insert(*type);
    } else {
      table.problem("types", "workload.types: " + type.error().to_string());
    }
  }
  if (table.has("steps")) {
    std::vector<std::string> texts;
    table.read("steps", texts);
    workload.steps.emplace();
    for (const auto& text : texts) {
      if (read_steps(text, *workload.steps)) continue;
      table.problem("steps",
                    "workload.steps: expected a client and its steps, such as \"2:5\" or "
                    "\"2:5-9\"");
      break;
    }
  } else {
    table.node("steps");
  }
  if (workload.keys.low == 0) table.problem("keys", "workload.keys: expected at least 1");
  if (workload.clients.high > 1'000) {
    table.problem("clients", "workload.clients: expected at most 1000");
  }
  if (workload.value_bytes.high > (1u << 20)) {
    table.problem("value_bytes", "workload.value_bytes: expected at most 1048576");
  }
  for (const auto& [key, every] : {std::pair("backlog_every", workload.backlog_every),
                                   std::pair("spending_every", workload.spending_every),
                                   std::pair("exclusive_every", workload.exclusive_every)}) {
    if (every.high == Duration(0) || every.low >= std::chrono::milliseconds(1)) continue;
    table.problem(key, "workload." + std::string(key) + ": expected 0s, or at least 1ms");
  }
  if (workload.large_bytes.high > (16u << 20)) {
    table.problem("large_bytes", "workload.large_bytes: expected at most 16777216");
  }
  table.finish();
}

std::vector<std::string> absence_names() {
  std::vector<std::string> names;
  for (int i = 0; i < absences; ++i) names.emplace_back(to_string(static_cast<Absence>(i)));
  return names;
}

void read_liveness(TomlTable table, const Scenario& scenario, LivenessOptions& liveness) {
  table.read("share", liveness.share);
  const auto* core = table.node("core");
  if (core != nullptr && core->is_array()) {
    table.read("core", liveness.core);
    if (liveness.core.empty()) table.problem("core", "liveness.core: expected at least one node");
  } else if (core != nullptr && core->value_or(std::string()) != "majority") {
    table.problem("core", "liveness.core: expected \"majority\" or a list of nodes");
  }
  for (const auto& name : liveness.core) {
    if (std::find(scenario.nodes.begin(), scenario.nodes.end(), name) == scenario.nodes.end()) {
      table.problem("core", "liveness.core: " + no_node(name));
    }
  }
  if (const std::string wrong = why_no_core(scenario, liveness); !wrong.empty()) {
    table.problem("core", "liveness.core: " + wrong);
  }
  if (table.has("others")) {
    std::vector<std::string> others;
    table.read("others", others);
    liveness.others.clear();
    const auto names = absence_names();
    for (const auto& other : others) {
      const auto known = std::find(names.begin(), names.end(), other);
      if (known == names.end()) {
        table.problem("others", "liveness.others: expected any of down, cut, slow");
        break;
      }
      liveness.others.insert(static_cast<Absence>(known - names.begin()));
    }
    if (others.empty()) table.problem("others", "liveness.others: expected at least one state");
  } else {
    table.node("others");
  }
  table.finish();
}

void read_member_changes(TomlTable& top, const std::string& key, TomlProblems& problems,
                         std::vector<MemberChange>& changes) {
  for (const auto* entry : top.tables(key)) {
    TomlTable table(*entry, key, problems);
    MemberChange change;
    table.read("node", change.node);
    if (!table.has("at")) table.problem(key + ".at: is required");
    table.read("at", change.at);
    table.finish();
    changes.push_back(std::move(change));
  }
}

void read_all(TomlTable& top, Scenario& scenario, TomlProblems& problems) {
  top.read("name", scenario.name);
  top.read("description", scenario.description);
  read_replay(top, scenario);
  read_nodes(top, scenario);
  read_fleet(top, scenario, problems);
  read_deployment(top, scenario, problems);
  int topology = static_cast<int>(scenario.topology);
  top.read_choice("topology", {"mesh", "line", "ring", "star", "random", "overlay"}, topology);
  scenario.topology = static_cast<Topology>(topology);
  top.read("degree", scenario.degree);
  if (scenario.degree < 2) top.problem("degree", "degree: expected at least 2");
  top.read("duration", scenario.duration);
  top.read("converge_within", scenario.converge_within);
  if (scenario.duration <= Duration(0)) top.problem("duration", "duration: must exceed 0s");
  if (scenario.converge_within <= Duration(0)) {
    top.problem("converge_within", "converge_within: must exceed 0s");
  }
  top.read("swarm", scenario.swarm);
  read_buggify(top, scenario);
  top.read("expects", scenario.expects);
  for (const auto& state : scenario.expects) {
    if (std::binary_search(known_states().begin(), known_states().end(), state)) continue;
    std::string known;
    for (const auto& name : known_states()) known += (known.empty() ? "" : ", ") + name;
    top.problem("expects", "expects: unknown state \"" + state + "\"; expected any of " + known);
  }
  top.read("steps_max", scenario.steps_max);
  top.read("deep_check_every", scenario.deep_check_every);
  if (scenario.deep_check_every == 0) {
    top.problem("deep_check_every", "deep_check_every: expected at least 1");
  }
  const auto part = [&](const char* key, auto read) {
    if (const auto* table = top.table(key)) read(TomlTable(*table, key, problems));
  };
  part("network", [&](TomlTable table) {
    read_network(std::move(table), scenario, problems, scenario.network);
  });
  for (const auto* table : top.tables("link")) {
    scenario.network.links.push_back(read_link(TomlTable(*table, "link", problems), scenario));
  }
  part("disk", [&](TomlTable table) { read_disk(std::move(table), scenario.disk); });
  part("clocks", [&](TomlTable table) { read_clocks(std::move(table), scenario.clocks); });
  part("workload", [&](TomlTable table) { read_workload(std::move(table), scenario.workload); });
  part("liveness", [&](TomlTable table) {
    scenario.liveness.emplace();
    read_liveness(std::move(table), scenario, *scenario.liveness);
  });
  part("turnover", [&](TomlTable table) {
    Turnover& turnover = scenario.turnover.emplace();
    table.read("every", turnover.every);
    table.read("vacant", turnover.vacant);
    table.read("clock_entries_max", turnover.clock_entries_max);
    table.finish();
  });
  top.read("list_members", scenario.list_members);
  top.read("leaf_nodes", scenario.leaf_nodes);
  top.read("evicted", scenario.evicted);
  top.read("carriers", scenario.carriers);
  read_member_changes(top, "join", problems, scenario.joins);
  read_member_changes(top, "leave", problems, scenario.leaves);
  part("core", [&](TomlTable table) {
    read_core_options(table, scenario.core);
    if (!scenario.seed) check_exchange_interval(table, scenario.core);
  });
  for (const auto* table : top.tables("fault")) {
    read_planned(TomlTable(*table, "fault", problems), scenario);
  }
  for (const auto* table : top.tables("random_fault")) {
    scenario.random.push_back(read_random(TomlTable(*table, "random_fault", problems), scenario));
  }
  top.finish();
}

}  // namespace

Result<Scenario> Scenario::from_toml(std::string_view text, const std::string& source) {
  TomlProblems problems{source, std::nullopt};
  Scenario scenario;
  scenario.source = source;
  try {
    const toml::table table = toml::parse(text, source);
    TomlTable top(table, "", problems);
    read_all(top, scenario, problems);
  } catch (const toml::parse_error& error) {
    return make_error(ErrorCode::malformed, std::string(error.description()),
                      source + ':' + std::to_string(error.source().begin.line));
  }
  if (problems.first) return *std::move(problems.first);
  if (auto status = scenario.validate(); !status.ok()) return std::move(status).error();
  return scenario;
}

Scenario Scenario::deployed() const {
  if (deployment) return *this;
  const Scenario standard;
  Scenario real = *this;
  real.deployment.emplace();
  if (buggify == standard.buggify) real.buggify.clear();
  real.workload.expiry = false;
  if (evicted.empty()) real.list_members = false;
  if (network.slow == standard.network.slow) real.network.slow = {};
  if (converge_within == standard.converge_within) real.converge_within = std::chrono::hours(1);
  if (deep_check_every == standard.deep_check_every) real.deep_check_every = 1'000'000;
  return real;
}

Result<Scenario> Scenario::from_toml_file(const std::string& path) {
  const auto text = read_file("scenario", path);
  if (!text.ok()) return text.error();
  if (text->find_first_not_of(" \t\r\n") == std::string::npos) {
    return make_error(ErrorCode::malformed, "the file is empty", path);
  }
  return from_toml(*text, path);
}

bool WorkloadOptions::takes_step(std::uint64_t client, std::uint64_t step) const {
  if (!steps) return true;
  if (step > 0) return steps->contains({client, step});
  const auto any = steps->lower_bound({client, 0});
  return any != steps->end() && any->client == client;
}

Result<Scenario> find_scenario(const std::string& name_or_path) {
  const auto path = find_shipped("scenario", "rejoin sim list", name_or_path);
  if (!path.ok()) return path.error();
  return Scenario::from_toml_file(*path);
}

Result<std::vector<Scenario>> shipped_scenarios() {
  return read_shipped<Scenario>("scenarios", Scenario::from_toml_file);
}

}  // namespace rejoin::simulation
