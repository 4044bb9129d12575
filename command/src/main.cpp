// `rejoin`: takes the command line apart and runs the sub-command that was named.
#include <CLI/CLI.hpp>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "command.h"
#include "process_list.h"
#include "sim_command.h"
#include "text/command_line.h"

namespace rejoin::command {
namespace {

int run(std::vector<std::string> arguments) {
  if (!arguments.empty() && arguments.front() == "sim") {
    return exec_simulator({arguments.begin() + 1, arguments.end()});
  }

  CLI::App app(
      "Rejoin replicates the state of AI agents. Every node accepts writes during a network\n"
      "partition, and all nodes converge afterwards.",
      "rejoin");
  app.formatter(std::make_shared<VerbatimHelp>());
  app.set_version_flag("--version", "rejoin " REJOIN_VERSION);
  app.require_subcommand(1);
  app.footer(
      "Examples:\n"
      "  rejoin demo                          see three nodes survive a partition and a crash\n"
      "  rejoin node --config node.toml       run a node\n"
      "  rejoin status --config node.toml     show its spaces, peers and replication lag\n"
      "  rejoin get --config node.toml /a/b   read a value\n"
      "  rejoin console --config node.toml    open the web console\n"
      "  rejoin sim partition_heal --seed 7   run a scenario in the simulator\n"
      "  rejoin SUBCOMMAND --help             show the help of a subcommand\n\n"
      "Exit codes: 0 success, 1 failure, 2 usage error.");

  int exit_code = exit_done;
  add_group(app, exit_code, "run a cluster",
            {add_node_command, add_keys_command, add_encryption_command, add_access_command,
             add_members_command, add_space_command, add_best_node_command});
  add_group(app, exit_code, "run a fleet of devices",
            {add_devices_command, add_enrol_command, add_held_command});
  add_group(app, exit_code, "monitor a node",
            {add_status_command, add_health_command, add_top_command, add_metrics_command,
             add_console_command});
  add_group(app, exit_code, "read and write data",
            {add_get_command, add_ls_command, add_threads_command, add_set_command,
             add_import_command, add_import_redis_command, add_remove_command, add_expire_command,
             add_watch_command, add_attachment_command});
  add_group(app, exit_code, "search", {add_search_command, add_index_command});
  add_group(app, exit_code, "query and change history",
            {add_history_commands, add_feed_command, add_revert_command, add_undo_commands,
             add_erase_commands});
  add_group(app, exit_code, "back up and verify a store",
            {add_backup_command, add_restore_command, add_confirm_restore_command,
             add_reclaim_command, add_inspect_command, add_audit_command});
  add_group(app, exit_code, "try out and simulate a cluster", {add_demo_command, add_sim_command});
  add_group(app, exit_code, "set up the shell", {add_completion_command});

  return parse_and_run(app, std::move(arguments), exit_code);
}

}  // namespace
}  // namespace rejoin::command

int main(int argc, char** argv) {
  namespace command = rejoin::command;
  return command::guarded_main([&] { return command::run(command::take_arguments(argc, argv)); });
}
