#include "server/requests/reply.h"

#include <utility>

#include "rejoin/crdt/json.h"

namespace rejoin::node {

nlohmann::json error_json(const Error& error) {
  nlohmann::json all = {
      {"code", to_string(error.code)}, {"message", error.message}, {"where", error.where}};
  if (error.retryable) all["retryable"] = *error.retryable;
  return all;
}

nlohmann::json reply_json(Reply reply) {
  const bool is_ok = reply.is_ok();
  nlohmann::json all = std::move(reply.fields);
  all["ok"] = is_ok;
  if (!reply.id.is_null()) all["id"] = std::move(reply.id);
  if (!reply.commit) return all;
  all["token"] = std::move(reply.commit->token);
  nlohmann::json& dot = all["dot"];
  if (reply.commit->dot.sequence == 0) return all;
  dot["replica"] = reply.commit->dot.replica.to_string();
  dot["sequence"] = reply.commit->dot.sequence;
  return all;
}

std::string reply_line(Reply reply) {
  std::string line;
  line.reserve(256);
  if (!reply.fields.is_null() || !reply.commit || reply.commit->dot.sequence == 0) {
    append_json_text(line, reply_json(std::move(reply)));
    line += '\n';
    return line;
  }
  // The reply to a plain write. As a JSON tree it would cost nearly as much as the transaction.
  // Neither a replica id nor a token contains characters that JSON escapes.
  const auto& [dot, token] = *reply.commit;
  line.append(R"({"dot":{"replica":")").append(dot.replica.to_string());
  line.append(R"(","sequence":)").append(std::to_string(dot.sequence)).append("},");
  if (!reply.id.is_null()) {
    append_json_text(line.append(R"("id":)"), reply.id);
    line += ',';
  }
  line.append(R"("ok":true,"token":")").append(token).append("\"}\n");
  return line;
}

std::string refusal_line(std::string_view code, std::string_view message) {
  return json_text(
             {{"ok", false}, {"error", {{"code", code}, {"message", message}, {"where", ""}}}}) +
         '\n';
}

}  // namespace rejoin::node
