// `rejoin audit`: whether the history of a stopped node is what was once written.
#include <CLI/CLI.hpp>
#include <fstream>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "command.h"
#include "encryption_flags.h"
#include "rejoin/node/audit.h"
#include "rejoin/node/encryption.h"
#include "rejoin/node/space_names.h"
#include "rejoin/node/time_text.h"

namespace rejoin::command {
namespace {

using nlohmann::json;
using ExpectedHeads = std::map<std::string, node::Heads>;

struct AuditOptions {
  std::string directory;
  std::string against;
  std::string heads;
  EncryptionFlags encryption;
};

json heads_json(const node::Heads& heads) {
  json out = json::object();
  for (const auto& [replica, head] : heads) {
    out[replica.to_string()] = {{"last", head.last}, {"link", head.link.to_string()}};
  }
  return out;
}

Result<ExpectedHeads> read_heads(const std::string& file) {
  std::ifstream in(file);
  const json read = json::parse(in, nullptr, false);
  const auto malformed = [&](const std::string& what) {
    return make_error(ErrorCode::malformed, what + "; expected the output of `rejoin audit heads`",
                      file);
  };
  if (!read.is_object()) return malformed("not a JSON object");
  ExpectedHeads expected;
  for (const auto& [space, heads] : read.items()) {
    if (!heads.is_object()) return malformed("space " + space + " is not an object");
    for (const auto& [replica, head] : heads.items()) {
      const auto id = ReplicaId::parse(replica);
      if (!id) return malformed("\"" + replica + "\" is not a replica ID");
      const bool whole = head.is_object() && head.contains("last") && head.contains("link") &&
                         head["last"].is_number_unsigned() && head["link"].is_string();
      if (!whole) return malformed("the head of " + replica + " is incomplete");
      const auto link = Digest::parse(head["link"].get<std::string>());
      if (!link) return malformed(link.error().message);
      expected[space][*id] = {head["last"].get<Sequence>(), *link};
    }
  }
  return expected;
}

// Of what both have: a member that is behind is not yet wrong.
ExpectedHeads heads_up_to(const ExpectedHeads& theirs, const ExpectedHeads& ours) {
  ExpectedHeads expected;
  for (const auto& [space, their_heads] : theirs) {
    const auto our = ours.find(space);
    if (our == ours.end()) continue;
    for (const auto& [replica, head] : their_heads) {
      const auto here = our->second.find(replica);
      if (here != our->second.end() && head.last <= here->second.last) {
        expected[space][replica] = head;
      }
    }
  }
  return expected;
}

void print(const node::AuditedSpace& space) {
  std::uint64_t missing = 0;
  for (const MissingWrites& writes : space.missing) {
    missing += writes.last - writes.first + 1;
  }
  std::cout << "space " << space.name << ": " << space.events << " events";
  if (space.start) std::cout << " since " << node::time_text(space.start->time.millis());
  if (missing > 0) std::cout << ", " << missing << " writes received without their events";
  if (space.redacted > 0) {
    std::cout << "; " << space.redacted << " of them redacted by erasure requests";
  }
  std::cout << "; " << (space.broken.empty() ? "all hash chains are intact" : "BROKEN") << "\n";
  if (!space.broken.empty()) std::cout << "  " << space.broken << "\n";
  if (!space.heads_left.empty()) {
    std::cout << "  " << space.heads_left.size()
              << " recorded heads are older than the retained history and cannot be compared\n";
  }
}

// Prints the application's spaces, then the system's. `found`, unless null, gets their heads.
int verify(const std::string& directory, const ExpectedHeads& expected, std::string title,
           ExpectedHeads* found) {
  bool broken = false;
  std::vector<node::AuditedSpace> system_spaces;
  const Status audited = node::audit_each(directory, expected, [&](node::AuditedSpace& space) {
    std::cout << std::exchange(title, {});
    broken = broken || !space.broken.empty();
    if (found != nullptr) (*found)[space.name] = space.heads;
    if (node::is_system_space(space.name)) {
      system_spaces.push_back(std::move(space));
    } else {
      print(space);
    }
    return Status();
  });
  if (!audited) return fail(audited.error());
  std::cout << title;
  for (const node::AuditedSpace& space : system_spaces) print(space);
  std::cout.flush();
  return broken ? fail(directory + ": history verification failed") : exit_done;
}

int run_verify(const AuditOptions& options) {
  ExpectedHeads expected;
  if (!options.heads.empty()) {
    auto read = read_heads(options.heads);
    if (!read) return fail(read.error());
    expected = *std::move(read);
  }
  const std::string& here = options.directory;
  const std::string& there = options.against;
  const auto unlocked_here = node::unlock_directory(here, options.encryption.key());
  if (!unlocked_here) return fail(unlocked_here.error());
  const auto unlocked_there = node::unlock_directory(there, options.encryption.key());
  if (!unlocked_there) return fail(unlocked_there.error());
  if (there.empty()) return verify(here, expected, "", nullptr);
  ExpectedHeads ours;
  ExpectedHeads theirs;
  int code = verify(here, expected, here + ":\n", &ours);
  if (code == exit_done) code = verify(there, {}, there + ":\n", &theirs);
  // Both ways: each may be the one that is behind.
  const auto compare = [](const std::string& directory, const ExpectedHeads& heads) {
    return verify(directory, heads, "compared, " + directory + ":\n", nullptr);
  };
  if (code == exit_done) code = compare(here, heads_up_to(theirs, ours));
  if (code == exit_done) code = compare(there, heads_up_to(ours, theirs));
  return code;
}

// After a failure the output is empty or, if it is long, an unterminated object.
int run_heads(const AuditOptions& options) {
  constexpr std::size_t held_bytes_max = 1U << 20;
  std::string held;
  bool is_first = true;
  std::string broken;
  const auto add = [&](const node::AuditedSpace& space) -> Status {
    if (!space.broken.empty()) {
      broken = "space " + space.name + ": " + space.broken;
      return make_error(ErrorCode::corrupt, broken);
    }
    const std::string one = json::object({{space.name, heads_json(space.heads)}}).dump(2);
    held += std::exchange(is_first, false) ? '{' : ',';
    held += one.substr(1, one.size() - std::string_view("{\n}").size());
    if (held.size() > held_bytes_max) std::cout << std::exchange(held, {});
    return {};
  };
  const auto unlocked = node::unlock_directory(options.directory, options.encryption.key());
  if (!unlocked) return fail(unlocked.error());
  const Status audited = node::audit_each(options.directory, {}, add);
  if (!audited) return broken.empty() ? fail(audited.error()) : fail(broken);
  std::cout << held << (is_first ? "{}\n" : "\n}\n") << std::flush;
  return exit_done;
}

}  // namespace

void add_audit_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("audit", "Verify the hash chains of a stopped node's history");
  command->require_subcommand(1);
  command->footer(
      "Examples:\n"
      "  rejoin audit verify /var/lib/rejoin\n"
      "  rejoin audit heads /var/lib/rejoin > heads-of-march.json");
  auto options = std::make_shared<AuditOptions>();
  const auto add_directory = [&](CLI::App& sub) {
    sub.add_option("directory", options->directory, "Data directory of the node")
        ->type_name("DIR")
        ->required();
    options->encryption.add_options(sub);
  };

