#include "completion.h"

#include <algorithm>
#include <iostream>
#include <utility>

namespace rejoin::command {
namespace {

constexpr const char* files = "<files>";

// As a shell splits a line; the last word is the one that is being written, and may be empty.
std::vector<std::string> words_of(std::string_view line) {
  std::vector<std::string> words{""};
  char quote = 0;
  bool in_word = false;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (quote == 0 && (c == ' ' || c == '\t')) {
      if (in_word) words.emplace_back();
      in_word = false;
      continue;
    }
    in_word = true;
    if (quote == 0 && (c == '\'' || c == '"')) {
      quote = c;
    } else if (c == quote) {
      quote = 0;
    } else if (c == '\\' && quote != '\'' && i + 1 < line.size()) {
      words.back() += line[++i];
    } else {
      words.back() += c;
    }
  }
  return words;
}

bool takes_value(const CLI::Option& option) { return option.get_items_expected_max() > 0; }

std::string long_name(const CLI::Option& option) {
  return option.get_lnames().empty() ? option.get_name() : option.get_lnames().front();
}

const CLI::App* subcommand_named(const CLI::App& app, const std::string& name) {
  const auto found = app.get_subcommands(
      [&](const CLI::App* sub) { return !name.empty() && sub->get_name() == name; });
  return found.empty() ? nullptr : found.front();
}

// The options of a command and of its groups.
void collect_options(const CLI::App& app, std::vector<const CLI::Option*>& out) {
  for (const CLI::Option* option : app.get_options()) out.push_back(option);
  for (const CLI::App* sub : app.get_subcommands([](const CLI::App*) { return true; })) {
    if (sub->get_name().empty()) collect_options(*sub, out);
  }
}

std::vector<std::string> values_of(const CLI::Option& option, const Line& line,
                                   const OptionValues& option_values) {
  const std::string name = long_name(option);
  const std::string type = option.get_type_name();
  const bool is_file =
      type == "FILE" || type == "DIR" || name == "socket" || name == "file" || name == "scenario";
  if (is_file) return {files};
  return option_values ? option_values(name, line) : std::vector<std::string>();
}

std::vector<std::string> candidates_of(const Line& line, const OptionValues& option_values) {
  if (line.valued != nullptr) return values_of(*line.valued, line, option_values);
  std::vector<const CLI::Option*> options;
  collect_options(*line.command, options);
  std::vector<std::string> out;
  if (line.word.starts_with('-')) {
    for (const CLI::Option* option : options) {
      for (const std::string& name : option->get_lnames()) out.push_back("--" + name);
    }
    std::ranges::sort(out);  // groups have a --help of their own
    out.erase(std::ranges::unique(out).begin(), out.end());
    return out;
  }
  for (const CLI::App* sub : line.command->get_subcommands([](const CLI::App* any) {
         return !any->get_name().empty() && !any->get_group().empty();
       })) {
    out.push_back(sub->get_name());
  }
  std::size_t position = 0;
  for (const CLI::Option* option : options) {
    if (!option->get_positional() || position++ != line.positionals) continue;
    for (std::string& value : values_of(*option, line, option_values))
      out.push_back(std::move(value));
  }
  return out;
}

}  // namespace

Line parse_line(const CLI::App& app, std::string_view text) {
  const std::vector<std::string> words = words_of(text);
  Line line;
  line.command = &app;
  line.word = words.back();
  for (std::size_t i = 1; i + 1 < words.size(); ++i) {
    const std::string& word = words[i];
    if (!word.starts_with('-')) {
      if (line.valued != nullptr) {
        line.values[long_name(*std::exchange(line.valued, nullptr))] = word;
      } else if (const CLI::App* sub = subcommand_named(*line.command, word)) {
        line.command = sub;
      } else {
        ++line.positionals;
      }
      continue;
    }
    const std::size_t equals = word.find('=');
    const CLI::Option* option = line.command->get_option_no_throw(word.substr(0, equals));
    line.valued = nullptr;
    if (option == nullptr || !takes_value(*option)) continue;
    if (equals == std::string::npos) {
      line.valued = option;
    } else {
      line.values[long_name(*option)] = word.substr(equals + 1);
    }
  }
  const std::size_t equals = line.word.find('=');
  if (line.word.starts_with("--") && equals != std::string::npos) {
    line.valued = line.command->get_option_no_throw(line.word.substr(0, equals));
    line.before = line.word.substr(0, equals + 1);
    line.word.erase(0, equals + 1);
  }
  return line;
}

void print_completions(const Line& line, const OptionValues& option_values) {
  for (const std::string& candidate : candidates_of(line, option_values)) {
    if (candidate == files || candidate.starts_with(line.word)) {
      std::cout << (candidate == files ? "" : line.before) << candidate << "\n";
    }
  }
  std::cout << std::flush;
}

}  // namespace rejoin::command
