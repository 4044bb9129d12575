#include "doors/commands/admin_node.h"

#include <unistd.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "doors/commands/admin_values.h"
#include "doors/doors.h"
#include "files/held_files.h"
#include "monitoring/metrics.h"

namespace rejoin::node {

using nlohmann::json;

Result<json> answer_hello(Runtime& runtime, JsonFields& fields) {
  constexpr int protocol = 3;  // grows when commands, fields or operations are added
  if (auto taken = fields.finish(); !taken) return taken.error();
  return json{{"protocol", protocol},
              {"version", REJOIN_VERSION},
              {"name", runtime.options().name},
              {"pid", static_cast<std::int64_t>(::getpid())},
              {"time_ms", time_now().wall_millis}};
}

Result<json> answer_status(Runtime& runtime, JsonFields& fields) {
  if (auto taken = fields.finish(); !taken) return taken.error();
  const NodeOptions& options = runtime.options();
  const StorageStatus storage = runtime.disk().status();
  const transport::KeyTroubles keys = runtime.link_troubles().keys;
  json spaces = json::array(), refused = json::array();
  for (const SpaceStatus& space : runtime.status()) spaces.push_back(space_json(space));
  for (const auto& [reason, last] : keys.refused) refused.push_back(reason);
  json clocks = json::array();
  for (const ClockFlaw& clock : runtime.core().ask(&Core::wrong_clocks, time_now()))
    clocks.push_back(clock.what);
  return json{{"name", options.name},
              {"cluster", options.cluster},
              {"version", REJOIN_VERSION},
              {"pid", static_cast<std::int64_t>(::getpid())},
              {"listen", runtime.network().listen_endpoint()},
              {"directory", options.directory},
              {"metrics", runtime.doors().metrics_address()},
              {"http", runtime.doors().http_url()},
              {"set_aside_store", runtime.set_aside_store()},
              {"storage_error", storage.error},
              {"storage", storage_json(storage)},
              {"wrong_clocks", std::move(clocks)},
              {"repaired_clocks", runtime.core().ask(&Core::repaired_clocks, time_now())},
              {"links_down", runtime.network().links_down()},
              {"keys_unchecked", keys.check},
              {"refused", std::move(refused)},
              {"spaces", std::move(spaces)},
              {"spaces_elsewhere", runtime.core().ask(&Core::spaces_elsewhere)},
              {"counters", counters_json(runtime.core().ask(&Core::counters), core_counter_fields)},
              {"traffic", traffic_json(runtime)}};
}

Result<json> answer_traffic(Runtime& runtime, JsonFields& fields) {
  if (auto taken = fields.finish(); !taken) return taken.error();
  return traffic_json(runtime);
}

Result<json> answer_metrics(Runtime& runtime, JsonFields& fields) {
  if (auto taken = fields.finish(); !taken) return taken.error();
  return json{{"text", metrics_text(runtime)}};
}

Result<json> answer_health(Runtime& runtime, JsonFields& fields) {
  if (auto taken = fields.finish(); !taken) return taken.error();
  const std::vector<std::string> flaws = flaws_of(runtime);
  return json{{"healthy", flaws.empty()}, {"reasons", flaws}, {"remarks", remarks_of(runtime)}};
}

Result<json> answer_stop(Runtime& runtime, JsonFields& fields) {
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (runtime.request_stop()) return json::object();
  return make_error(
      ErrorCode::invalid_argument,
      "this process does not accept stop requests; stop the application that embeds the node");
}

Result<json> answer_link(Runtime& runtime, JsonFields& fields) {
  const std::string peer = fields.string("peer");
  const bool up = fields.boolean("up");
  if (auto taken = fields.finish(); !taken) return taken.error();
  runtime.network().set_link(peer, up);
  return json::object();
}

Result<json> answer_connect(Runtime& runtime, JsonFields& fields) {
  const std::string peer = fields.string("peer");
  const std::string endpoint = fields.string("endpoint");
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (auto connected = runtime.peers().connect(peer, endpoint); !connected)
    return connected.error();
  return json::object();
}

Result<json> answer_members(Runtime& runtime, JsonFields& fields) {
  if (auto taken = fields.finish(); !taken) return taken.error();
  json all = json::array();
  for (const MemberStatus& member : runtime.core().ask(&Core::members)) {
    all.push_back({{"name", member.name},
                   {"endpoint", member.endpoint},
                   {"region", member.region},
                   {"leaf", member.leaf},
                   {"neighbour", member.neighbour},
                   {"life", member.is_watched ? transport::life_name(member.life) : "unknown"}});
  }
  json changes = json::array();
  for (const auto& [time_ms, name, what] : runtime.member_changes().last()) {
    changes.push_back({{"time_ms", time_ms}, {"name", name}, {"what", what}});
  }
  return json{{"members", runtime.options().overlay ? all : json::array()},
              {"all_members", all},
              {"changes", std::move(changes)}};
}

Result<json> answer_best_node(Runtime& runtime, JsonFields& fields) {
  const std::string session = fields.string("session");
  std::optional<std::string> region;
  if (fields.has("region")) region = fields.string("region");
  if (fields.ok() && session.empty()) {
    fields.fail(make_error(ErrorCode::invalid_argument, "\"session\" must not be empty"));
  }
  if (auto taken = fields.finish(); !taken) return taken.error();
  json nodes = json::array();
  for (const AffinityCandidate& node : runtime.nodes_for(session, region)) {
    nodes.push_back({{"name", node.name}, {"region", node.region}});
  }
  if (nodes.empty()) {
    return make_error(ErrorCode::not_found,
                      "no member that accepts connections is known to be alive; keep using "
                      "the current node, and retry later",
                      session);
  }
  return json{{"nodes", std::move(nodes)}};
}

Result<json> answer_remove_member(Runtime& runtime, JsonFields& fields) {
  const std::string member = fields.string("member");
  const std::string author = fields.string("author");
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (auto removed = runtime.peers().remove_member(member, author); !removed)
    return removed.error();
  return json::object();
}

Result<json> answer_hold_files(Runtime& runtime, JsonFields& fields, AdminSession& session) {
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (!session.held_files) {
    auto held = HeldFiles::begin(runtime);
    if (!held) return held.error();
    session.held_files = *std::move(held);
  } else if (auto still = session.held_files->check(); !still) {
    return still.error();
  }
  const NodeOptions& options = runtime.options();
  json files = json::array();
  for (const StoreFile& file : session.held_files->files()) {
    files.push_back({{"name", file.name}, {"bytes", file.bytes}});
  }
  json ephemeral = json::array();
  for (const auto& [name, space] : spaces_of(runtime)) {
    if (!space.durable) ephemeral.push_back(name);
  }
  return json{{"name", options.name},
              {"cluster", options.cluster},
              {"version", REJOIN_VERSION},
              {"directory", std::filesystem::absolute(options.directory).string()},
              {"files", std::move(files)},
              {"ephemeral", std::move(ephemeral)}};
}

}  // namespace rejoin::node
