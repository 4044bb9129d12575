// The commands `threads` and `thread`, which show the conversations of the framework adapters.
#include <algorithm>
#include <charconv>
#include <set>

#include "host/paging.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/types/map_walk.h"
#include "server/commands/command.h"
#include "server/threads/adapters.h"

namespace rejoin::node {

namespace threads {
namespace {

using nlohmann::json;

constexpr std::chrono::milliseconds listing_a_request{100};
constexpr std::size_t names_a_look = 64;
constexpr std::size_t preview_bytes = 160;
constexpr std::size_t pending_window = 50;  // the last messages, in which open calls are looked for
constexpr std::size_t pending_max = 100;
constexpr std::size_t messages_max = 1000;

Source source_for(Request& request) {
  // A decoded value takes a few times its size, and a request is limited to memory_max / 256.
  const std::size_t bytes_max =
      std::min(limits::value_bytes_max, 16 * request.session.server.request_bytes_max());
  return {request.space(), request.session.caller.get(), bytes_max};
}

// The fields that identify a thread. `scope` has the other names in its path, such as app and user.
json thread_identity(const Adapter& adapter, const Path& path) {
  json scope = json::array();
  for (std::size_t i = 0; i + 1 < path.depth(); ++i) {
    if (adapter.pattern[i] == "*") scope.push_back(path.steps()[i].key.contents());
  }
  return {{"path", path.to_string()},
          {"adapter", adapter.name},
          {"scope", std::move(scope)},
          {"thread", path.steps().back().key.contents()}};
}

std::vector<ToolCall> pending_in(const Thread& thread, const Page& last) {
  std::vector<ToolCall> pending = thread.interrupts;
  for (ToolCall& call : open_calls(last.messages)) pending.push_back(std::move(call));
  std::ranges::stable_partition(pending, &ToolCall::is_approval);
  if (pending.size() > pending_max) pending.resize(pending_max);
  return pending;
}

json call_json(const ToolCall& call) {
  return {{"id", call.id},
          {"name", call.name},
          {"arguments", call.arguments},
          {"approval", call.is_approval}};
}

json message_json(const Message& message) {
  json one{{"role", message.role}, {"text", message.text}};
  for (const auto& [key, text] : {std::pair{"id", &message.id},
                                  {"name", &message.name},
                                  {"answers", &message.answers},
                                  {"follows", &message.follows}}) {
    if (!text->empty()) one[key] = *text;
  }
  if (message.time_ms != 0) one["time_ms"] = message.time_ms;
  for (const ToolCall& call : message.calls) one["calls"].push_back(call_json(call));
  return one;
}

// Visits the threads in the order of their paths. For a caller that is limited to some paths, it
// never looks at a name outside them, so neither the cursor nor the size of a page reveals one.
class ThreadListing {
 public:
  explicit ThreadListing(Request& request)
      : request_(request),
        caller_(request.session.caller.get()),
        is_exact_(request.fields.has("thread")),
        prefix_(request.fields.text(is_exact_ ? "thread" : "prefix")),
        only_pending_(request.fields.boolean("pending")),
        limit_(std::min(request.limit(), messages_max)) {
    if (is_exact_ && request.fields.has("prefix"))
      request.fields.fail("prefix", R"(cannot be combined with "thread")");
    if (request.fields.has("cursor")) cursor_ = require(Path::parse(request.fields.text("cursor")));
    if (!caller_) return;
    for (const std::string& path : caller_->rule().paths) rule_.push_back(*Path::parse(path));
  }

  json page() && {
    bool is_complete = true;
    for (const Adapter& adapter : adapters()) {
      if (is_complete) is_complete = visit_children(adapter, Path());
    }
    return {{"threads", std::move(found_)},
            {"next", is_complete ? json() : json(visited_.to_string())}};
  }

