// `rejoin backup`: all that a running node keeps, as one file.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "answer_fields.h"
#include "command.h"
#include "encryption_flags.h"
#include "progress_line.h"
#include "rejoin/node/backup.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/encryption.h"
#include "rejoin/node/replace_file.h"
#include "running_node.h"
#include "s3_backup_command.h"
#include "s3_transfer.h"
#include "text/units.h"

namespace rejoin::command {
namespace {

using nlohmann::json;
using std::chrono::steady_clock;

// The node lets its files go where it hears nothing of this for long.
constexpr std::chrono::seconds ask_again_after{1};

struct BackupOptions {
  RunningNode node;
  std::string file = "-";
  bool uploads = false;
  bool is_full = false;
  bool takes_over = false;
  bool lists = false;
  EncryptionFlags encryption;
};

// Where a backup goes: standard output, or a file that has its name once it is whole.
class BackupFile {
 public:
  static Result<BackupFile> open(const std::string& path) {
    if (path == "-") {
      REJOIN_TRY(make_output_private());
      return BackupFile(path, "", STDOUT_FILENO);
    }
    std::error_code ignored;
    const auto there = std::filesystem::status(path, ignored);
    const bool replaces = !std::filesystem::exists(there) || is_regular_file(there);
    const std::string written = replaces ? path + ".new" : "";
    if (replaces) ::unlink(written.c_str());  // a leftover would keep its permissions
    const int descriptor =
        replaces
            ? ::open(written.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR)
            : ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
    if (descriptor < 0) return refused(path);
    return BackupFile(path, written, descriptor);
  }
  BackupFile(BackupFile&& other) noexcept
      : path_(std::move(other.path_)),
        written_(std::exchange(other.written_, {})),
        descriptor_(std::exchange(other.descriptor_, -1)) {}
  BackupFile& operator=(BackupFile&&) = delete;
  ~BackupFile() {
    if (descriptor_ > STDERR_FILENO) ::close(descriptor_);
    if (!written_.empty()) ::unlink(written_.c_str());
  }

  Status write(std::string_view bytes) {
    bytes_ += bytes.size();
    while (!bytes.empty()) {
      const ssize_t count = ::write(descriptor_, bytes.data(), bytes.size());
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return refused(path_);
      bytes.remove_prefix(static_cast<std::size_t>(count));
    }
    return {};
  }
  Status finish() {
    if (::fsync(descriptor_) != 0 && errno != EINVAL) return refused(path_);  // EINVAL: a pipe
    if (written_.empty()) return {};
    if (::close(std::exchange(descriptor_, -1)) != 0) return refused(path_);
    return node::move_into_place(std::exchange(written_, {}), path_);
  }
  std::uint64_t bytes() const { return bytes_; }

 private:
  BackupFile(std::string path, std::string written, int descriptor)
      : path_(std::move(path)), written_(std::move(written)), descriptor_(descriptor) {}
  // A shell creates the file of a redirection with the user's umask.
  static Status make_output_private() {
    struct stat output {};
    if (::fstat(STDOUT_FILENO, &output) != 0) return refused("-");
    if (!S_ISREG(output.st_mode) || (output.st_mode & (S_IRWXG | S_IRWXO)) == 0) return {};
    if (::fchmod(STDOUT_FILENO, output.st_mode & S_IRWXU) == 0) return {};
    return make_error(ErrorCode::io,
                      std::string("other users could read the backup, and the file's permissions "
                                  "cannot be changed: ") +
                          std::strerror(errno) + "; delete the file, and run `umask 077` first",
                      "standard output");
  }
  static Error refused(const std::string& path) {
    const bool full = errno == ENOSPC || errno == EDQUOT || errno == EFBIG;
    return make_error(full ? ErrorCode::disk_full : ErrorCode::io,
                      std::string("cannot write the backup: ") + std::strerror(errno),
                      path == "-" ? "standard output" : path);
  }