  CLI::App* verify =
      command->add_subcommand("verify", "Verify every hash chain and report the first broken link");
  add_directory(*verify);
  verify
      ->add_option("--heads", options->heads,
                   "Require the chains to contain the heads recorded in this file")
      ->type_name("FILE");
  verify
      ->add_option("--against", options->against,
                   "Compare with the history in another member's data directory")
      ->type_name("DIR");
  verify->footer(
      "Anyone with write access to the files can forge a self-consistent history. To detect that,\n"
      "compare it with another member's history or with heads recorded earlier by `rejoin audit\n"
      "heads`.\n\n"
      "Examples:\n"
      "  rejoin audit verify /var/lib/rejoin\n"
      "  rejoin audit verify /var/lib/rejoin --heads heads-of-march.json\n"
      "  rejoin audit verify frankfurt/store --against virginia/store\n\n"
      "Exit codes: 0 all chains are intact, 1 a chain is broken or the history is unreadable,\n"
      "2 usage error.");
  verify->callback([options, &exit_code] { exit_code = run_verify(*options); });

  CLI::App* heads = command->add_subcommand("heads", "Print the head of every hash chain as JSON");
  add_directory(*heads);
  heads->footer(
      "Store the output where users with write access to the node's files cannot modify it.\n\n"
      "Examples:\n"
      "  rejoin audit heads /var/lib/rejoin > heads-of-march.json\n\n"
      "Exit codes: 0 success, 1 the history is broken or unreadable, 2 usage error.");
  heads->callback([options, &exit_code] { exit_code = run_heads(*options); });
}

}  // namespace rejoin::command
