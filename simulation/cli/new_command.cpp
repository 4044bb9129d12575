// `rejoin sim new`: a scenario to begin with.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <filesystem>
#include <memory>

#include "cli/sim.h"
#include "rejoin/node/text_file.h"

namespace rejoin::simulation::cli {

namespace {

constexpr const char* starter =
    R"toml(# A scenario for `rejoin sim`: a cluster, its faults and its workload. Run it with
#   rejoin sim run FILE --seeds 1..100
# docs/reference/scenario-keys.md lists all keys. Each seed draws a value from [low, high].
name = "my_scenario"
description = "Two regions and an edge device with an intermittent link."

nodes = ["frankfurt", "virginia", "edge"]
topology = "mesh"           # mesh, line, ring, star, random or overlay
duration = "60s"            # length of the workload; all faults end with it
converge_within = "30s"     # time limit for convergence after the faults end
swarm = true                # each seed disables about half of the random faults
expects = ["deltas joined"] # states that at least one seed must reach

[network]
delay = ["5ms", "80ms"]     # median one-way delay, drawn per link
loss = [0.0, 0.1]           # fraction of messages lost
reorder = 0.05

[disk]
sync = ["200us", "5ms"]     # fsync latency

[clocks]
skew = ["-10s", "10s"]      # offset of each wall clock

[workload]
clients = [3, 6]
think = ["50ms", "200ms"]   # pause between a client's operations
writes = [1, 4]             # writes per transaction
removal = 0.1               # fraction of writes that are removals

# A scheduled fault: the edge is offline for ten seconds. (Fault kinds: partition, one_way,
# crash, disk_loss, pause, clock_jump, disk_failure, link_cut, flapping, slow, bit_flip,
# read_error, slow_sync, lying_sync, slow_drip, other_version, priority_schedule, disk_copy.)
[[fault]]
kind = "partition"
nodes = ["edge"]
at = "20s"
lasts = "10s"

# Recurring faults on randomly chosen nodes.
[[random_fault]]
kind = "crash"
every = ["5s", "20s"]       # mean time between faults
lasts = ["100ms", "5s"]     # downtime before the restart

[[random_fault]]
kind = "one_way"
every = "10s"
lasts = ["500ms", "5s"]
)toml";

Result<std::string> deployment_starter() {
  const auto shipped = simulation::find_scenario("clinics");
  if (!shipped.ok()) return shipped.error();
  return node::read_text(shipped->source);
}

}  // namespace

void add_sim_new(CLI::App& sim, const Program& program, int& exit_code) {
  auto* command = sim.add_subcommand("new", "Create a commented scenario template");
  const auto path = std::make_shared<std::string>();
  command->add_option("file", *path, "File to create; must not exist (default: standard output)");
  auto* deployment = command->add_flag("--deployment")
                         ->description("Create a deployment template for `rejoin sim plan`");
  set_footer(*command, program,
             "Examples:\n"
             "  rejoin sim new my.toml && rejoin sim run my.toml --seeds 1..100\n"
             "  rejoin sim new --deployment my.toml && rejoin sim plan my.toml");
  command->callback([program, path, deployment, &exit_code] {
    const bool plans = deployment->count() > 0;
    const Result<std::string> text = plans ? deployment_starter() : std::string(starter);
    std::error_code ignored;
    if (!text.ok()) {
      exit_code = fail(text.error());
    } else if (path->empty()) {
      std::fputs(text->c_str(), stdout);
    } else if (std::filesystem::exists(*path, ignored)) {
      exit_code = fail(*path + " already exists; specify a new file");
    } else if (write_file(*path, *text)) {
      const std::string next = plans ? "plan " + *path : "run " + *path + " --seeds 1..100";
      std::printf("wrote %s; run it with: %s %s\n", path->c_str(), program.name.c_str(),
                  next.c_str());
    } else {
      exit_code = exit_failed;
    }
  });
}

}  // namespace rejoin::simulation::cli