  std::string path_;
  std::string written_;  // under which name until it is whole; empty: it is no file of its own
  int descriptor_;
  std::uint64_t bytes_ = 0;
};

std::uint64_t now_millis() {
  using std::chrono::duration_cast;
  return static_cast<std::uint64_t>(
      duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch())
          .count());
}

Result<node::UnlockedDirectory> unlock_for_backup(const BackupOptions& options,
                                                  const std::string& directory) {
  node::EncryptionConfig key = options.encryption.key();
  if (options.node.socket.empty() && node::is_encrypted(directory)) {
    REJOIN_TRY_ASSIGN(const auto loaded,
                      node::load_config(node::ConfigSources::of_process(options.node.config)));
    key = options.encryption.key_or(loaded.options.encryption);
  }
  return node::unlock_directory(directory, key);
}

int run_backup(const BackupOptions& options) {
  if (options.uploads) {
    return upload_to_s3(options.node, options.is_full, options.takes_over, options.encryption);
  }
  if (options.lists)
    return list_in_s3(options.node.config, options.file == "-" ? "" : options.file);
  if (is_s3_url(options.file)) {
    throw CLI::ValidationError("to back up to S3, set backup.url and use --upload");
  }
  if (options.file == "-" && ::isatty(STDOUT_FILENO) != 0) {
    throw CLI::ValidationError(
        "cannot write a binary backup to a terminal; specify a file or redirect the output");
  }
  auto client = options.node.connect();
  if (!client) return fail(client.error());
  const json hold{{"command", "hold_files"}};
  const auto held = client->call(hold);
  if (!held) return fail(held.error());
  const auto unlocked = unlock_for_backup(options, text_of(*held, "directory"));
  if (!unlocked) return fail(unlocked.error());
  node::Backup about;
  about.node = text_of(*held, "name");
  about.cluster = text_of(*held, "cluster");
  about.version = text_of(*held, "version");
  about.time_millis = now_millis();
  std::vector<node::StoreFile> files;
  for (const json& held_file : objects_of(*held, "files")) {
    files.push_back({text_of(held_file, "name"),
                     static_cast<std::uint64_t>(integer_of(held_file, "bytes").value_or(0))});
  }
  auto file = BackupFile::open(options.file);
  if (!file) return fail(file.error());

  auto asked = steady_clock::now();
  auto made = [&] {
    ProgressLine line("backing up " + about.node);
    const auto progress = [&](std::uint64_t done, std::uint64_t total) -> Status {
      line.show(done, total);
      if (done < total && steady_clock::now() - asked < ask_again_after) return {};
      asked = steady_clock::now();
      const auto still = client->call(hold);
      return still ? Status() : Status(still.error());
    };
    return node::make_backup(
        text_of(*held, "directory"), files, about,
        [&](std::string_view bytes) { return file->write(bytes); }, progress);
  }();
  if (!made) return fail(made.error());
  if (auto finished = file->finish(); !finished) return fail(finished.error());

  std::ostream& out = options.file == "-" ? std::cerr : std::cout;
  out << "backed up " << about.node << ": " << made->space_count()
      << (made->space_count() == 1 ? " space, " : " spaces, ") << size_text(made->bytes)
      << (*unlocked ? ", encrypted to " : ", compressed to ") << size_text(file->bytes());
  std::string left_out;
  for (const std::string& space : texts_of(*held, "ephemeral")) left_out += " " + space;
  if (!left_out.empty()) out << "; skipped ephemeral spaces:" << left_out;
  out << std::endl;
  return exit_done;
}

}  // namespace

void add_backup_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("backup", "Back up a running node, including its history");
  auto options = std::make_shared<BackupOptions>();
  options->node.add_options(*command);
  command->add_option("file", options->file, "Output file, or - for standard output")
      ->type_name("FILE")
      ->capture_default_str();
  auto* upload = command
                     ->add_flag("--upload", options->uploads,
                                "Upload a backup to the configured bucket (backup.url)")
                     ->excludes("file");
  command->add_flag("--full", options->is_full, "Upload a full backup, not an incremental one")
      ->needs(upload);
  command
      ->add_flag("--take-over", options->takes_over,
                 "Upload even if the node's folder has the backups of another store")
      ->needs(upload);
  command
      ->add_flag("--list", options->lists,
                 "List the backups at backup.url, or at an s3:// URL given as the file")
      ->excludes(upload);
  options->encryption.add_options(*command);
  command->footer(
      "The node keeps running. The backup contains everything that was durable when it started,\n"
      "and is verified as it is written. The output file appears only when the backup is\n"
      "complete. Run this command on the node's machine, as the node's user. To restore, use\n"
      "`rejoin restore`. See docs/how-to/backups.md.\n\n"
      "Examples:\n"
      "  rejoin backup --config node.toml frankfurt.backup\n"
      "  rejoin backup --config node.toml | ssh vault 'cat > frankfurt.backup'\n"
      "  rejoin backup --config node.toml --upload\n"
      "  rejoin backup --config node.toml --list\n\n"
      "Exit codes: 0 success, 1 the node is unreachable, its store is corrupt or the backup\n"
      "cannot be written, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_backup(*options); });
}

}  // namespace rejoin::command
