#include "command.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <exception>
#include <iostream>
#include <new>
#include <system_error>

#include "plain_output.h"
#include "rejoin/node/plain_text.h"
#include "text/command_line.h"

namespace rejoin::command {
namespace {

std::string one_line(std::string text) {
  while (!text.empty() && text.back() == '\n') text.pop_back();
  std::replace(text.begin(), text.end(), '\n', ' ');
  return node::plain_text(text);
}

}  // namespace

void add_group(CLI::App& app, int& exit_code, const std::string& task,
               std::initializer_list<AddCommand> commands) {
  for (const AddCommand add : commands) add(app, exit_code);
  group_new_commands(app, task);
}

int fail(const std::string& sentence) {
  std::cerr << "rejoin: " << one_line(sentence) << '\n';
  return exit_failed;
}

int fail(const Error& error) { return fail(error.to_string()); }

int parse_and_run(CLI::App& app, std::vector<std::string> arguments, const int& exit_code) {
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

int guarded_main(const std::function<int()>& body) {
  const PlainOutput plain_output;
  try {
    return body();
  } catch (const std::bad_alloc&) {
    return fail("out of memory; raise the memory limit of the process");
  } catch (const std::system_error& error) {
    const bool is_limit = error.code() == std::errc::resource_unavailable_try_again;
    return fail(std::string(error.what()) +
                (is_limit
                     ? ": the process reached its memory or thread limit; check `ulimit -a`, or "
                       "MemoryMax and TasksMax for a systemd service"
                     : ""));
  } catch (const std::exception& error) {
    return fail(std::string("unexpected error: ") + error.what());
  }
}

}  // namespace rejoin::command
