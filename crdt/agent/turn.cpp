#include "rejoin/crdt/agent/turn.h"

#include <nlohmann/json.hpp>

#include "agent/fields.h"
#include "agent/record.h"
#include "rejoin/crdt/json.h"

namespace rejoin::agent {
namespace {

using Json = nlohmann::json;

Status check_turn(const Turn& turn) {
  if (turn.role == Role::unknown || to_string(turn.role) == "unknown") {
    return make_error(ErrorCode::invalid_argument,
                      "a turn requires a role: system, user, assistant or tool");
  }
  if (auto ok = check_time("the turn's time", turn.time_millis); !ok) return ok;
  if (turn.content) {
    if (auto ok = check_text("the turn's content", *turn.content); !ok) return ok;
  }
  for (auto [field, text] : {std::pair<std::string_view, std::string_view>{"id", turn.id},
                             {"author", turn.author},
                             {"name", turn.name},
                             {"tool_call_id", turn.tool_call_id}}) {
    if (auto ok = check_label("the turn's " + std::string(field), text); !ok) return ok;
  }
  for (const ContentHash& attachment : turn.attachments) {
    if (!attachment.is_nil()) continue;
    return make_error(ErrorCode::invalid_argument, "a turn's attachment requires a hash");
  }
  if (!turn.tool_calls.empty() && turn.role != Role::assistant) {
    return make_error(ErrorCode::invalid_argument,
                      "only an assistant's turn can have tool calls, not a " +
                          std::string(to_string(turn.role)) + "'s");
  }
  for (const ToolCall& call : turn.tool_calls) {
    if (call.name.empty()) {
      return make_error(ErrorCode::invalid_argument, "a tool call requires a tool name");
    }
    if (auto ok = check_label("the turn's tool call id", call.id); !ok) return ok;
    if (auto ok = check_label("the turn's tool call name", call.name); !ok) return ok;
    if (auto ok = check_text("the turn's tool call arguments", call.arguments); !ok) return ok;
  }
  return {};
}

// Takes whatever can be understood of a record out of its text, as nlohmann::json::sax_parse comes
// upon it: a session is read turn by turn, and a tree of each would cost more than the text.
class TurnReader {
 public:
  explicit TurnReader(Turn& turn) : turn_(turn) {}

  bool key(const std::string& name) {
    if (depth_ == 1) {
      field_ = field_named(name);
      forget(field_);  // the last of several counts
    } else if (is_in_call()) {
      call_field_ = call_field_named(name);
      if (call_field_ != nullptr) (turn_.tool_calls.back().*call_field_).clear();
    }
    return true;
  }
  bool string(std::string& text) {
    if (depth_ == 1 && field_ == Field::content) {
      turn_.content = std::move(text);
    } else if (depth_ == 1 && text_of(field_) != nullptr) {
      turn_.*text_of(field_) = std::move(text);
    } else if (depth_ == 2 && field_ == Field::attachments) {
      if (const auto named = ContentHash::parse(text)) turn_.attachments.push_back(*named);
    } else if (is_in_call() && call_field_ != nullptr) {
      turn_.tool_calls.back().*call_field_ = std::move(text);
    }
    return true;
  }
  bool number_unsigned(std::uint64_t number) {
    if (depth_ == 1 && field_ == Field::time) turn_.time_millis = number;
    return true;
  }
  bool start_object(std::size_t) {
    if (depth_ == 1) field_ = Field::other;  // none of those that are known is an object
    if (depth_ == 2 && field_ == Field::tool_calls) turn_.tool_calls.emplace_back();
    ++depth_;
    return true;
  }
  bool end_object() { return --depth_, true; }
  bool start_array(std::size_t) {
    if (depth_ == 0) return false;  // no record
    call_field_ = nullptr;          // what stands in an array among the calls is of none of them
    ++depth_;
    return true;
  }
  bool end_array() { return --depth_, true; }
  bool null() { return true; }
  bool boolean(bool) { return true; }
  bool number_integer(std::int64_t) { return true; }
  bool number_float(double, const std::string&) { return true; }
  bool binary(Json::binary_t&) { return true; }
  template <class Exception>
  bool parse_error(std::size_t, const std::string&, const Exception&) {
    return false;
  }

