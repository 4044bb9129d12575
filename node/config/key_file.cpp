#include "rejoin/node/key_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <toml++/toml.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <system_error>

#include "base/owner_only.h"
#include "config/spellings.h"
#include "rejoin/node/replace_file.h"
#include "rejoin/node/text_file.h"

namespace rejoin::node {
namespace {

Error failed(const std::string& what, const std::string& path) {
  const ErrorCode code = errno == ENOENT ? ErrorCode::not_found : ErrorCode::io;
  return make_error(code, what + ": " + std::generic_category().message(errno), path);
}

// Of 64 hexadecimal digits.
std::optional<std::array<std::uint8_t, 32>> secret_in(std::string_view digits) {
  std::array<std::uint8_t, 32> secret{};
  if (digits.size() != 2 * secret.size()) return {};
  for (std::size_t i = 0; i < secret.size(); ++i) {
    const char* pair = &digits[2 * i];
    if (std::from_chars(pair, pair + 2, secret[i], 16).ptr != pair + 2) return {};
  }
  return secret;
}

}  // namespace

Result<transport::CurveKeys> make_key_file(const std::string& path) {
  const std::filesystem::path folder = std::filesystem::path(path).parent_path();
  std::error_code unknown;
  if (!folder.empty() && !std::filesystem::exists(folder, unknown)) {
    if (auto made = make_private_directory(folder.string()); !made) return made.error();
  }
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file < 0 && errno == EEXIST) {
    return make_error(
        ErrorCode::invalid_argument,
        "the file already exists; choose another name, or remove it if its key is not in use",
        path);
  }
  if (file < 0) return failed("cannot create the key file", path);
  transport::CurveKeys keys = transport::CurveKeys::generate();
  const std::string text =
      "# The key pair of a Rejoin node. Anyone who can read this file can impersonate the "
      "node.\npublic = \"" +
      keys.public_key + "\"\nsecret = \"" + keys.secret_key + "\"\n";
  const bool written = ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  Status durable =
      written && ::fsync(file) == 0 ? Status() : Status(failed("cannot write the key file", path));
  if (::close(file) != 0 && durable) durable = failed("cannot write the key file", path);
  if (durable) durable = sync_directory(folder.string());
  if (!durable) {
    ::unlink(path.c_str());
    return durable.error();
  }
  return keys;
}

Result<transport::CurveKeys> read_key_file(const std::string& path) {
  struct stat about {};
  if (::stat(path.c_str(), &about) != 0) return failed("cannot read the key file", path);
  // Kubernetes mounts a Secret as root's, and readable by the pod's group.
  const bool is_provided = about.st_uid == 0 && (::geteuid() != 0 || !(about.st_mode & S_IWUSR));
  const mode_t allowed = is_provided ? S_IRGRP : 0;
  if ((about.st_mode & (S_IRWXG | S_IRWXO) & ~allowed) != 0) {
    return make_error(ErrorCode::invalid_argument,
                      "this key file is accessible to other users; run: chmod 600 " + path, path);
  }
  std::ifstream file(path, std::ios::binary);
  if (!file) return failed("cannot read the key file", path);
  std::ostringstream bytes;
  bytes << file.rdbuf();
  const Result<std::string> decoded = to_utf8(bytes.str(), path);
  const std::string text = decoded ? *decoded : "";
  if (const auto secret = secret_in(bare_value(text)))
    return transport::CurveKeys::from_secret(*secret);
  transport::CurveKeys keys;
  try {
    const toml::table table = toml::parse(text, path);
    keys.public_key = table["public"].value_or(std::string());
    keys.secret_key = table["secret"].value_or(std::string());
  } catch (const toml::parse_error&) {  // NOLINT(bugprone-empty-catch): reported below
  }
  if (!keys.public_key.empty() && !keys.secret_key.empty()) return keys;
  return make_error(ErrorCode::malformed,
                    "this is not a key file: expected TOML with `public` and `secret`, or only 64 "
                    "hexadecimal digits; create one under a new name with `rejoin keys FILE`",
                    path);
}

}  // namespace rejoin::node
