// `rejoin encryption`: encrypts or decrypts a node's directory, or changes its key.
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>

#include "command.h"
#include "encryption_flags.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/encryption.h"

namespace rejoin::command {
namespace {

struct EncryptionOptions {
  std::string config;
  EncryptionFlags key;
  node::EncryptionConfig new_key;
};

Result<node::NodeOptions> node_to_convert(const EncryptionOptions& options) {
  REJOIN_TRY_ASSIGN(auto loaded,
                    node::load_config(node::ConfigSources::of_process(options.config)));
  loaded.options.encryption = options.key.key_or(loaded.options.encryption);
  return std::move(loaded.options);
}

int run_conversion(const EncryptionOptions& options, bool encrypts) {
  const auto config = node_to_convert(options);
  if (!config) return fail(config.error());
  const std::string& directory = config->directory;
  struct stat store {};
  if (::stat((directory + "/rejoin.db").c_str(), &store) == 0 && store.st_uid != ::geteuid()) {
    return fail("the store in " + directory +
                " belongs to another user, who could not read it after the conversion; run this "
                "command as that user");
  }
  const Status done =
      encrypts ? node::encrypt_directory(*config) : node::decrypt_directory(*config);
  if (!done) return fail(done.error());
  std::cout << "the store in " << directory
            << (encrypts ? " is encrypted; start the node with the same key\n"
                         : " is not encrypted; start the node without [encryption]\n");
  return exit_done;
}

int run_key_change(const EncryptionOptions& options) {
  const auto config = node_to_convert(options);
  if (!config) return fail(config.error());
  const Status changed =
      node::change_encryption_key(config->directory, config->encryption, options.new_key);
  if (!changed) return fail(changed.error());
  std::cout << "the store in " << config->directory
            << " has the new key; give it to the node before its next start, and keep the old key "
               "for earlier backup files\n";
  return exit_done;
}

}  // namespace

void add_encryption_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("encryption", "Encrypt or decrypt a node's files, or change their key");
  command->require_subcommand(1);
  command->footer(
      "A new node needs only [encryption] in its config. See docs/how-to/encryption.md.\n\n"
      "Examples:\n"
      "  rejoin encryption enable --config node.toml\n"
      "  rejoin encryption change-key --config node.toml --new-key-file new.key");
  auto options = std::make_shared<EncryptionOptions>();
  const auto add = [&](const std::string& name, const char* task, const std::string& notes,
                       const std::string& arguments) {
    CLI::App* sub = command->add_subcommand(name, task);
    sub->add_option("--config,-c", options->config, "Use the node that this config file describes")
        ->type_name("FILE");
    options->key.add_options(*sub);
    sub->footer(notes + "\n\nExamples:\n  rejoin encryption " + name + " --config node.toml" +
                arguments + "\n\nExit codes: 0 success, 1 failure, 2 usage error.");
    return sub;
  };
  const std::string conversion_notes =
      "Needs free disk space for a copy of the directory. If it is interrupted, run it again.";
  add("enable", "Encrypt the files of a stopped node", conversion_notes, "")
      ->callback([options, &exit_code] { exit_code = run_conversion(*options, true); });
  add("disable", "Decrypt the files of a stopped node", conversion_notes, "")
      ->callback([options, &exit_code] { exit_code = run_conversion(*options, false); });

  CLI::App* change = add("change-key", "Replace the key without rewriting the data",
                         "The node may be running. The config or the flags give the current key.",
                         " --new-key-file new.key");
  auto* new_key = change->add_option_group("new key", "Source of the new key");
  new_key->add_option("--new-key-file", options->new_key.key_file, "Read it from this file")
      ->type_name("FILE");
  new_key
      ->add_option("--new-key-command", options->new_key.key_command,
                   "Read it from this command's output")
      ->type_name("COMMAND");
  new_key->require_option(1);
  change->callback([options, &exit_code] { exit_code = run_key_change(*options); });
}

}  // namespace rejoin::command
