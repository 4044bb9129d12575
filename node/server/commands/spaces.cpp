// Commands that close, drop, delete and repair a space.
#include "server/commands/table.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

json close_space(Request& request) {
  require(request.node().close_space(request.fields.text("space")));
  return {};
}

json drop_space(Request& request) {
  const Fields& fields = request.fields;
  require(
      request.node().drop_space(fields.text("space"), fields.text("peer"), request.time_left()));
  return {};
}

json delete_space(Request& request) {
  const Fields& fields = request.fields;
  require(request.node().delete_space(fields.text("space"), request.time_left(),
                                      fields.text("author")));
  return {};
}

json repair_space(Request& request) {
  const Fields& fields = request.fields;
  require(
      request.node().repair_space(fields.text("space"), fields.text("peer"), request.time_left()));
  return {};
}

}  // namespace

std::vector<Command> space_commands() {
  using declared::timeout;
  return {
      {"close_space", Needs::operate, "Free the memory of a space until it is used again",
       "space: text", "", blocking<close_space>},
      {"drop_space", Needs::everything, "Remove this node's copy of a space that a peer stores",
       "space: text, peer: text, " + timeout, "", blocking<drop_space>},
      {"delete_space", Needs::everything, "Delete a space and its history on all members",
       "space: text, author: text = '', " + timeout, "", blocking<delete_space>},
      {"repair_space", Needs::everything, "Replace the stored data of a space by a peer's copy",
       "space: text, peer: text, " + timeout, "", blocking<repair_space>},
  };
}

}  // namespace rejoin::node
