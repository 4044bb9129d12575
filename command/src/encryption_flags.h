// The options that give the encryption key to a subcommand that reads a node's files.
#pragma once

#include <CLI/CLI.hpp>

#include "rejoin/node/config_sources.h"
#include "rejoin/node/encryption_options.h"

namespace rejoin::command {

class EncryptionFlags {
 public:
  // `this` must live as long as the command.
  void add_options(CLI::App& command) {
    auto* file = command
                     .add_option("--encryption-key-file", given_.key_file,
                                 "Read the encryption key from this file")
                     ->type_name("FILE");
    command
        .add_option("--encryption-key-command", given_.key_command,
                    "Read the encryption key from this command's output")
        ->type_name("COMMAND")
        ->excludes(file);
  }

  // The flags override a config, which includes the variables.
  node::EncryptionConfig key_or(const node::EncryptionConfig& configured) const {
    return given_.has_key() ? given_ : configured;
  }

  // For a subcommand without a config.
  node::EncryptionConfig key() const {
    auto variables = node::ConfigSources::of_process("").environment;
    return key_or(
        {variables["REJOIN_ENCRYPTION_KEY_FILE"], variables["REJOIN_ENCRYPTION_KEY_COMMAND"]});
  }

 private:
  node::EncryptionConfig given_;
};

}  // namespace rejoin::command
