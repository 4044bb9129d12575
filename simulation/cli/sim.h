// What the simulator's commands share. Each one is in a file of its own, and has an add function.
#pragma once

#include <array>
#include <csignal>
#include <cstdint>
#include <string>

#include "cli/commands.h"
#include "rejoin/simulation/run.h"

namespace rejoin::simulation::cli {

inline constexpr int exit_done = 0;
inline constexpr int exit_failed = 1;
inline constexpr int exit_usage = 2;
inline constexpr int exit_not_reached = 3;  // all runs passed, but missed something expected

void add_sim_plan(CLI::App& sim, const Program& program, int& exit_code);    // and compare
void add_sim_run(CLI::App& sim, const Program& program, int& exit_code);     // and campaign
void add_sim_replay(CLI::App& sim, const Program& program, int& exit_code);  // and story
void add_sim_shrink(CLI::App& sim, const Program& program, int& exit_code);
void add_sim_list(CLI::App& sim, int& exit_code);
void add_sim_new(CLI::App& sim, const Program& program, int& exit_code);
void add_sim_explore(CLI::App& sim, const Program& program, int& exit_code);
// Gives `command` itself the options and the action of `run`.
void make_sim_run(CLI::App& command, const Program& program, int& exit_code);

// Replaces "rejoin sim" in the text with the program's name.
void set_footer(CLI::App& command, const Program& program, std::string text);

// These print one line to stderr, and return exit_failed.
int fail(const std::string& sentence);
int fail(const Error& error);

// These throw CLI::ValidationError.
std::uint64_t parse_seed(const std::string& text);
Range<std::uint64_t> parse_seed_range(const std::string& text);  // "FIRST..LAST"

// Prints the scenario's warnings. Fails if its run needs a workload that the program does not have.
Status check_scenario(const Program& program, const Scenario& scenario);
Result<Scenario> load_scenario(const Program& program, const std::string& name_or_path);

std::string shell_word(const std::string& word);  // quoted if necessary

// While it exists, a crash of the process first prints the command that repeats the crashed run.
class CrashHint {
 public:
  CrashHint();
  ~CrashHint();
  CrashHint(const CrashHint&) = delete;
  CrashHint& operator=(const CrashHint&) = delete;

  static void set(const std::string& command);  // for the calling thread

 private:
  static constexpr std::array signals{SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};
  std::array<struct sigaction, signals.size()> previous_{};
};

// These print a message and return false if the file cannot be written.
bool can_write(const std::string& path);  // true for ""
bool write_file(const std::string& path, const std::string& text);

}  // namespace rejoin::simulation::cli
