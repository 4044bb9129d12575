#include "config_flags.h"

#include <CLI/CLI.hpp>
#include <algorithm>

namespace rejoin::command {

void ConfigFlags::add_options(CLI::App& command) {
  command.add_option("--config,-c", file_, "Read the node's configuration from this TOML file")
      ->type_name("FILE");
  const auto set = [this](const std::string& text) {
    const std::size_t equals = text.find('=');
    if (equals == std::string::npos) throw CLI::ValidationError("--set", "expected KEY=VALUE");
    const std::string key = text.substr(0, equals);
    settings_.push_back({key, text.substr(equals + 1), "--set " + key});
  };
  command
      .add_option_function<std::string>("--set", set,
                                        "Set a key, such as spaces.0.history=full (repeatable)")
      ->type_name("KEY=VALUE")
      ->trigger_on_parse();
  command.add_flag("--no-variables", ignores_variables_, "Ignore the REJOIN_* variables");
  for (const std::string& key : node::config_keys()) {
    std::string flag = "--" + key;
    std::ranges::replace_if(
        flag, [](char c) { return c == '.' || c == '_'; }, '-');
    const auto set_key = [this, key, flag](const CLI::results_t& values) {
      settings_.push_back({key, values.back(), flag});
      return true;
    };
    command.add_option(flag, CLI::callback_t(set_key))->trigger_on_parse()->group("");
  }
}

node::ConfigSources ConfigFlags::sources() const {
  node::ConfigSources sources = node::ConfigSources::of_process(file_);
  if (ignores_variables_) {
    std::erase_if(sources.environment,
                  [](const auto& variable) { return variable.first.starts_with("REJOIN_"); });
  }
  sources.settings = settings_;
  return sources;
}

}  // namespace rejoin::command
