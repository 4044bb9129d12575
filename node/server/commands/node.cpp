// Commands about the node itself.
#include <unistd.h>

#include <filesystem>

#include "base/counters.h"
#include "base/time_now.h"
#include "rejoin/node/space_names.h"
#include "server/commands/command.h"
#include "server/commands/space_pages.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

template <class Counters, std::size_t count>
json counters_json(const Counters& counters, const CounterField<Counters> (&fields)[count]) {
  json object;
  for (const auto& field : fields) object[field.name] = counters.*field.value;
  return object;
}

json peer_json(const PeerStatus& peer) {
  return {{"name", peer.name},
          {"alive", peer.alive},
          {"idle", peer.idle},
          {"silent_ms", peer.was_heard() ? json(peer.silent_millis) : json()},
          {"lag", peer.lag},
          {"carries", peer.carries},
          {"replica", peer.replica.is_nil() ? json() : json(peer.replica.to_string())},
          {"trouble", peer.trouble},
          {"applied", clock_json(peer.applied)},
          {"durable", clock_json(peer.durable)}};
}

json catch_up_json(const CatchUpStatus& catch_up) {
  constexpr std::array phases{"receiving", "merging", "storing", "waiting_for_disk"};
  return {{"peer", catch_up.peer},
          {"phase", phases.at(static_cast<std::size_t>(catch_up.phase))},
          {"percent", catch_up.percent},
          {"seconds_left", catch_up.seconds_left ? json(*catch_up.seconds_left) : json()},
          {"text", catch_up.to_string()}};
}

json space_json(const SpaceStatus& space) {
  json peers = json::array();
  for (const PeerStatus& peer : space.peers) peers.push_back(peer_json(peer));
  return {{"name", space.name},
          {"durable", space.durable},
          {"dormant", space.dormant},
          {"replica", space.replica.to_string()},
          {"hash", space.hash.to_string()},
          {"clock", clock_json(space.clock)},
          {"durable_clock", clock_json(space.durable_clock)},
          {"token", CausalToken(space.name, space.clock).to_string()},
          {"cells", space.cells},
          {"touches", space.touches},
          {"waiting_events", space.waiting_events},
          {"catch_up", space.catch_up ? catch_up_json(*space.catch_up) : json()},
          {"peers", std::move(peers)}};
}

// Paged like the node's own spaces, with a cursor of its own.
void add_spaces_elsewhere(const NetworkStatus& network, const SpaceQuery& query, json& status) {
  json page = json::object();
  json next;
  for (const auto& [name, peers] : network.spaces_elsewhere) {
    if (query.is_awake_only || name <= query.after || !name.starts_with(query.prefix)) continue;
    if (page.size() == query.limit) {
      next = std::prev(page.end()).key();
      break;
    }
    page[name] = peers;
  }
  status["spaces_elsewhere"] = std::move(page);
  status["next_elsewhere"] = std::move(next);
}

json describe_known_hubs(const NodeHandle& node) {
  json hubs = json::object();
  for (const auto& [name, hub] : node.hubs())
    hubs[name] = {{"endpoint", hub.endpoint}, {"keys", hub.keys}};
  return hubs;
}

const char* const status_fields =
    "name: text, cluster: text, version: text, pid: integer, listen: text, directory: text, "
    "metrics: text, http: text, redis: text, set_aside_store: text, storage_error: text, "
    "storage: {commits: integer, bytes: integer, writing_ms: integer, unwritten_ms: integer, "
    "file_bytes: integer}, wrong_clocks: [text], repaired_clocks: [text], links_down: [text], "
    "keys_unchecked: text, refused: [text], "
    "spaces: [{name: text, durable: boolean, dormant: boolean, replica: text, hash: text, clock: "
    "clock, "
    "durable_clock: clock, token: token, cells: integer, touches: integer, waiting_events: "
    "integer, "
    "catch_up: {peer: text, phase: text, percent: integer, seconds_left: integer | null, text: "
    "text} | null, "
    "peers: [{name: text, alive: boolean, idle: boolean, silent_ms: integer | null, lag: integer, "
    "carries: boolean, replica: text | null, trouble: text, applied: clock, durable: clock}]}], "
    "next: text | null, totals: {awake: integer, dormant: integer}, "
    "spaces_elsewhere: <[text]>, next_elsewhere: text | null, "
    "devices: <integer>, hubs: <{endpoint: text, keys: [text]}>, "
    "counters: <integer>, traffic: <integer>";

