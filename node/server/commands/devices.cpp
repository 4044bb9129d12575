// Commands about a hub's devices, and about the offline writes that they could not merge.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "rejoin/crdt/held_writes.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/space_names.h"
#include "server/commands/command.h"
#include "server/commands/commit.h"
#include "server/commands/space_pages.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::int64_t invitation_millis_max = std::int64_t{366} * 24 * 3600 * 1000;

const char* state_name(const DeviceStatus& device) {
  return device_state_names[static_cast<std::size_t>(device.state)];
}

// The devices that need attention most come first. They arrive in the order of their names.
void sort_devices(std::vector<DeviceStatus>& devices, const std::string& key) {
  const auto since = [](const DeviceStatus& device) {
    return device.since_millis == 0 ? UINT64_MAX : device.since_millis;
  };
  std::ranges::stable_sort(devices, [&](const DeviceStatus& a, const DeviceStatus& b) {
    if (key == "lag") return a.lag > b.lag;
    if (key == "since") return since(a) < since(b);
    return key == "state" && std::pair(a.state, since(a)) < std::pair(b.state, since(b));
  });
}

json list_devices(Request& request) {
  const Fields& fields = request.fields;
  const std::size_t limit = request.limit();
  std::vector<DeviceStatus> devices = request.node().devices();
  json response{{"summary", device_summary(devices)}, {"devices", json::array()}};
  const std::optional<std::string> state = fields.optional<std::string>("state");
  std::erase_if(devices, [&](const DeviceStatus& device) {
    return (state && *state != state_name(device)) || !matches(fields.text("names"), device.name);
  });
  sort_devices(devices, fields.text("sort"));
  response["matching"] = devices.size();
  devices.resize(std::min(devices.size(), limit));
  for (const DeviceStatus& device : devices) {
    response["devices"].push_back(
        {{"name", device.name},
         {"state", state_name(device)},
         {"hub", device.hub},
         {"since_ms", device.since_millis == 0 ? json() : json(device.since_millis)},
         {"lag", device.lag},
         {"reason", device.reason},
         {"reported_ms", device.reported_millis == 0 ? json() : json(device.reported_millis)},
         {"unsent", device.unsent},
         {"held", device.held},
         {"problems", device.problems}});
  }
  return response;
}

json invite_device(Request& request) {
  const std::int64_t millis = request.fields.integer("valid_ms");
  if (millis < 1 || millis > invitation_millis_max) {
    refuse(ErrorCode::invalid_argument, "a token must be valid for between 1 ms and 366 days");
  }
  return {{"token", require(request.node().invite_device_as(
                        request.fields.text("name"), request.fields.text("alias"),
                        std::chrono::milliseconds(millis), request.fields.text("author")))}};
}

json revoke_device(Request& request) {
  require(request.node().revoke_device(request.fields.text("name"), request.fields.text("author")));
  return {};
}

json remove_device(Request& request) {
  require(request.node().remove_device(request.fields.text("name"), request.fields.text("author")));
  return {};
}

void add_replicated_held_writes(const Result<Space>& space, std::vector<HeldWrite>& writes) {
  if (!space) return;
  std::vector<HeldWrite> more;
  space->read([&](const Document& document) { more = held_writes(document); });
  std::ranges::move(more, std::back_inserter(writes));
}

// Reading a space wakes it, so a request examines only one page of them.
json list_held_writes(Request& request) {
  const std::size_t limit = request.limit();
  const std::string& pattern = request.fields.text("spaces");
  const auto after = request.fields.optional<std::string>("after");
  const std::size_t star = pattern.find('*');
  const SpaceQuery query{
      .patterns = {star == std::string::npos ? pattern : pattern.substr(0, star + 1)},
      .after = after.value_or(""),
      .limit = after ? default_spaces_per_page : unpaged_limit(request.node())};
  json held = json::array();
  std::size_t total = 0;
  json next = visit_spaces(request.node(), query, [&](const SpaceStatus& status) {
    const std::string& name = status.name;
    if (!matches(pattern, name)) return;
    std::vector<HeldWrite> writes = request.node().local_held_writes(name);
    if (status.cells > 0) add_replicated_held_writes(request.node().space(name), writes);
    for (const HeldWrite& write : writes) {
      if (++total > limit) continue;
      held.push_back({{"space", name},
                      {"id", write.id},
                      {"path", write.path.to_string()},
                      {"reason", to_string(write.reason)},
                      {"node", write.node},
                      {"time_ms", write.held_at.time_since_epoch().count()},
                      {"value", require(parse_json(write.json))}});
    }
  });
  return {{"held", std::move(held)}, {"matching", total}, {"next", std::move(next)}};
}

