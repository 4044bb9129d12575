#include "cli/sim.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <string_view>

#include "rejoin/node/plain_text.h"
#include "rejoin/node/replace_file.h"
#include "rejoin/simulation/console.h"

namespace rejoin::simulation::cli {

namespace {

thread_local std::array<char, 1024> crash_hint;
// For a thread that the workload has started, which has no hint of its own.
std::atomic<const char*> latest_crash_hint = "";

extern "C" void print_crash_hint_and_die(int signal) {
  const char* hint = crash_hint[0] != 0 ? crash_hint.data() : latest_crash_hint.load();
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, hint, std::strlen(hint));
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

}  // namespace

void set_footer(CLI::App& command, const Program& program, std::string text) {
  constexpr std::string_view placeholder = "rejoin sim";
  for (auto at = text.find(placeholder); at != std::string::npos;
       at = text.find(placeholder, at + program.name.size())) {
    text.replace(at, placeholder.size(), program.name);
  }
  command.footer(std::move(text));
}

int fail(const std::string& sentence) {
  std::string line = sentence.substr(0, sentence.find_last_not_of('\n') + 1);
  std::ranges::replace(line, '\n', ' ');
  std::fflush(stdout);
  std::fprintf(stderr, "rejoin: %s\n", node::plain_text(line).c_str());
  return exit_failed;
}

int fail(const Error& error) { return fail(error.to_string()); }

std::uint64_t parse_seed(const std::string& text) {
  std::uint64_t seed = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), seed);
  if (error != std::errc() || end != text.data() + text.size() || text.empty()) {
    throw CLI::ValidationError("a seed must be a non-negative integer, not \"" + text + "\"");
  }
  return seed;
}

Range<std::uint64_t> parse_seed_range(const std::string& text) {
  const auto dots = text.find("..");
  if (dots == std::string::npos) {
    throw CLI::ValidationError("--seeds: expected FIRST..LAST, such as 1..20");
  }
  const Range<std::uint64_t> seeds{parse_seed(text.substr(0, dots)),
                                   parse_seed(text.substr(dots + 2))};
  if (seeds.high < seeds.low) {
    throw CLI::ValidationError("--seeds: the last seed must not be less than the first");
  }
  return seeds;
}

Status check_scenario(const Program& program, const Scenario& scenario) {
  if (scenario.breaks == Promise::workload && !program.workload) {
    return make_error(ErrorCode::invalid_argument,
                      "this run fails a check of your own workload (breaks = \"workload\"), so it "
                      "needs your program; pass the file to the program or test that wrote it",
                      scenario.source);
  }
  if (scenario.fleet && program.workload) {
    return make_error(ErrorCode::invalid_argument,
                      "a scenario with a [fleet] cannot run a workload of your own",
                      scenario.source);
  }
  print_warnings(scenario);
  return {};
}

Result<Scenario> load_scenario(const Program& program, const std::string& name_or_path) {
  REJOIN_TRY_ASSIGN(Scenario scenario, find_scenario(name_or_path));
  REJOIN_TRY(check_scenario(program, scenario));
  // The states that a built-in scenario expects are those of the built-in workload.
  std::error_code ignored;
  if (program.workload && !std::filesystem::exists(name_or_path, ignored)) scenario.expects.clear();
  return scenario;
}

std::string shell_word(const std::string& word) {
  const auto is_plain = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::strchr("_-+./:,@", c) != nullptr;
  };
  if (!word.empty() && std::ranges::all_of(word, is_plain)) return word;
  std::string quoted = "'";
  for (const char c : word) c == '\'' ? quoted += "'\\''" : quoted += c;
  return quoted + '\'';
}

CrashHint::CrashHint() {
  struct sigaction action {};
  action.sa_handler = print_crash_hint_and_die;
  for (std::size_t i = 0; i < signals.size(); ++i) ::sigaction(signals[i], &action, &previous_[i]);
}

CrashHint::~CrashHint() {
  for (std::size_t i = 0; i < signals.size(); ++i) ::sigaction(signals[i], &previous_[i], nullptr);
  latest_crash_hint = "";
}

void CrashHint::set(const std::string& command) {
  std::snprintf(crash_hint.data(), crash_hint.size(),
                "\nrejoin: the process crashed in this run: %s\n", command.c_str());
  latest_crash_hint = crash_hint.data();
}

bool can_write(const std::string& path) {
  const Status writable = simulation::check_writable(path);
  if (!writable) fail(writable.error());
  return writable.ok();
}

bool write_file(const std::string& path, const std::string& text) {
  const auto written = node::replace_file(path, text);
  if (!written) fail(written.error());
  return written.ok();
}

}  // namespace rejoin::simulation::cli
