#include "config/backup_config.h"

#include <algorithm>
#include <utility>

namespace rejoin::node {
namespace {

constexpr std::string_view name_characters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
// S3 limits keys to 1,024 bytes, and the node's name and the backup's id follow the prefix.
constexpr std::size_t prefix_bytes_max = 512;

Error wrong_backup_option(const std::string& key, std::string what) {
  return make_error(ErrorCode::invalid_argument, std::move(what), "backup." + key);
}

bool consists_of(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == std::string_view::npos;
}

bool is_endpoint(std::string_view text) {
  if (!text.starts_with("http://") && !text.starts_with("https://")) return false;
  text.remove_prefix(text.find("//") + 2);
  if (text.ends_with('/')) text.remove_suffix(1);
  return consists_of(text, std::string(name_characters) + ":[]");
}

bool is_visible_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

}  // namespace

Result<S3Url> S3Url::parse(std::string_view text) {
  const auto wrong = [whole = std::string(text)](const std::string& what) {
    return make_error(ErrorCode::invalid_argument, "\"" + whole + "\" " + what);
  };
  // A secret may contain slashes, so the @ that follows it can be anywhere.
  const auto wrong_start = [&, has_at = text.find('@') != text.npos](const std::string& what) {
    return has_at
               ? make_error(ErrorCode::invalid_argument,
                            "an S3 URL must not contain credentials; expected s3://bucket/prefix")
               : wrong(what);
  };
  constexpr std::string_view scheme = "s3://";
  if (!text.starts_with(scheme)) return wrong_start("is not a URL like s3://bucket/prefix");
  text.remove_prefix(scheme.size());
  const std::size_t slash = std::min(text.find('/'), text.size());
  S3Url url{std::string(text.substr(0, slash)), std::string(text.substr(slash))};
  if (!consists_of(url.bucket, name_characters) || url.bucket.starts_with('.')) {
    return wrong_start("does not begin with a bucket name; the host belongs in backup.endpoint");
  }
  if (!url.prefix.ends_with('/')) url.prefix += '/';
  const auto has = [&](const char* part) { return url.prefix.find(part) != std::string::npos; };
  const auto is_control = [](unsigned char c) { return c < ' ' || c == 0x7F; };
  if (has("//") || has("/./") || has("/../") || std::ranges::any_of(url.prefix, is_control)) {
    return wrong(R"(must not contain "//", "." or ".." segments, or control characters)");
  }
  url.prefix.erase(0, 1);
  if (url.prefix.size() > prefix_bytes_max) {
    return wrong("has a prefix of more than " + std::to_string(prefix_bytes_max) + " bytes");
  }
  return url;
}

Status validate_s3_access(const BackupConfig& config) {
  if (!is_endpoint(config.endpoint)) {
    return wrong_backup_option("endpoint",
                               "must be the service's URL without a bucket or path, such as "
                               "https://s3.example.org; there is no default");
  }
  if (!consists_of(config.region, name_characters)) {
    return wrong_backup_option("region", "must be a region name, such as us-east-1");
  }
  for (const auto& [key, value] : {std::pair{"access_key_id", &config.access_key_id},
                                   std::pair{"secret_access_key", &config.secret_access_key},
                                   std::pair{"session_token", &config.session_token}}) {
    if (value->empty() && value != &config.session_token) {
      return wrong_backup_option(key, "is missing; only explicit credentials are used");
    }
    if (!is_visible_ascii(*value)) {
      return wrong_backup_option(key, "contains a blank, a line break or a non-ASCII character");
    }
  }
  const std::string& secret = config.encryption_secret;
  if (!secret.empty() && (secret.size() != 64 || !consists_of(secret, "0123456789abcdefABCDEF"))) {
    return wrong_backup_option("encryption_secret",
                               "must be 64 hexadecimal digits, as from `openssl rand -hex 32`");
  }
  return {};
}

Status validate_backup(const NodeOptions& options) {
  const BackupConfig& config = options.backup;
  if (config.url.empty() && config.seed_url.empty()) return {};
  for (const auto& [key, text] :
       {std::pair{"url", &config.url}, std::pair{"seed_url", &config.seed_url}}) {
    if (text->empty()) continue;
    if (auto url = S3Url::parse(*text); !url) return wrong_backup_option(key, url.error().message);
    if (options.directory.empty()) return wrong_backup_option(key, "requires `directory`");
  }
  if (config.every.count() < 1) return wrong_backup_option("every_ms", "must be at least 1");
  if (config.keep.count() < 1) return wrong_backup_option("keep_ms", "must be at least 1");
  if (config.increments_max < 0 || config.increments_max > backup_increments_max) {
    return wrong_backup_option("increments_max",
                               "must be between 0 and " + std::to_string(backup_increments_max));
  }
  return validate_s3_access(config);
}

}  // namespace rejoin::node
