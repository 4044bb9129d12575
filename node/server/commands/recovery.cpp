// Commands with which an operator lets nodes in again, or uses escrow rights that may be spent.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "rejoin/crdt/name_mark.h"
#include "rejoin/crdt/types/map.h"
#include "rejoin/node/counter_path.h"
#include "server/commands/command.h"
#include "server/commands/commit.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

json confirm_restore(Request& request) {
  require(request.node().confirm_restore(request.fields.boolean("release_rights")));
  return {};
}

json admit_member(Request& request) {
  require(
      request.node().admit_member(request.fields.text("member"), request.fields.text("author")));
  return {};
}

// A replacement has the name of the node that is gone, and may hold rights too.
void refuse_running(Request& request, const std::string& name) {
  const auto is_connected = [&](const DeviceStatus& device) {
    using State = DeviceStatus::State;
    return device.name == name && (device.state == State::synced || device.state == State::behind ||
                                   device.state == State::elsewhere);
  };
  const auto is_alive = [&](const PeerStatus& peer) { return peer.name == name && peer.alive; };
  if (std::ranges::any_of(request.node().devices(), is_connected) ||
      std::ranges::any_of(request.space().status().peers, is_alive)) {
    refuse(ErrorCode::invalid_argument,
           "a node with this name is running; to reclaim the rights of its predecessor, specify "
           "that replica id",
           name);
  }
}

Result<std::int64_t> reclaim_from(BoundedCounterRef counter, const std::string& holder) {
  std::int64_t total = 0;
  std::string others;
  for (const auto& [id, rights] : counter.holders()) {
    if (counter.owns(id)) continue;
    if (holder == id.to_string() || holder == id.short_name() || has_name_mark(id, holder)) {
      REJOIN_TRY_ASSIGN(const std::int64_t taken, counter.reclaim(id));
      total += taken;
    } else {
      others +=
          (others.empty() ? "; " : ", ") + id.short_name() + " holds " + std::to_string(rights);
    }
  }
  if (total > 0) return total;
  return make_error(ErrorCode::not_found, "this holder has no rights to reclaim" + others, holder);
}

Response reclaim_rights(Request& request) {
  RequestedCommit commit(request);
  const Path path = request.fields.path(Type::bounded_counter);
  const std::string& holder = request.fields.text("holder");
  require(check_counter_path(path));
  Receipt receipt;
  std::int64_t reclaimed = 0;
  const auto write = [&] {
    refuse_running(request, holder);
    receipt =
        require(request.space().transact(commit.options(), [&](Transaction& transaction) -> Status {
          MapRef parent = transaction.root().at(path.parent());
          REJOIN_TRY_ASSIGN(
              reclaimed,
              reclaim_from(parent.bounded_counter(path.steps().back().key.as_string()), holder));
          return {};
        }));
    return json();
  };
  co_await request.session.connection.on_pool(write);
  json response = co_await commit.respond(receipt);
  response["reclaimed"] = reclaimed;
  co_return response;
}

json reclaim_ownership(Request& request) {
  require(request.space().reclaim_ownership());
  request.succeed_when_durable(request.space());
  return {};
}

}  // namespace

std::vector<Command> recovery_commands() {
  using namespace declared;
  return {
      {"admit_member", Needs::everything, "Let a removed member join the cluster again",
       "member: text, author: text = ''", "", blocking<admit_member>},
      {"confirm_restore", Needs::everything,
       "After a restore, let a hub admit devices, or stop waiting for other nodes",
       "release_rights: boolean = false", "", blocking<confirm_restore>},
      {"reclaim_rights", Needs::everything,
       "Take the escrow rights of a node that is gone, at the risk of overspending",
       "space: text, path: path, holder: text, " + commit, committed + "reclaimed: integer",
       reclaim_rights},
      {"reclaim_ownership", Needs::everything,
       "Take a space from an owner that is gone, at the risk of repeating its exclusive writes",
       "space: text", "", blocking<reclaim_ownership>},
  };
}

}  // namespace rejoin::node