json report_status(Request& request) {
  const ServerState& server = request.session.server;
  const NodeHandle& node = request.node();
  const StorageStatus storage = node.storage_status();
  const NetworkStatus network = node.network_status();
  json spaces = json::array();
  const SpaceQuery query = space_query(request);
  json next = visit_spaces(node, query,
                           [&](const SpaceStatus& space) { spaces.push_back(space_json(space)); });
  json status{{"name", node.name()},
              {"cluster", server.options().cluster},
              {"version", REJOIN_VERSION},
              {"pid", ::getpid()},
              {"listen", node.listen_endpoint()},
              {"directory", node.directory()},
              {"metrics", server.metrics_address()},
              {"http", server.http_url()},
              {"redis", server.redis_address()},
              {"set_aside_store", node.set_aside_store()},
              {"storage_error", storage.error},
              {"storage",
               {{"commits", storage.commits},
                {"bytes", storage.bytes},
                {"writing_ms", storage.writing.count() / 1000},
                {"unwritten_ms", storage.unwritten.count() / 1000},
                {"file_bytes", storage.file_bytes}}},
              {"wrong_clocks", network.wrong_clocks},
              {"repaired_clocks", network.repaired_clocks},
              {"links_down", network.links_down},
              {"keys_unchecked", network.keys_unchecked},
              {"refused", network.refused},
              {"spaces", std::move(spaces)},
              {"next", std::move(next)},
              {"totals", totals_json(node.space_counts())},
              {"devices", device_summary(node.devices())},
              {"hubs", describe_known_hubs(request.node())},
              {"counters", counters_json(node.counters(), core_counter_fields)},
              {"traffic", counters_json(node.traffic(), traffic_counter_fields)}};
  add_spaces_elsewhere(network, query, status);
  return status;
}

Response say_hello(Request& request) {
  constexpr int protocol = 7;  // grows when commands, request fields or operations are added
  return json{{"protocol", protocol},
              {"version", REJOIN_VERSION},
              {"name", request.node().name()},
              {"pid", ::getpid()},
              {"time_ms", time_now().wall_millis}};
}

Response count_traffic(Request& request) {
  return counters_json(request.node().traffic(), traffic_counter_fields);
}

json report_metrics(Request& request) { return {{"text", request.session.server.metrics()}}; }

json report_health(Request& request) {
  const std::vector<std::string> flaws = request.node().health();
  return {
      {"healthy", flaws.empty()}, {"reasons", flaws}, {"remarks", request.node().health_remarks()}};
}

Response stop_process(Request& request) {
  if (request.session.server.request_stop()) return json();
  refuse(ErrorCode::invalid_argument,
         "this process does not accept stop requests; stop the application that embeds the node");
}

Response set_link(Request& request) {
  request.node().set_link(request.fields.text("peer"), request.fields.boolean("up"));
  return json();
}

json connect_peer(Request& request) {
  require(request.node().connect(request.fields.text("peer"), request.fields.text("endpoint")));
  return {};
}

json remove_member(Request& request) {
  require(
      request.node().remove_member(request.fields.text("member"), request.fields.text("author")));
  return {};
}

json merge_cluster(Request& request) {
  require(request.node().merge_cluster(request.fields.text("peer"), request.fields.text("author")));
  return {};
}

// Whether this node has every change to the member list that a reachable peer has reported.
bool has_current_members(Request& request) {
  const SpaceStatus status = require(request.node().space(members_space)).status();
  return std::ranges::all_of(status.peers, [&](const PeerStatus& peer) {
    return !peer.alive || status.clock.includes(peer.durable);
  });
}

json list_members_and_changes(Request& request) {
  json all = json::array();
  for (const MemberStatus& member : request.node().all_members()) {
    all.push_back({{"name", member.name},
                   {"endpoint", member.endpoint},
                   {"region", member.region},
                   {"leaf", member.leaf},
                   {"neighbour", member.neighbour},
                   {"life", member.is_watched ? transport::life_name(member.life) : "unknown"}});
  }
  json changes = json::array();
  for (const auto& [time_ms, name, what] : request.node().member_changes()) {
    changes.push_back({{"time_ms", time_ms}, {"name", name}, {"what", what}});
  }
  return {{"members", request.session.server.options().overlay ? all : json::array()},
          {"all_members", all},
          {"current", has_current_members(request)},
          {"devices", device_summary(request.node().devices())},
          {"changes", std::move(changes)}};
}

