#include "doors/admin_writes.h"

#include <chrono>
#include <exception>
#include <utility>

#include "doors/admin_commands.h"
#include "doors/commands/admin_values.h"
#include "doors/operations/guarded_write.h"
#include "doors/requests/plain_write.h"
#include "runtime/runtime.h"

namespace rejoin::node {
namespace {

// No further write begins when the answer to the first has been held for so long.
constexpr std::chrono::milliseconds answers_held_max{10};

// Takes the first line off where it is one.
bool take_plain_write(std::string_view& lines, PlainWrite& write) {
  const std::size_t end = lines.find('\n');
  try {
    if (end == std::string_view::npos || !read_plain_write(lines.substr(0, end), write))
      return false;
  } catch (const std::exception&) {  // out of memory
    return false;
  }
  lines.remove_prefix(end + 1);
  return true;
}

Result<Committed> commit_plain_write(Runtime& runtime, const PlainWrite& write,
                                     GuardedWrite& guarded) {
  try {
    if (!write.once.is_null()) {
      auto call = call_of(write.once);
      if (!call) return call.error();
      guarded.call = *std::move(call);
    }
    return runtime.transact(write.space, write.author, write.note, std::ref(guarded));
  } catch (const std::exception& error) {  // of the JSON library, or out of memory
    return make_error(ErrorCode::invalid_argument, error.what());
  }
}

// Neither a replica's id nor a token has anything that JSON escapes.
void append_answer(std::string& said, const PlainWrite& write, Result<Committed> committed,
                   GuardedWrite& guarded) {
  if (!committed) {
    said.append(R"({"error":)").append(admin_line(error_json(committed.error())));
  } else if (!committed->event && !guarded.is_repeated) {
    said.append(R"({"dot":null)");
  } else {
    const Dot dot = guarded.is_repeated ? guarded.done.event : committed->event->id();
    said.append(R"({"dot":{"replica":")").append(dot.replica.to_string());
    said.append(R"(","sequence":)").append(std::to_string(dot.sequence)).append("}");
  }
  if (!write.id.is_null()) said.append(R"(,"id":)").append(admin_line(write.id));
  if (committed) {
    const CausalToken token(write.space, std::move(committed->clock));
    said.append(R"(,"ok":true)");
    if (guarded.is_repeated) said.append(R"(,"repeated":true)");
    if (OperationResults& results = guarded.done.results; !results.empty()) {
      said.append(R"(,"results":)").append(admin_line(results_json(std::move(results))));
    }
    said.append(R"(,"token":")").append(token.to_string()).append("\"}\n");
  } else {
    said.append(R"(,"ok":false)").append("}\n");
  }
}

}  // namespace

std::string answer_plain_writes(Runtime& runtime, std::string_view& lines) {
  std::string said;
  const auto due = std::chrono::steady_clock::now() + answers_held_max;
  for (PlainWrite write; take_plain_write(lines, write);) {
    GuardedWrite guarded{write.operations};
    Result<Committed> committed = commit_plain_write(runtime, write, guarded);
    append_answer(said, write, std::move(committed), guarded);
    if (std::chrono::steady_clock::now() >= due) break;
  }
  return said;
}

}  // namespace rejoin::node
