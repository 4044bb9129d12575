// `rejoin inspect`: what the store of a stopped node holds, and whether it is sound.
#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <utility>

#include "command.h"
#include "encryption_flags.h"
#include "host/superseded_scan.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/plain_text.h"
#include "rejoin/node/encryption.h"
#include "rejoin/node/time_text.h"
#include "storage/inspect.h"
#include "text/units.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

struct InspectOptions {
  std::string directory;
  bool as_json = false;
  std::string exported;  // SPACE or SPACE:PATH
  EncryptionFlags encryption;
};

struct Export {
  std::string space;
  Path path;
};

// The path begins at the first ":/", so that a space's name may have a colon in it.
Export parse_export(const std::string& text) {
  Export out;
  const std::size_t colon = text.find(":/");
  out.space = text.substr(0, colon);
  if (colon == std::string::npos) return out;
  auto path = Path::parse(std::string_view(text).substr(colon + 1));
  if (!path) throw CLI::ValidationError("--export", path.error().to_string());
  out.path = *std::move(path);
  return out;
}

std::string time_of(HybridTime time) {
  return time == HybridTime{} ? "none" : node::time_text(time.millis());
}

std::uint64_t total_writes(const Clock& clock) {
  std::uint64_t sum = 0;
  for (const auto& [replica, sequence] : clock) sum += sequence;
  return sum;
}

void print(const char* kind, const node::InspectedSpace& inspected, std::ostream& out,
           const std::vector<Superseded>& superseded = {}) {
  const node::StoredSpace& space = inspected.space;
  const Document& document = space.document;
  out << "\n"
      << kind << " " << space.name << "\n"
      << "  replica  " << space.replica.to_string() << "\n"
      << "  hash     " << document.hash().to_string() << "\n"
      << "  state    " << total_writes(document.clock()) << " writes from "
      << document.clock().size() << " replicas, " << document.cell_count() << " cells, "
      << document.touch_count() << " tombstones; last local time " << time_of(space.last_time)
      << "\n"
      << "  stored   " << inspected.stored_cells << " cells in "
      << size_text(inspected.stored_cell_bytes) << ", header " << size_text(inspected.header_bytes)
      << "\n"
      << "  log      " << inspected.log_events << " events and " << inspected.log_deltas
      << " deltas in " << size_text(inspected.log_bytes) << "\n"
      << "  clock\n";
  for (const auto& [replica, sequence] : document.clock()) {
    out << "    " << replica.to_string() << "  " << sequence << "\n";
  }
  if (!superseded.empty()) out << "  superseded values\n";
  for (const Superseded& lost : superseded) {
    out << "    " << node::plain_text(lost.path.to_string() + " = " + lost.json) << "\n";
  }
}

void print(const node::Inspection& store, std::ostream& out) {
  out << store.directory << ": intact, format " << store.format << "\n"
      << "  commits  " << store.commits
      << (store.certain ? ", no acknowledged commit is missing"
                        : "; UNCERTAIN: the latest commits may be missing (" + store.doubt +
                              "); a node started on this store will use new replica IDs")
      << "\n"
      << "  disk     " << size_text(store.database_bytes) << " (" << size_text(store.free_bytes)
      << " free), write-ahead log " << size_text(store.write_ahead_bytes) << "\n";
}

json to_json(const node::InspectedSpace& inspected, const std::vector<Superseded>& losers = {}) {
  const node::StoredSpace& space = inspected.space;
  const Document& document = space.document;
  json clock = json::object();
  for (const auto& [replica, sequence] : document.clock()) clock[replica.to_string()] = sequence;
  json superseded = json::array();
  for (const Superseded& lost : losers) {
    superseded.push_back(
        {{"path", lost.path.to_string()}, {"json", parse_json(lost.json).value_or({})}});
  }
  return {{"name", space.name},
          {"superseded", superseded},
          {"replica", space.replica.to_string()},
          {"hash", document.hash().to_string()},
          {"clock", clock},
          {"last_time_ms", space.last_time.millis()},
          {"cells", document.cell_count()},
          {"touches", document.touch_count()},
          {"stored_cells", inspected.stored_cells},
          {"stored_cell_bytes", inspected.stored_cell_bytes},
          {"header_bytes", inspected.header_bytes},
          {"log_events", inspected.log_events},
          {"log_deltas", inspected.log_deltas},
          {"log_bytes", inspected.log_bytes}};
}

// Its list of spaces is empty.
json to_json(const node::Inspection& store) {
  json system_spaces = json::array();
  for (const auto& inspected : store.system_spaces) system_spaces.push_back(to_json(inspected));
  return {{"directory", store.directory},   {"format", store.format},
          {"commits", store.commits},       {"certain", store.certain},
          {"doubt", store.doubt},           {"database_bytes", store.database_bytes},
          {"free_bytes", store.free_bytes}, {"write_ahead_bytes", store.write_ahead_bytes},
          {"spaces", json::array()},        {"system_spaces", system_spaces}};
}

