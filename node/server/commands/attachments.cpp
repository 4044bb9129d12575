// Commands that upload, download and describe attachments.
#include <utility>

#include "rejoin/crdt/base64.h"
#include "server/commands/attachment_reading.h"
#include "server/commands/command.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::size_t upload_id_bytes_max = 64;
constexpr std::size_t download_bytes_max = 4U << 20;

std::uint64_t non_negative(const Fields& fields, const char* key) {
  if (fields.integer(key) < 0) fields.fail(key, "must not be negative");
  return static_cast<std::uint64_t>(fields.integer(key));
}

AttachmentReference reference_in(const Fields& fields) {
  return require(AttachmentReference::parse(fields.text("reference")));
}

json upload_part(Request& request) {
  const Fields& fields = request.fields;
  std::optional<std::string> bytes = base64_decode(fields.text("data"));
  if (!bytes) fields.fail("data", "must be base64, with padding and without line breaks");
  const auto& caller = request.session.caller;
  const Uploads::Part part{caller ? "rule " + caller->rule().name : "", fields.text("upload"),
                           non_negative(fields, "offset"), std::move(bytes).value_or(""),
                           !fields.boolean("more")};
  const bool is_whole = part.offset == 0 && part.is_last;
  if (!is_whole && (part.id.empty() || part.id.size() > upload_id_bytes_max)) {
    fields.fail("upload", "must be a name of 1 to 64 bytes if the content has several parts");
  }
  const auto reference = require(request.session.server.uploads().add(request.space(), part));
  return {{"reference", reference ? json(reference->to_string()) : json()}};
}

Response download_part(Request& request) {
  const Fields& fields = request.fields;
  const std::uint64_t length = non_negative(fields, "length");
  if (length > download_bytes_max) fields.fail("length", "must be at most 4194304");
  const AttachmentReference reference = reference_in(fields);
  const std::uint64_t offset = non_negative(fields, "offset");
  const Attachments attachments(request.space());
  const std::string bytes = co_await read_attachment(request.session, attachments, reference,
                                                     offset, length, request.deadline);
  request.session.is_large = bytes.size() > large_json_bytes;
  const auto encode = [&] {
    return json{{"data", base64_encode(bytes)}, {"size", reference.size}};
  };
  co_return co_await request.session.connection.on_pool_if(request.session.is_large, encode);
}

json status_json(const AttachmentReference& reference, const AttachmentStatus& status) {
  return {{"sha256", reference.sha256.to_string()},
          {"size", reference.size},
          {"received", status.received},
          {"complete", status.is_complete},
          {"holders", status.holders},
          {"erased", status.is_erased},
          {"required", status.is_required},
          {"problem", status.problem ? json(status.problem->message) : json()}};
}

Response describe_attachment(Request& request) {
  const AttachmentReference reference = reference_in(request.fields);
  const std::uint64_t peers = non_negative(request.fields, "peers");
  const Attachments attachments(request.space());
  const auto look = [&] {
    const Status held = peers == 0 ? Status() : attachments.wait_on_peers(reference, peers, {});
    if (!held) return Result<AttachmentStatus>(held.error());
    return request.fields.boolean("fetch") ? attachments.fetch(reference)
                                           : attachments.status(reference);
  };
  for (const Deadline began = steady_now();;) {
    const Result<AttachmentStatus> status = co_await request.session.connection.on_pool(look);
    if (status) co_return status_json(reference, *status);
    bool goes_on = status.error().code == ErrorCode::timeout;
    if (goes_on) goes_on = co_await pause_before_retry(request.session, began, request.deadline);
    if (!goes_on) throw RequestError(status.error());
  }
}

json require_attachment(Request& request) {
  const Attachments attachments(request.space());
  const Fields& fields = request.fields;
  require(attachments.set_required(reference_in(fields), fields.boolean("required")));
  request.succeed_when_durable(request.space());
  return {};
}

json list_attachment_devices(Request& request) {
  const Attachments attachments(request.space());
  json lists{{"have", json::array()}, {"lack", json::array()}};
  for (const auto& [name, has_it] : require(attachments.devices(reference_in(request.fields))))
    lists[has_it ? "have" : "lack"].push_back(name);
  return lists;
}

}  // namespace

std::vector<Command> attachment_commands() {
  const std::string attachment = "space: text, reference: attachment, ";
  return {
      {"upload", Needs::write, "Store the content of an attachment, whole or in parts",
       "space: text, data: text, upload: upload_id = '', offset: integer = 0, more: boolean = "
       "false",
       "reference: attachment | null", blocking<upload_part>},
      {"download", Needs::read, "Read a part of an attachment, after fetching it if necessary",
       attachment + "offset: integer = 0, length: integer = 1048576, " + declared::timeout,
       "data: text, size: integer", download_part},
      {"attachment", Needs::read, "Show where an attachment is, or wait until peers hold it",
       attachment + "fetch: boolean = false, peers: integer = 0, " + declared::timeout,
       "sha256: text, size: integer, received: integer, complete: boolean, holders: [text], "
       "erased: boolean, required: boolean, problem: text | null",
       describe_attachment},
      {"require_attachment", Needs::write,
       "Make nodes that fetch on demand fetch and keep an attachment",
       attachment + "required: boolean = true", "", blocking<require_attachment>},
      {"attachment_devices", Needs::operate, "List the devices that have a required attachment",
       "space: text, reference: attachment", "have: [text], lack: [text]",
       blocking<list_attachment_devices>},
  };
}

}  // namespace rejoin::node
