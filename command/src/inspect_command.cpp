// `rejoin inspect`: what the store of a stopped node holds, and whether it is sound.
#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "command.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/core.h"
#include "rejoin/node/inspect.h"
#include "rejoin/node/time_text.h"
#include "text/units.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

struct InspectOptions {
  std::string directory;
  bool as_json = false;
  std::string exported;  // SPACE or SPACE:PATH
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

void print(const char* kind, const std::vector<node::InspectedSpace>& spaces, std::ostream& out) {
  for (const node::InspectedSpace& inspected : spaces) {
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
        << size_text(inspected.stored_cell_bytes) << ", header "
        << size_text(inspected.header_bytes) << "\n"
        << "  log      " << inspected.log_events << " events and " << inspected.log_deltas
        << " deltas in " << size_text(inspected.log_bytes) << "\n"
        << "  clock\n";
    for (const auto& [replica, sequence] : document.clock()) {
      out << "    " << replica.to_string() << "  " << sequence << "\n";
    }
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
  print("space", store.spaces, out);
  print("system space", store.system_spaces, out);
}

json to_json(const std::vector<node::InspectedSpace>& all) {
  json spaces = json::array();
  for (const node::InspectedSpace& inspected : all) {
    const node::StoredSpace& space = inspected.space;
    const Document& document = space.document;
    json clock = json::object();
    for (const auto& [replica, sequence] : document.clock()) clock[replica.to_string()] = sequence;
    spaces.push_back({{"name", space.name},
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
                      {"log_bytes", inspected.log_bytes}});
  }
  return spaces;
}

json to_json(const node::Inspection& store) {
  return {{"directory", store.directory},
          {"format", store.format},
          {"commits", store.commits},
          {"certain", store.certain},
          {"doubt", store.doubt},
          {"database_bytes", store.database_bytes},
          {"free_bytes", store.free_bytes},
          {"write_ahead_bytes", store.write_ahead_bytes},
          {"spaces", to_json(store.spaces)},
          {"system_spaces", to_json(store.system_spaces)}};
}

int print_export(const node::Inspection& store, const Export& wanted) {
  const bool is_system = node::is_system_space(wanted.space);
  for (const node::InspectedSpace& inspected : is_system ? store.system_spaces : store.spaces) {
    if (inspected.space.name != wanted.space) continue;
    auto subtree = rejoin::to_json(inspected.space.document, wanted.path);
    if (!subtree) return fail(subtree.error());
    std::cout << json_text(*subtree, 2) << std::endl;
    return exit_done;
  }
  std::string names;
  for (const auto& inspected : store.spaces) {
    names += (names.empty() ? "" : ", ") + inspected.space.name;
  }
  return fail("no space \"" + wanted.space + "\" in " + store.directory +
              (names.empty() ? "; the store has no spaces" : "; available spaces: " + names));
}

int run_inspect(const InspectOptions& options) {
  std::optional<Export> wanted;
  if (!options.exported.empty()) wanted = parse_export(options.exported);
  auto store = node::inspect_paged(options.directory);
  if (!store) {
    if (store.error().code != ErrorCode::busy) return fail(store.error());
    return fail(
        options.directory +
        ": the store is in use by a running node; use `rejoin status`, or stop the node first");
  }
  if (wanted) return print_export(*store, *wanted);
  if (options.as_json) {
    std::cout << to_json(*store).dump(2) << std::endl;
  } else {
    print(*store, std::cout);
  }
  return exit_done;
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
