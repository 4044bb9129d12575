// `rejoin attachment`: stores files as attachments, retrieves them, and shows where they are.
#include <CLI/CLI.hpp>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <random>
#include <string>
#include <system_error>

#include "answer_fields.h"
#include "command.h"
#include "duration_option.h"
#include "progress_line.h"
#include "rejoin/crdt/base64.h"
#include "rejoin/node/attachments.h"
#include "running_space.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

constexpr char attachment_exit_codes[] =
    "Exit codes: 0 success, 1 it failed or the node is unreachable, 2 usage error.";
constexpr std::size_t attachment_part_bytes = 96U << 10;  // the smallest node accepts this much

struct AttachmentOptions {
  RunningSpace target;
  std::string file = "-";
  std::string reference;
  std::int64_t peers = 0;
  double timeout_seconds = 30;
  bool as_json = false;
  bool is_undone = false;

  std::chrono::milliseconds timeout() const { return in_millis(timeout_seconds); }
};

// A connection whose requests are all about one space.
class SpaceClient {
 public:
  static Result<SpaceClient> connect(const RunningSpace& target) {
    Result<node::AdminClient> client = target.node.connect();
    if (!client) return client.error();
    const Result<json> named = target.request(*client, json::object());
    if (!named) return named.error();
    return SpaceClient(*std::move(client), text_of(*named, "space"));
  }

  Result<json> call(const char* command, json request, std::chrono::milliseconds wait = {}) {
    request["command"] = command;
    request["space"] = space_;
    return client_.call(request, wait + std::chrono::minutes(10));  // syncing a large file is slow
  }

 private:
  SpaceClient(node::AdminClient client, std::string space)
      : client_(std::move(client)), space_(std::move(space)) {}

  node::AdminClient client_;
  std::string space_;
};

using OpenFile = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

OpenFile open_or_standard(const std::string& path, const char* mode, std::FILE* standard) {
  if (path == "-") return {standard, [](std::FILE* /*file*/) { return 0; }};
  return {std::fopen(path.c_str(), mode), std::fclose};
}

Error file_failure(const char* action, const std::string& path) {
  return make_error(ErrorCode::io, action + (": " + std::generic_category().message(errno)), path);
}

Result<std::string> upload_file(SpaceClient& client, const std::string& path) {
  const OpenFile file = open_or_standard(path, "rb", stdin);
  if (!file) return file_failure("cannot open the file", path);
  std::error_code is_unknown;
  const std::uint64_t size = std::filesystem::file_size(path, is_unknown);
  if (!is_unknown && size > node::attachment_bytes_max) {
    return make_error(ErrorCode::limit_exceeded, "an attachment may have at most 64 GiB", path);
  }
  std::random_device random;
  const std::string id = std::to_string(random()) + '-' + std::to_string(random());
  ProgressLine progress("uploading");
  std::string part;
  for (std::uint64_t offset = 0;; offset += part.size()) {
    part.resize(attachment_part_bytes);
    part.resize(std::fread(part.data(), 1, part.size(), file.get()));
    if (std::ferror(file.get()) != 0) return file_failure("cannot read the file", path);
    const bool has_more = std::feof(file.get()) == 0;
    const Result<json> answer = client.call(
        "upload",
        {{"upload", id}, {"offset", offset}, {"data", base64_encode(part)}, {"more", has_more}});
    if (!answer) return answer.error();
    if (!has_more) return text_of(*answer, "reference");
    progress.show(offset, is_unknown ? offset : size);
  }
}

Status add_attachment(SpaceClient& client, const AttachmentOptions& options) {
  const Result<std::string> reference = upload_file(client, options.file);
  if (!reference) return reference.error();
  std::cout << *reference << '\n' << std::flush;
  const json request{{"reference", *reference},
                     {"peers", options.peers},
                     {"timeout_ms", options.timeout().count()}};
  return client.call("attachment", request, options.timeout());
}

// The timeout counts from the last progress.
Status await_content(SpaceClient& client, const AttachmentOptions& options, std::uint64_t size) {
  constexpr std::int64_t poll_ms = 200;
  ProgressLine progress("fetching");
  std::int64_t received = 0;
  for (auto progressed_at = std::chrono::steady_clock::now();;) {
    const Result<json> read = client.call(
        "download", {{"reference", options.reference}, {"length", 0}, {"timeout_ms", poll_ms}});
    if (read ||
        (read.error().code != ErrorCode::timeout && read.error().code != ErrorCode::corrupt)) {
      return read;
    }
    const Result<json> status = client.call("attachment", {{"reference", options.reference}});
    if (!status) return status;
    const auto now = std::chrono::steady_clock::now();
    const std::int64_t before =
        std::exchange(received, integer_of(*status, "received").value_or(0));
    if (received != before) progressed_at = now;
    if (now - progressed_at >= options.timeout()) return read;
    progress.show(static_cast<std::uint64_t>(received), size);
  }
}

Status copy_content(SpaceClient& client, const AttachmentOptions& options, std::uint64_t size,
                    std::FILE* file) {
  ProgressLine progress("writing");
  for (std::uint64_t offset = 0; offset < size; offset += attachment_part_bytes) {
    const Result<json> answer = client.call("download",
                                            {{"reference", options.reference},
                                             {"offset", offset},
                                             {"length", attachment_part_bytes},
                                             {"timeout_ms", options.timeout().count()}},
                                            options.timeout());
    if (!answer) return answer;
    const std::string part = base64_decode(text_of(*answer, "data")).value_or("");
    if (std::fwrite(part.data(), 1, part.size(), file) != part.size()) {
      return file_failure("cannot write the file", options.file);
    }
    progress.show(offset, size);
  }
  return std::fflush(file) == 0 ? Status() : file_failure("cannot write the file", options.file);
}