// These print each space as it is read, because a store can have millions. They return the exit
// code.

Result<int> print_text(const std::string& directory) {
  bool has_begun = false;
  const auto begin = [&](const node::Inspection& store) {
    if (!std::exchange(has_begun, true)) print(store, std::cout);
  };
  const auto print_space = [&](const node::Inspection& store, node::InspectedSpace& space) {
    begin(store);
    print("space", space, std::cout, scan_superseded_values(space.space.document));
    return Status();
  };
  REJOIN_TRY_ASSIGN(const auto store, node::inspect_each(directory, print_space));
  begin(store);
  for (const auto& inspected : store.system_spaces) print("system space", inspected, std::cout);
  return exit_done;
}

Result<int> print_json(const std::string& directory) {
  constexpr std::string_view list_begin = "\n  \"spaces\": [";
  std::size_t printed = 0;  // of the store's own text
  const auto print_space = [&](const node::Inspection& store, node::InspectedSpace& space) {
    if (printed == 0) {
      const std::string text = to_json(store).dump(2);
      printed = text.find(list_begin) + list_begin.size();
      std::cout << text.substr(0, printed);
    } else {
      std::cout << ',';
    }
    std::istringstream lines(to_json(space, scan_superseded_values(space.space.document)).dump(2));
    for (std::string line; std::getline(lines, line);) std::cout << "\n    " << line;
    return Status();
  };
  REJOIN_TRY_ASSIGN(const auto store, node::inspect_each(directory, print_space));
  std::cout << (printed == 0 ? "" : "\n  ") << to_json(store).dump(2).substr(printed) << std::endl;
  return exit_done;
}

Result<int> print_export(const std::string& directory, const Export& wanted) {
  constexpr std::size_t names_bytes_max = 4096;
  bool is_found = false;
  const auto print_if_wanted = [&](const node::StoredSpace& space) -> Status {
    if (space.name != wanted.space) return {};
    is_found = true;
    REJOIN_TRY_ASSIGN(const auto subtree, rejoin::to_json(space.document, wanted.path));
    std::cout << json_text(subtree, 2) << std::endl;
    return {};
  };
  std::string names;
  const auto visit = [&](const node::Inspection&, const node::InspectedSpace& inspected) {
    if (names.size() < names_bytes_max) {
      names += (names.empty() ? "" : ", ") + inspected.space.name;
      if (names.size() >= names_bytes_max) names += ", ...";
    }
    return print_if_wanted(inspected.space);
  };
  REJOIN_TRY_ASSIGN(const auto store, node::inspect_each(directory, visit));
  for (const auto& inspected : store.system_spaces) REJOIN_TRY(print_if_wanted(inspected.space));
  if (is_found) return exit_done;
  return fail("no space \"" + wanted.space + "\" in " + store.directory +
              (names.empty() ? "; the store has no spaces" : "; available spaces: " + names));
}

int run_inspect(const InspectOptions& options) {
  const std::string& directory = options.directory;
  const auto unlocked = node::unlock_directory(directory, options.encryption.key());
  if (!unlocked) return fail(unlocked.error());
  const Result<int> exit_code = !options.exported.empty()
                                    ? print_export(directory, parse_export(options.exported))
                                : options.as_json ? print_json(directory)
                                                  : print_text(directory);
  if (exit_code) return *exit_code;
  if (exit_code.error().code != ErrorCode::busy) return fail(exit_code.error());
  return fail(
      directory +
      ": the store is in use by a running node; use `rejoin status`, or stop the node first");
}

}  // namespace

void add_inspect_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("inspect", "Verify a stopped node's store and show its contents");
  auto options = std::make_shared<InspectOptions>();
  command->add_option("directory", options->directory, "Data directory of the node")
      ->type_name("DIR")
      ->required();
  auto* as_json = command->add_flag("--json", options->as_json, "Print the result as JSON");
  command->add_option("--export", options->exported, "Print a space, or one path in it, as JSON")
      ->type_name("SPACE[:PATH]")
      ->excludes(as_json);
  options->encryption.add_options(*command);
  command->footer(
      "Reads the whole store and runs the same checks as a starting node, without modifying it.\n"
      "Also works on a quarantined store.\n\n"
      "Examples:\n"
      "  rejoin inspect /var/lib/rejoin\n"
      "  rejoin inspect /var/lib/rejoin --export sessions > sessions.json\n"
      "  rejoin inspect /var/lib/rejoin --export sessions:/sessions/s1/list:turns\n\n"
      "Exit codes: 0 intact, 1 the store is corrupt, in use or missing, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_inspect(*options); });
}

}  // namespace rejoin::command