 private:
  // The names in a map, from `from` on, that may lead to a thread. There may be more.
  std::vector<std::string> names_in(const Path& map, std::string_view prefix,
                                    const std::string& from) const {
    std::set<std::string> names;
    if (!caller_ || caller_->reaches(map)) {
      request_.space().read([&](const Document& document) {
        for (Child& child : children_from(document.root().at(map), prefix, from, names_a_look))
          names.insert(std::move(child.name));
      });
    } else {
      for (const Path& allowed : rule_) {
        if (allowed.depth() <= map.depth() || !allowed.starts_with(map)) continue;
        const std::string_view name = allowed.steps()[map.depth()].key.contents();
        if (name >= from && name.starts_with(prefix)) names.emplace(name);
      }
    }
    return {names.begin(), names.end()};
  }

  // These return false when the page is full.
  bool visit_children(const Adapter& adapter, const Path& map) {
    const std::size_t depth = map.depth();
    std::string from;
    if (cursor_.depth() > depth && cursor_.starts_with(map)) {
      from = cursor_.steps()[depth].key.contents();
      if (cursor_.depth() == depth + 1) from += '\0';  // it has been visited completely
    }
    if (const std::string_view name = adapter.pattern[depth]; name != "*")
      return name < from || visit_children(adapter, map.map(name));
    const bool is_last = depth + 1 == adapter.pattern.size();
    for (;;) {
      const std::vector<std::string> names = names_in(map, is_last ? prefix_ : "", from);
      if (names.empty()) return true;
      for (const std::string& name : names) {
        if (is_last && is_exact_ && name != prefix_) return true;
        if (!visited_.is_root() && (found_.size() >= limit_ || steady_now() >= deadline_))
          return false;
        const Path path = map.child(is_last ? adapter.type : Type::map, name);
        if (is_last) {
          add(adapter, path);
        } else if (!visit_children(adapter, path)) {
          return false;
        }
        visited_ = path;
      }
      from = names.back() + '\0';
    }
  }

  void add(const Adapter& adapter, const Path& path) try {
    json line = thread_identity(adapter, path);
    line.update({{"time_ms", 0}, {"preview", ""}, {"branches", 0}, {"approvals", 0}});
    try {
      if (!summarize(adapter, path, line)) return;
    } catch (const LoadError& failure) {
      line["preview"] = "The thread cannot be loaded: " + failure.error().message;
    }
    if (!only_pending_ || line["approvals"] != 0) found_.push_back(std::move(line));
  } catch (const OutsideRule&) {
    return;
  }

  bool summarize(const Adapter& adapter, const Path& path, json& line) const {
    Source source = source_for(request_);
    const std::optional<Thread> thread = adapter.read(source, path, "");
    if (!thread) return false;
    const Page last = read_page(source, *thread, {std::nullopt, pending_window, preview_bytes});
    std::string preview = thread->notes.empty() ? "" : thread->notes.front();
    shorten(preview, preview_bytes);
    for (const Message& message : last.messages) {
      const bool is_spoken = message.role == "user" || message.role == "assistant";
      if (!message.text.empty() && (preview.empty() || (is_spoken && message.answers.empty())))
        preview = message.text;
    }
    line["time_ms"] = thread->time_ms;
    line["preview"] = std::move(preview);
    line["branches"] = thread->branches.size();
    line["approvals"] = std::ranges::count_if(pending_in(*thread, last), &ToolCall::is_approval);
    return true;
  }

