// Completes a command line from CLI11's description of the commands.
#pragma once

#include <CLI/CLI.hpp>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace rejoin::command {

// What was understood of a line up to the word that is being written.
struct Line {
  const CLI::App* command = nullptr;
  const CLI::Option* valued = nullptr;        // the option whose value the word is
  std::size_t positionals = 0;                // before the word
  std::map<std::string, std::string> values;  // of options, by their long name
  std::string before;                         // of the word: "--space=" where it begins so
  std::string word;
};

Line parse_line(const CLI::App& app, std::string_view text);

// Returns the possible values of an option that does not name a file.
using OptionValues = std::function<std::vector<std::string>(const std::string& name, const Line&)>;

// Prints the words that can end the line, one per line. "<files>" stands for all file names.
void print_completions(const Line& line, const OptionValues& option_values = {});

}  // namespace rejoin::command