 private:
  enum class Field {
    other,
    role,
    content,
    tool_call_id,
    name,
    author,
    id,
    time,
    attachments,
    tool_calls
  };

  static Field field_named(std::string_view name) {
    static constexpr std::pair<std::string_view, Field> fields[] = {
        {"role", Field::role},
        {"content", Field::content},
        {"time", Field::time},
        {"id", Field::id},
        {"author", Field::author},
        {"tool_call_id", Field::tool_call_id},
        {"name", Field::name},
        {"attachments", Field::attachments},
        {"tool_calls", Field::tool_calls}};
    for (const auto& [known, field] : fields) {
      if (name == known) return field;
    }
    return Field::other;
  }
  static std::string Turn::*text_of(Field field) {
    switch (field) {
      case Field::role:
        return &Turn::role_name;
      case Field::tool_call_id:
        return &Turn::tool_call_id;
      case Field::name:
        return &Turn::name;
      case Field::author:
        return &Turn::author;
      case Field::id:
        return &Turn::id;
      default:
        return nullptr;
    }
  }
  static std::string ToolCall::*call_field_named(std::string_view name) {
    if (name == "id") return &ToolCall::id;
    if (name == "name") return &ToolCall::name;
    return name == "arguments" ? &ToolCall::arguments : nullptr;
  }
  bool is_in_call() const { return depth_ == 3 && field_ == Field::tool_calls; }
  void forget(Field field) {
    if (text_of(field) != nullptr) (turn_.*text_of(field)).clear();
    if (field == Field::content) turn_.content.reset();
    if (field == Field::time) turn_.time_millis = 0;
    if (field == Field::attachments) turn_.attachments.clear();
    if (field == Field::tool_calls) turn_.tool_calls.clear();
  }