Status get_attachment(SpaceClient& client, const AttachmentOptions& options) {
  const auto reference = node::AttachmentReference::parse(options.reference);
  if (!reference) return reference;
  if (Status arrived = await_content(client, options, reference->size); !arrived) return arrived;
  const OpenFile file = open_or_standard(options.file, "wb", stdout);
  if (!file) return file_failure("cannot create the file", options.file);
  Status copied = copy_content(client, options, reference->size, file.get());
  if (!copied) copied.error().message += "; the output is incomplete";
  return copied;
}

Status show_attachment(SpaceClient& client, const AttachmentOptions& options) {
  const Result<json> status = client.call("attachment", {{"reference", options.reference}});
  if (!status) return status;
  if (options.as_json) {
    std::cout << status->dump(2) << '\n';
    return {};
  }
  std::cout << "sha256   " << text_of(*status, "sha256") << "\nhere     "
            << number(*status, "received") << " of " << number(*status, "size") << " bytes"
            << (status->value("erased", false) ? ", erased" : "")
            << (status->value("required", false) ? ", required" : "") << "\nholders ";
  for (const json& holder : status->value("holders", json::array())) {
    std::cout << ' ' << node::plain_text(holder.get<std::string>());
  }
  if (const std::string problem = line_of(*status, "problem"); !problem.empty()) {
    std::cout << "\nproblem  " << problem;
  }
  std::cout << '\n';
  return {};
}

Status require_attachment(SpaceClient& client, const AttachmentOptions& options) {
  return client.call("require_attachment",
                     {{"reference", options.reference}, {"required", !options.is_undone}});
}

Status list_attachment_devices(SpaceClient& client, const AttachmentOptions& options) {
  const Result<json> lists = client.call("attachment_devices", {{"reference", options.reference}});
  if (!lists) return lists;
  if (options.as_json) {
    std::cout << lists->dump(2) << '\n';
    return {};
  }
  const json have = lists->value("have", json::array());
  const json lack = lists->value("lack", json::array());
  std::cout << have.size() << " of " << have.size() + lack.size() << " devices have it\n";
  for (const json& name : lack)
    std::cout << "lacks  " << node::plain_text(name.get<std::string>()) << '\n';
  for (const json& name : have)
    std::cout << "has    " << node::plain_text(name.get<std::string>()) << '\n';
  return {};
}

// `rejoin get` prints a reference in quotes.
std::string bare_reference(const std::string& text) {
  constexpr std::string_view wrapping = "\" \t\r\n";
  const std::size_t begin = text.find_first_not_of(wrapping);
  if (begin == std::string::npos) return text;
  return text.substr(begin, text.find_last_not_of(wrapping) + 1 - begin);
}

CLI::App& add_attachment_action(CLI::App& parent, const char* name, const char* description,
                                const std::shared_ptr<AttachmentOptions>& options,
                                Status (*run)(SpaceClient&, const AttachmentOptions&),
                                int& exit_code) {
  CLI::App* command = parent.add_subcommand(name, description);
  if (run != add_attachment) {
    command->add_option("REFERENCE", options->reference, "Reference of the attachment")->required();
  }
  options->target.add_space_options(*command);
  command->footer(attachment_exit_codes);
  command->callback([options, run, &exit_code] {
    options->reference = bare_reference(options->reference);
    Result<SpaceClient> client = SpaceClient::connect(options->target);
    const Status done = client ? run(*client, *options) : client.error();
    exit_code = done ? exit_done : fail(done.error());
  });
  return *command;
}

}  // namespace

void add_attachment_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("attachment", "Store, retrieve or locate large files");
  command->require_subcommand(1);
  const auto options = std::make_shared<AttachmentOptions>();

  CLI::App& add = add_attachment_action(*command, "add", "Store a file and print its reference",
                                        options, add_attachment, exit_code);
  add.add_option("FILE", options->file, "File to store; - reads standard input")->required();
  add.add_option("--peers", options->peers, "Wait until this many peers hold the content")
      ->type_name("N");
  add_timeout_option(add, options->timeout_seconds, "Wait this long for the peers");

  CLI::App& get = add_attachment_action(*command, "get", "Write an attachment to a file", options,
                                        get_attachment, exit_code);
  get.add_option("FILE", options->file, "File to write (default: standard output)");
  add_timeout_option(get, options->timeout_seconds, "Fail after this long without progress");

  add_attachment_action(*command, "status", "Show which nodes hold an attachment", options,
                        show_attachment, exit_code)
      .add_flag("--json", options->as_json,
                "Print the result as JSON (docs/reference/commands.md)");

  add_attachment_action(*command, "require", "Make all nodes fetch it, including metered devices",
                        options, require_attachment, exit_code)
      .add_flag("--undo", options->is_undone, "Let nodes fetch it on demand and evict it again");
  add_attachment_action(*command, "devices", "Show which devices have a required attachment",
                        options, list_attachment_devices, exit_code)
      .add_flag("--json", options->as_json, "Print the result as JSON");

  command->footer(
      std::string("Content is kept while a value in its space contains the reference.\n"
                  "See docs/how-to/attachments.md.\n\n"
                  "Examples:\n"
                  "  REFERENCE=$(rejoin attachment add --config node.toml manual.pdf)\n"
                  "  rejoin set --config node.toml /files/manual \"$REFERENCE\"\n"
                  "  rejoin attachment get --config node.toml \"$REFERENCE\" copy.pdf\n\n") +
      attachment_exit_codes);
}

}  // namespace rejoin::command
