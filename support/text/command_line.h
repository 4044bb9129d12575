// Help and error texts for command lines that CLI11 parses.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

namespace rejoin {

// Prints descriptions and footers verbatim. CLI11 2.5 and later reflow them, which breaks the
// alignment of the examples.
class VerbatimHelp : public CLI::Formatter {
 public:
  std::string make_help(const CLI::App* app, std::string name,
                        CLI::AppFormatMode mode) const override {
    if (mode == CLI::AppFormatMode::Sub) return Formatter::make_help(app, name, mode);
    const std::string footer = app->get_footer();
    return make_description(app) + make_usage(app, name) + make_positionals(app) +
           make_groups(app, mode) + make_subcommands(app, mode) + '\n' +
           (footer.empty() ? "" : footer + '\n');
  }
};

// The subcommand that was being parsed, for a hint at its help.
inline std::string invocation(const CLI::App& app) {
  const auto chosen = app.get_subcommands();
  return chosen.empty() ? app.get_name() : app.get_name() + ' ' + invocation(*chosen.front());
}

// Lists the subcommands that were added since the last call under the heading "Commands to <task>".
inline void group_new_commands(CLI::App& app, const std::string& task) {
  // New subcommands inherit the group of `app`. Hidden ones have cleared it, and stay hidden.
  const auto is_ungrouped = [&](CLI::App* command) {
    return command->get_group() == app.get_group();
  };
  for (CLI::App* command : app.get_subcommands(is_ungrouped)) command->group("Commands to " + task);
}

}  // namespace rejoin
