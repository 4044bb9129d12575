// Commands that close, drop, delete and repair a space.
#include "server/commands/command.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

json close_space(Request& request) {
  require(request.node().close_space(request.fields.text("space")));
  return {};
}

template <auto operation>
Response run_with_peer(Request& request) {
  SlowJobs::Work work =
      [node = request.node(), space = request.fields.text("space"),
       peer = request.fields.text("peer")](std::chrono::milliseconds time_left) mutable {
        return (node.*operation)(space, peer, time_left);
      };
  ClientSession& session = request.session;
  const Status outcome = co_await session.run_slow_job(request.deadline, std::move(work));
  require(outcome);
  co_return json();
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
       "space: text, peer: text, " + timeout, "", run_with_peer<&NodeHandle::drop_space>},
      {"delete_space", Needs::everything, "Delete a space and its history on all members",
       "space: text, author: text = '', " + timeout, "", delete_space},
      {"repair_space", Needs::everything, "Replace the stored data of a space by a peer's copy",
       "space: text, peer: text, " + timeout, "", run_with_peer<&NodeHandle::repair_space>},
  };
}

}  // namespace rejoin::node