  Turn& turn_;
  int depth_ = 0;
  Field field_ = Field::other;
  std::string ToolCall::*call_field_ = nullptr;
};

// Passes a record whose fields were checked to the reader. False if it has invalid UTF-8.
bool read_checked(const Json& value, TurnReader& reader) {
  if (value.is_string()) {
    std::string text = value.get<std::string>();
    return is_valid_utf8(text) && reader.string(text);
  }
  if (value.is_number_unsigned()) return reader.number_unsigned(value.get<std::uint64_t>());
  if (!value.is_structured()) return true;
  value.is_object() ? reader.start_object(0) : reader.start_array(0);
  for (auto item = value.begin(); item != value.end(); ++item) {
    if (value.is_object()) reader.key(item.key());
    if (!read_checked(*item, reader)) return false;
  }
  return value.is_object() ? reader.end_object() : reader.end_array();
}

Status check_call_field(const std::string& key, const Json& value) {
  if (key != "id" && key != "name" && key != "arguments") {
    return make_error(
        ErrorCode::invalid_argument,
        "unknown field \"" + key + "\" in a tool call; valid fields: id, name, arguments");
  }
  if (!value.is_string()) {
    return make_error(ErrorCode::invalid_argument,
                      "a tool call's \"" + key + "\" must be a string");
  }
  return {};
}

Status check_field(const std::string& key, const Json& value) {
  if (key == "tool_calls") {
    if (!value.is_array()) {
      return make_error(ErrorCode::invalid_argument, "a turn's \"tool_calls\" must be an array");
    }
    for (const Json& call : value) {
      if (!call.is_object()) {
        return make_error(ErrorCode::invalid_argument, "a tool call must be a JSON object");
      }
      for (const auto& [name, field] : call.items()) {
        if (auto ok = check_call_field(name, field); !ok) return ok;
      }
    }
    return {};
  }
  if (key == "attachments") {
    if (!value.is_array()) {
      return make_error(ErrorCode::invalid_argument, "a turn's \"attachments\" must be an array");
    }
    for (const Json& hash : value) {
      const auto named = ContentHash::parse(hash.is_string() ? hash.get<std::string>() : "");
      if (!named) return named.error();
    }
    return {};
  }
  if (key == "time") {
    if (value.is_number_unsigned()) return {};
    return make_error(ErrorCode::invalid_argument,
                      "a turn's \"time\" must be an integer number of milliseconds");
  }
  for (std::string_view known : {"role", "content", "author", "id", "name", "tool_call_id"}) {
    if (key != known) continue;
    if (value.is_string() || (key == "content" && value.is_null())) return {};
    return make_error(ErrorCode::invalid_argument, "a turn's \"" + key + "\" must be a string");
  }
  return make_error(ErrorCode::invalid_argument,
                    "unknown field \"" + key +
                        "\" in a turn; valid fields: role, content, attachments, tool_calls, "
                        "tool_call_id, name, author, time, id");
}

}  // namespace

std::string_view to_string(Role role) {
  switch (role) {
    case Role::system:
      return "system";
    case Role::user:
      return "user";
    case Role::assistant:
      return "assistant";
    case Role::tool:
      return "tool";
    case Role::unknown:
      break;
  }
  return "unknown";
}

Result<Role> parse_role(std::string_view name) {
  for (Role role : {Role::system, Role::user, Role::assistant, Role::tool}) {
    if (name == to_string(role)) return role;
  }
  return make_error(
      ErrorCode::invalid_argument,
      "unknown role '" + std::string(name) + "'; it must be system, user, assistant or tool");
}

Result<Value> encode_turn(const Turn& turn) {
  if (auto ok = check_turn(turn); !ok) return ok.error();
  Json record = {{"role", to_string(turn.role)}};
  if (turn.content) record["content"] = *turn.content;
  if (!turn.tool_call_id.empty()) record["tool_call_id"] = turn.tool_call_id;
  if (!turn.name.empty()) record["name"] = turn.name;
  if (!turn.author.empty()) record["author"] = turn.author;
  if (!turn.id.empty()) record["id"] = turn.id;
  if (turn.time_millis != 0) record["time"] = turn.time_millis;
  for (const ContentHash& attachment : turn.attachments) {
    record["attachments"].push_back(attachment.to_string());
  }
  for (const ToolCall& call : turn.tool_calls) {
    Json written = {{"name", call.name}, {"arguments", call.arguments}};
    if (!call.id.empty()) written["id"] = call.id;
    record["tool_calls"].push_back(std::move(written));
  }
  return Value(json_text(record));  // nlohmann keeps keys sorted: equal turns give equal text
}

Turn decode_turn(const Value& value) {
  Turn turn;
  TurnReader reader(turn);
  if (value.is_string() && Json::sax_parse(value.as_string(), &reader)) {
    if (const auto known = parse_role(turn.role_name)) {
      turn.role = *known;
      turn.role_name.clear();
    }
    return turn;
  }
  turn = Turn();
  turn.content = foreign_text(value);
  return turn;
}

Result<Turn> turn_from_json(const Json& record) {
  if (!record.is_object()) {
    return make_error(ErrorCode::invalid_argument, "a turn must be a JSON object");
  }
  for (const auto& [key, value] : record.items()) {
    if (auto ok = check_field(key, value); !ok) return ok.error();
  }
  const auto role = parse_role(text_at(record, "role"));
  if (!role) return role.error();
  Turn turn;
  TurnReader reader(turn);
  if (!read_checked(record, reader)) {
    return make_error(ErrorCode::invalid_argument, "a turn's text is not valid UTF-8");
  }
  turn.role = *role;
  turn.role_name.clear();
  if (auto ok = check_turn(turn); !ok) return ok.error();
  return turn;
}

}  // namespace rejoin::agent
