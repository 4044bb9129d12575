#include "doors/commands/admin_values.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/cancellation.h"
#include "doors/requests/clock_json.h"

namespace rejoin::node {

using nlohmann::json;

namespace {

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

}  // namespace

json error_json(const Error& error) {
  return {{"code", to_string(error.code)}, {"message", error.message}, {"where", error.where}};
}

json dot_json(const Dot& dot) {
  if (dot.sequence == 0) return nullptr;
  json named;  // member by member: a list in braces makes an array of each first
  named["replica"] = dot.replica.to_string();
  named["sequence"] = dot.sequence;
  return named;
}

json traffic_json(Runtime& runtime) {
  return counters_json(runtime.network().traffic(), traffic_counter_fields);
}

json storage_json(const StorageStatus& storage) {
  using std::chrono::duration_cast;
  using std::chrono::milliseconds;
  return {{"commits", storage.commits},
          {"bytes", storage.bytes},
          {"writing_ms", duration_cast<milliseconds>(storage.writing).count()},
          {"unwritten_ms", duration_cast<milliseconds>(storage.unwritten).count()},
          {"file_bytes", storage.file_bytes}};
}

json space_json(const SpaceStatus& space) {
  json peers = json::array();
  for (const PeerStatus& peer : space.peers) peers.push_back(peer_json(peer));
  return {{"name", space.name},
          {"durable", space.durable},
          {"replica", space.replica.to_string()},
          {"hash", space.hash.to_string()},
          {"clock", clock_json(space.clock)},
          {"durable_clock", clock_json(space.durable_clock)},
          {"token", CausalToken(space.name, space.clock).to_string()},
          {"cells", space.cells},
          {"touches", space.touches},
          {"waiting_events", space.waiting_events},
          {"peers", std::move(peers)}};
}

// ---- What is asked ----

CausalToken token_of(JsonFields& fields, const char* key) {
  const std::string text = fields.string(key);
  if (!fields.ok()) return {};
  auto token = CausalToken::parse(text);
  if (token) return *std::move(token);
  fields.fail(token.error());
  return {};
}

Dot dot_of(JsonFields& fields) {
  JsonFields parts(fields.any("dot"), "dot");
  const std::string replica = parts.string("replica");
  const std::int64_t sequence = parts.integer("sequence");
  if (auto taken = parts.finish(); !taken) fields.fail(taken.error());
  if (!fields.ok()) return {};
  auto id = ReplicaId::parse(replica);
  if (id && sequence > 0) return Dot{*id, static_cast<Sequence>(sequence)};
  fields.fail(make_error(ErrorCode::invalid_argument,
                         "\"dot\" is not valid; pass the dot that a write returned"));
  return {};
}

Status wait_for_client(Runtime& runtime, const std::string& space, Goal goal,
                       std::chrono::milliseconds timeout) {
  goal.cancellation = thread_cancellation();
  return runtime.wait(space, goal, timeout);
}

Goal safety_of(JsonFields& fields) {
  JsonFields parts(fields.any("wait"), "wait");
  Goal goal;
  if (parts.has("peers")) {
    goal.kind = Goal::Kind::on_peers;
    const std::int64_t count = parts.integer("peers");
    if (count < 0)
      parts.fail(make_error(ErrorCode::invalid_argument, "wait: peers must not be negative"));
    goal.count = static_cast<std::size_t>(std::max<std::int64_t>(count, 0));
  } else if (parts.has("peer")) {
    goal.kind = Goal::Kind::on_peer;
    goal.peer = parts.string("peer");
  } else if (parts.boolean("durable")) {
    goal.kind = Goal::Kind::durable;
  } else {
    parts.fail(make_error(ErrorCode::invalid_argument, "wait: durable can only be true"));
  }
  if (auto taken = parts.finish(); !taken) fields.fail(taken.error());
  return goal;
}

std::map<std::string, SpaceOptions> spaces_of(const Runtime& runtime) {
  std::map<std::string, SpaceOptions> spaces;
  const auto core = runtime.core().read();
  for (const std::string& name : shown_spaces(*core)) spaces[name] = *core->space_options(name);
  return spaces;
}

std::string open_space_of(Runtime& runtime, JsonFields& fields) {
  std::string space = fields.string("space");
  if (fields.ok() && !runtime.core().ask(&Core::has_space, space)) {
    fields.fail(make_error(ErrorCode::not_found, "no space \"" + space + "\" is open here"));
  }
  return space;
}

NamedPath named_path_of(JsonFields& fields) {
  auto path = NamedPath::parse(fields.string("path"));
  if (path) return *std::move(path);
  if (fields.ok()) fields.fail(path.error());
  return {};
}

}  // namespace rejoin::node