Response wait_for_members(Request& request) {
  constexpr std::chrono::milliseconds poll_interval{50};
  const ClientSession& session = request.session;
  const auto run_round = [&, since = time_now().monotonic] {
    return session.server.run_stability_round(request.space().name(), since);
  };
  for (;;) {
    auto outcome = co_await session.connection.on_pool(run_round);
    const std::vector<std::string> absent = require(std::move(outcome));
    if (absent.empty() || steady_now() >= request.deadline || session.is_abandoned())
      co_return json{{"absent", absent}, {"token", request.space().token().to_string()}};
    if (session.is_cut_short()) refuse(ErrorCode::closed, stopping_message);
    co_await session.sleep_until(steady_now() + poll_interval);
  }
}

json rank_nodes(Request& request) {
  const std::string& session = request.fields.text("session");
  if (session.empty()) refuse(ErrorCode::invalid_argument, "\"session\" must not be empty");
  json response;
  for (const auto& node :
       request.node().nodes_for(session, request.fields.optional<std::string>("region"))) {
    response["nodes"].push_back({{"name", node.name}, {"region", node.region}});
  }
  if (!response.is_null()) return response;
  refuse(ErrorCode::not_found,
         "no member that accepts connections is known to be alive; keep using the current node, "
         "and retry later",
         session);
}

json hold_store_files(Request& request) {
  std::unique_ptr<HeldFiles>& held = request.session.held_files;
  if (held) require(held->check());
  if (!held) held = require(request.node().hold_files());
  json files = json::array();
  for (const StoreFile& file : held->files())
    files.push_back({{"name", file.name}, {"bytes", file.bytes}});
  json ephemeral = json::array();
  for (const auto& [name, space] : request.node().awake_spaces()) {
    if (!space.durable) ephemeral.push_back(name);
  }
  return {{"name", request.node().name()},
          {"cluster", request.session.server.options().cluster},
          {"version", REJOIN_VERSION},
          {"directory", std::filesystem::absolute(request.node().directory()).string()},
          {"files", std::move(files)},
          {"ephemeral", std::move(ephemeral)},
          {"encrypts_backups", request.session.server.encrypts_backups()}};
}

}  // namespace

std::vector<Command> node_commands() {
  std::string traffic;
  for (const auto& field : traffic_counter_fields) traffic.append(field.name).append(": integer, ");
  return {
      {"hello", Needs::token, "Return the node's name and version", "",
       "protocol: integer, version: text, name: text, pid: integer, time_ms: integer", say_hello},
      {"status", Needs::operate, "Show the node's spaces and the replication state of its peers",
       declared::space_page, status_fields, blocking<report_status>},
      {"traffic", Needs::operate, "Show message and byte counters", "", traffic, count_traffic},
      {"metrics", Needs::operate, "Return the metrics in Prometheus text format", "", "text: text",
       blocking<report_metrics>},
      {"health", Needs::operate, "Report whether the node is healthy and, if not, why", "",
       "healthy: boolean, reasons: [text], remarks: [text]", blocking<report_health>},
      {"stop", Needs::everything, "Shut down the process cleanly", "", "", stop_process},
      {"link", Needs::everything, "Disable or restore the link to a peer",
       "peer: text, up: boolean", "", set_link},
      {"connect", Needs::everything, "Connect to a peer", "peer: text, endpoint: text", "",
       blocking<connect_peer>},
      {"members", Needs::operate, "List the cluster's members and their liveness", "",
       "all_members: [member], members: [member], current: boolean, "
       "changes: [{time_ms: integer, name: text, what: text}], devices: <integer>",
       blocking<list_members_and_changes>},
      {"wait_members", Needs::operate,
       "Wait until all members have this node's writes, and it has theirs",
       "space: text, " + declared::timeout, "absent: [text], token: token", wait_for_members},
      {"best_node", Needs::token, "Rank the nodes by their affinity for a session",
       "session: text, region?: text", "nodes: [{name: text, region: text}]", blocking<rank_nodes>},
      {"remove_member", Needs::everything, "Remove a member from the cluster",
       "member: text, author: text = ''", "", blocking<remove_member>},
      {"merge_cluster", Needs::everything, "Merge this cluster with one that it has refused",
       "peer: text, author: text = ''", "", blocking<merge_cluster>},
      {"hold_files", Needs::owner, "Keep the store's files unchanged while a backup copies them",
       "",
       "name: text, cluster: text, version: text, directory: text, files: [{name: text, bytes: "
       "integer}], ephemeral: [text], encrypts_backups: boolean",
       blocking<hold_store_files>},
  };
}

}  // namespace rejoin::node
