// `rejoin`: takes the command line apart and runs the sub-command that was named.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <exception>
#include <iostream>
#include <memory>
#include <new>
#include <string>
#include <system_error>
#include <vector>

#include "command.h"
#include "plain_output.h"
#include "process_list.h"
#include "rejoin/node/plain_text.h"
#include "text/command_line.h"

namespace rejoin::command {
namespace {

std::string one_line(std::string text) {
  while (!text.empty() && text.back() == '\n') text.pop_back();
  std::replace(text.begin(), text.end(), '\n', ' ');
  return node::plain_text(text);
}

int run(std::vector<std::string> arguments) {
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
            {add_backup_command, add_restore_command, add_confirm_restore_command, add_reclaim_command, add_inspect_command, add_audit_command});
  add_group(app, exit_code, "try out and simulate a cluster", {add_demo_command, add_sim_command});
  add_group(app, exit_code, "set up the shell", {add_completion_command});

  try {
    std::ranges::reverse(arguments);  // as CLI11 takes them
    app.parse(arguments);
  } catch (const CLI::Success& asked_for_text) {  // --help, --version
    app.exit(asked_for_text);
    return exit_done;
  } catch (const CLI::ParseError& error) {
    std::cerr << "rejoin: " << one_line(error.what()) << "; see " << invocation(app) << " --help\n";
    return exit_usage;
  }
  return exit_code;
}

}  // namespace

void add_group(CLI::App& app, int& exit_code, const std::string& task,
               std::initializer_list<AddCommand> commands) {
  for (const AddCommand add : commands) add(app, exit_code);
  group_new_commands(app, task);
}

int fail(const std::string& sentence) {
  std::cerr << "rejoin: " << one_line(sentence) << std::endl;
  return exit_failed;
}

int fail(const Error& error) { return fail(error.to_string()); }

}  // namespace rejoin::command

int main(int argc, char** argv) {
  const rejoin::command::PlainOutput plain_output;
  try {
    return rejoin::command::run(rejoin::command::take_arguments(argc, argv));
  } catch (const std::bad_alloc&) {
    return rejoin::command::fail("out of memory; raise the memory limit of the process");
  } catch (const std::system_error& error) {
    const bool is_limit = error.code() == std::errc::resource_unavailable_try_again;
    return rejoin::command::fail(
        std::string(error.what()) +
        (is_limit ? ": the process reached its memory or thread limit; check `ulimit -a`, or "
                    "MemoryMax and TasksMax for a systemd service"
                  : ""));
  } catch (const std::exception& error) {
    return rejoin::command::fail(std::string("unexpected error: ") + error.what());
  }
}
