// The sub-commands of `rejoin`, and what they share.
//
// A sub-command lives in <name>_command.cpp (in running/ if it talks to a node) and defines
// add_<name>_command(app, exit_code): it adds itself with app.add_subcommand(name, what it does),
// its options, a footer with examples, and a callback that does the work and puts 0 (done) or 1
// (failed) into `exit_code`. Both references live until main returns. Those of `rejoin sim` are
// in simulation/cli. Wrong usage that only the callback can see: throw
// CLI::ValidationError, and main prints it and exits with 2.
#pragma once

#include <functional>
#include <initializer_list>
#include <string>
#include <vector>

#include "rejoin/crdt/result.h"

namespace CLI {
class App;
}

namespace rejoin::command {

inline constexpr int exit_done = 0;
inline constexpr int exit_failed = 1;
inline constexpr int exit_usage = 2;

// Prints "rejoin: <sentence>" on stderr, as one line, and gives exit_failed.
int fail(const std::string& sentence);
int fail(const Error& error);

// Returns `exit_code` as the subcommand left it, or exit_usage.
int parse_and_run(CLI::App& app, std::vector<std::string> arguments, const int& exit_code);

// Runs a program's body with PlainOutput, and reports an exception as a failure.
int guarded_main(const std::function<int()>& body);

// Adds subcommands and lists them in the help under the heading "Commands to <task>".
using AddCommand = void (*)(CLI::App& app, int& exit_code);
void add_group(CLI::App& app, int& exit_code, const std::string& task,
               std::initializer_list<AddCommand> commands);

void add_node_command(CLI::App& app, int& exit_code);
void add_keys_command(CLI::App& app, int& exit_code);
void add_encryption_command(CLI::App& app, int& exit_code);
void add_access_command(CLI::App& app, int& exit_code);
void add_console_command(CLI::App& app, int& exit_code);
void add_status_command(CLI::App& app, int& exit_code);
void add_members_command(CLI::App& app, int& exit_code);
void add_devices_command(CLI::App& app, int& exit_code);
void add_enrol_command(CLI::App& app, int& exit_code);
void add_held_command(CLI::App& app, int& exit_code);
void add_confirm_restore_command(CLI::App& app, int& exit_code);
void add_reclaim_command(CLI::App& app, int& exit_code);
void add_space_command(CLI::App& app, int& exit_code);
void add_best_node_command(CLI::App& app, int& exit_code);
void add_metrics_command(CLI::App& app, int& exit_code);
void add_health_command(CLI::App& app, int& exit_code);
void add_get_command(CLI::App& app, int& exit_code);
void add_search_command(CLI::App& app, int& exit_code);
void add_index_command(CLI::App& app, int& exit_code);
void add_threads_command(CLI::App& app, int& exit_code);
void add_ls_command(CLI::App& app, int& exit_code);
void add_set_command(CLI::App& app, int& exit_code);
void add_import_command(CLI::App& app, int& exit_code);
void add_import_redis_command(CLI::App& app, int& exit_code);
void add_remove_command(CLI::App& app, int& exit_code);
void add_expire_command(CLI::App& app, int& exit_code);
void add_watch_command(CLI::App& app, int& exit_code);
void add_attachment_command(CLI::App& app, int& exit_code);
void add_top_command(CLI::App& app, int& exit_code);
void add_completion_command(CLI::App& app, int& exit_code);
void add_backup_command(CLI::App& app, int& exit_code);
void add_restore_command(CLI::App& app, int& exit_code);
void add_feed_command(CLI::App& app, int& exit_code);
void add_history_commands(CLI::App& app, int& exit_code);  // history, why, at, diff
void add_revert_command(CLI::App& app, int& exit_code);
void add_undo_commands(CLI::App& app, int& exit_code);
void add_erase_commands(CLI::App& app, int& exit_code);  // erase, erasures
void add_inspect_command(CLI::App& app, int& exit_code);
void add_audit_command(CLI::App& app, int& exit_code);
void add_demo_command(CLI::App& app, int& exit_code);
void add_sim_command(CLI::App& app, int& exit_code);

}  // namespace rejoin::command
