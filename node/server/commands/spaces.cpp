// Commands that close, drop, delete and repair a space.
#include "rejoin/node/space_names.h"
#include "server/commands/command.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

json close_space(Request& request) {
  require(request.node().close_space(request.fields.text("space")));
  return {};
}

Response run_slow_operation(Request& request, SlowJobs::Work work) {
  ClientSession& session = request.session;
  const Status outcome = co_await session.run_slow_job(request.deadline, std::move(work));
  require(outcome);
  co_return json();
}

Response drop_space(Request& request) {
  const Fields& fields = request.fields;
  return run_slow_operation(
      request, [node = request.node(), space = fields.text("space"), peer = fields.text("peer"),
                discard = fields.boolean("discard")](std::chrono::milliseconds time_left) mutable {
        return node.drop_space(space, peer, time_left, discard);
      });
}

Response repair_space(Request& request) {
  const Fields& fields = request.fields;
  return run_slow_operation(
      request, [node = request.node(), space = fields.text("space"),
                peer = fields.text("peer")](std::chrono::milliseconds time_left) mutable {
        return node.repair_space(space, peer, time_left);
      });
}

Response delete_space(Request& request) {
  const Fields& fields = request.fields;
  const Status deleted =
      request.node().delete_space(fields.text("space"), {}, fields.text("author"));
  if (deleted) co_return json();
  if (deleted.error().code != ErrorCode::timeout) require(deleted);
  const Space members = require(request.node().space(members_space));
  const WaitCondition recorded{WaitCondition::Kind::durable, members.token().clock()};
  const Status outcome = co_await request.session.wait(members, recorded, request.deadline);
  require(outcome);
  co_return json();
}

}  // namespace

std::vector<Command> space_commands() {
  using declared::timeout;
  return {
      {"close_space", Needs::operate, "Free the memory of a space until it is used again",
       "space: text", "", blocking<close_space>},
      {"drop_space", Needs::everything, "Remove this node's copy of a space that a peer stores",
       "space: text, peer: text, discard: boolean = false, " + timeout, "", drop_space},
      {"delete_space", Needs::everything, "Delete a space and its history on all members",
       "space: text, author: text = '', " + timeout, "", delete_space},
      {"repair_space", Needs::everything, "Replace the stored data of a space by a peer's copy",
       "space: text, peer: text, " + timeout, "", repair_space},
  };
}

}  // namespace rejoin::node