  Request& request_;
  const Caller* caller_;
  std::vector<Path> rule_;
  const bool is_exact_;
  const std::string prefix_;  // or the whole ID
  const bool only_pending_;
  const std::size_t limit_;
  const Deadline deadline_ = steady_now() + listing_a_request;
  Path cursor_;
  Path visited_;  // the last path with all that is below it; the root if there is none yet
  json found_ = json::array();
};

Response list_threads(Request& request) {
  ClientSession& session = request.session;
  co_await session.require_filled(request.space().name());
  session.is_large = true;
  co_return co_await session.connection.on_pool([&] { return ThreadListing(request).page(); });
}

PageQuery page_query(Request& request) {
  const Fields& fields = request.fields;
  PageQuery query{std::nullopt, std::min(request.limit(), messages_max),
                  fields.position("text_bytes")};
  if (query.text_bytes < 1 || query.text_bytes > text_bytes_max)
    fields.fail("text_bytes", "must be between 1 and " + std::to_string(text_bytes_max));
  if (!fields.has("cursor")) return query;
  const std::string& cursor = fields.text("cursor");
  const char* end = cursor.data() + cursor.size();
  const auto [stop, error] = std::from_chars(cursor.data(), end, query.before.emplace());
  if (error != std::errc() || stop != end) fields.fail("cursor", "must be the \"next\" of a page");
  return query;
}

json thread_json(Source& source, Thread& thread, const PageQuery& query) {
  json response{{"time_ms", thread.time_ms}, {"branch", thread.branch}};
  for (const char* key : {"messages", "pending", "branches", "state", "notes"})
    response[key] = json::array();
  const Page page = read_page(source, thread, query);
  for (const Message& message : page.messages)
    response["messages"].push_back(message_json(message));
  response["next"] = page.earlier ? json(std::to_string(*page.earlier)) : json();

  const Page last = read_page(source, thread, {std::nullopt, pending_window, query.text_bytes});
  for (ToolCall& call : thread.interrupts) shorten(call, query.text_bytes);
  for (const ToolCall& call : pending_in(thread, last))
    response["pending"].push_back(call_json(call));
  for (StateValue& value : thread.state ? thread.state() : std::vector<StateValue>()) {
    shorten(value.name, label_bytes_max);
    response["state"].push_back({{"name", value.name}, {"text", value.text}});
  }
  if (thread.abandoned_branches)
    std::ranges::move(thread.abandoned_branches(), std::back_inserter(thread.branches));
  for (const Branch& branch : thread.branches) {
    response["branches"].push_back(
        {{"id", branch.id}, {"time_ms", branch.time_ms}, {"abandoned", branch.is_abandoned}});
  }
  for (std::string& note : thread.notes) response["notes"].push_back(std::move(note));
  return response;
}

json show_thread(Request& request) try {
  const PageQuery query = page_query(request);
  const Path named = request.fields.path();
  for (const Adapter& adapter : adapters()) {
    if (!adapter.matches(named)) continue;
    const Path path = named.parent().child(adapter.type, named.steps().back().key);
    Source source = source_for(request);
    std::optional<Thread> thread = adapter.read(source, path, request.fields.text("branch"));
    if (!thread) break;
    json response = thread_json(source, *thread, query);
    response.update(thread_identity(adapter, path));
    return response;
  }
  refuse(ErrorCode::not_found,
         request.fields.text("branch").empty()
             ? "no thread is at this path; the command threads lists them"
             : "no thread with this branch is at this path",
         request.fields.text("path"));
} catch (const OutsideRule& outside) {
  const std::string objection =
      "the path " + std::string(outside.what()) + " of the thread is outside the token's rule";
  request.session.objection = objection;
  refuse(ErrorCode::invalid_argument, objection);
}

}  // namespace
}  // namespace threads

std::vector<Command> thread_commands() {
  const std::string identity =
      "path: path, adapter: text, scope: [text], thread: text, time_ms: integer, ";
  const std::string call = "{id: text, name: text, arguments: text, approval: boolean}";
  return {
      // The listing checks each path against the caller's rule.
      {"threads", Needs::token, "List the threads of the framework adapters, one page at a time",
       "space: text, prefix: text = '', thread?: text, pending: boolean = false, " +
           declared::limit + "cursor?: text",
       "threads: [{" + identity +
           "preview: text, branches: integer, approvals: integer}], next: text | null",
       threads::list_threads},
      {"thread", Needs::read, "Return the messages, branches and pending approvals of a thread",
       "space: text, path: path, branch: text = '', text_bytes: integer = 4000, " +
           declared::limit + "cursor?: text",
       identity +
           "messages: [{role: text, text: text, id?: text, name?: text, time_ms?: integer, "
           "calls?: [" +
           call + "], answers?: text, follows?: text}], next: text | null, pending: [" + call +
           "], branch: text, branches: [{id: text, time_ms: integer, abandoned: boolean}], "
           "state: [{name: text, text: text}], notes: [text]",
       blocking<threads::show_thread>},
  };
}

}  // namespace rejoin::node