template <Status (*resolve)(Transaction&, const std::string&)>
Response resolve_held_write(Request& request) {
  RequestedCommit commit(request);
  Receipt receipt;
  const auto write = [&] {
    receipt = require(request.space().transact(commit.options(), [&](Transaction& transaction) {
      return resolve(transaction, request.fields.text("write"));
    }));
    return json();
  };
  co_await request.session.connection.on_pool(write);
  co_return co_await commit.respond(receipt);
}

// A device keeps the held writes of a read-only space outside of it.
Response discard_held(Request& request) {
  const auto discard_local = [&] {
    const Status done = request.node().discard_local_held_write(request.fields.text("space"),
                                                                request.fields.text("write"));
    if (!done && done.error().code == ErrorCode::not_found) return json();
    require(done);
    request.succeed_when_durable(require(request.node().space(local_space)));
    return json{{"dot", nullptr}, {"token", request.space().token().to_string()}};
  };
  json response = co_await request.session.connection.on_pool(discard_local);
  if (!response.is_null()) co_return response;
  co_return co_await resolve_held_write<discard_held_write>(request);
}

}  // namespace

json device_summary(const std::vector<DeviceStatus>& devices) {
  json summary = json::object();
  for (const DeviceStatus& device : devices) {
    summary[state_name(device)] = summary.value(state_name(device), 0) + 1;
  }
  return summary;
}

std::vector<Command> device_commands() {
  using namespace declared;
  const std::string state = "'behind' | 'offline' | 'invited' | 'revoked' | 'elsewhere' | 'synced'";
  const std::string held_write = "space: text, write: text, " + commit;
  return {
      {"devices", Needs::operate, "List a hub's devices, and why some are behind",
       "names: text = '*', state?: " + state +
           ", sort: 'state' | 'name' | 'since' | 'lag' = 'state', " + limit,
       "summary: <integer>, matching: integer, devices: [{name: text, state: " + state +
           ", hub: text, since_ms: integer | null, lag: integer, reason: text, reported_ms: "
           "integer | null, unsent: integer, held: integer, problems: [text]}]",
       blocking<list_devices>},
      {"invite_device", Needs::everything, "Create a single-use token with which a device enrols",
       "name: text, valid_ms: integer = 3600000, author: text = '', alias: text = ''",
       "token: text", blocking<invite_device>},
      {"revoke_device", Needs::everything, "Make all hubs refuse a device",
       "name: text, author: text = ''", "", blocking<revoke_device>},
      {"remove_device", Needs::everything, "Revoke a device, and take it off the list",
       "name: text, author: text = ''", "", blocking<remove_device>},
      {"held", Needs::everything, "List the writes that could not be merged",
       "spaces: text = '*', " + limit + "after?: text",
       "matching: integer, held: [{space: text, id: text, path: path, reason: 'entry_expired' | "
       "'counter_reset' | 'element_removed' | 'diverged' | 'lost_by_hubs', node: text, time_ms: "
       "integer, value: json}], next: text | null",
       blocking<list_held_writes>},
      {"reapply_held", Needs::everything, "Apply a held write at its path", held_write, committed,
       resolve_held_write<reapply_held_write>},
      {"discard_held", Needs::everything, "Delete a held write", held_write, committed,
       discard_held},
  };
}

}  // namespace rejoin::node
