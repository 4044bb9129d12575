#include "config/backup_config.h"

#include <algorithm>
#include <cstdlib>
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

// libcurl would assume port 1080, which hardly any HTTP proxy uses.
bool is_proxy(const std::string& text) {
  const std::string origin = ProxyUrl::split(text).origin;
  return is_visible_ascii(text) && is_endpoint(origin) &&
         consists_of(std::string_view(origin).substr(origin.rfind(':') + 1), "0123456789");
}

Status validate_key_pair(const BackupConfig& config) {
  for (const auto& [key, value] : {std::pair{"access_key_id", &config.access_key_id},
                                   std::pair{"secret_access_key", &config.secret_access_key},
                                   std::pair{"session_token", &config.session_token}}) {
    if (value->empty() && value != &config.session_token) {
      return wrong_backup_option(key, "is missing; set a key pair, or backup.web_identity");
    }
    if (!is_visible_ascii(*value)) {
      return wrong_backup_option(key, "contains a blank, a line break or a non-ASCII character");
    }
  }
  return {};
}

Status validate_web_identity(const BackupConfig& config, const WebIdentity& identity) {
  if (!(config.access_key_id + config.secret_access_key + config.session_token).empty()) {
    return wrong_backup_option(config.web_identity ? "web_identity" : "role_arn",
                               "a web identity excludes access_key_id, secret_access_key and "
                               "session_token; configure only one kind of credentials");
  }
  const auto missing = [&](const std::string& key, const std::string& variable) {
    return wrong_backup_option(
        key, config.web_identity ? "is missing, and " + variable +
                                       " is not set; on EKS, annotate the pod's service account "
                                       "with eks.amazonaws.com/role-arn"
                                 : "is missing; set it, or backup.web_identity to use " + variable);
  };
  if (identity.role_arn.empty()) return missing("role_arn", "AWS_ROLE_ARN");
  if (identity.token_file.empty()) {
    return missing("web_identity_token_file", "AWS_WEB_IDENTITY_TOKEN_FILE");
  }
  if (!identity.role_arn.starts_with("arn:") || !is_visible_ascii(identity.role_arn)) {
    return wrong_backup_option("role_arn",
                               "must be an ARN, such as arn:aws:iam::123456789012:role/backups");
  }
  if (!is_endpoint(identity.sts_endpoint)) {
    return wrong_backup_option("sts_endpoint",
                               "must be a URL without a path, such as https://sts.example.org");
  }
  return {};
}

}  // namespace

bool is_visible_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

std::optional<WebIdentity> WebIdentity::of(const BackupConfig& config) {
  if (!config.web_identity && config.role_arn.empty() && config.web_identity_token_file.empty()) {
    return std::nullopt;
  }
  const auto or_variable = [&](const std::string& value, const char* name) -> std::string {
    if (!value.empty() || !config.web_identity) return value;
    // NOLINTNEXTLINE(concurrency-mt-unsafe): Rejoin never changes its environment
    const char* found = std::getenv(name);
    return found == nullptr ? "" : found;
  };
  const char* domain = config.region.starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com";
  return WebIdentity{
      or_variable(config.role_arn, "AWS_ROLE_ARN"),
      or_variable(config.web_identity_token_file, "AWS_WEB_IDENTITY_TOKEN_FILE"),
      config.sts_endpoint.empty() ? "https://sts." + config.region + domain : config.sts_endpoint};
}

ProxyUrl ProxyUrl::split(std::string_view text) {
  if (text.ends_with('/')) text.remove_suffix(1);
  const std::size_t slashes = text.find("//");
  const std::size_t at = text.rfind('@');  // a password may contain another
  if (at == text.npos || slashes > at) return {std::string(text), ""};
  const std::size_t login = slashes + 2;
  return {std::string(text.substr(0, login)).append(text.substr(at + 1)),
          std::string(text.substr(login, at - login))};
}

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

Result<BackupSecrets> BackupSecrets::parse(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  BackupSecrets parsed{{}, text.empty()};
  for (std::size_t at = 0; !text.empty() && at <= text.size();) {
    std::string_view one = text.substr(at, text.find(',', at) - at);
    at += one.size() + 1;
    one.remove_prefix(std::min(one.find_first_not_of(blanks), one.size()));
    one = one.substr(0, one.find_last_not_of(blanks) + 1);
    if (one == "none" && !parsed.secrets.empty()) {
      parsed.reads_plaintext = true;
    } else if (one.size() == 64 && consists_of(one, "0123456789abcdefABCDEF")) {
      parsed.secrets.emplace_back(one);
    } else {
      return wrong_backup_option("encryption_secret",
                                 "must be 64 hexadecimal digits, as from `openssl rand -hex 32`, "
                                 "followed by any earlier secrets, separated by commas");
    }
  }
  return parsed;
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
  const auto identity = WebIdentity::of(config);
  Status valid = identity ? validate_web_identity(config, *identity) : validate_key_pair(config);
  if (!valid) return valid;
  if (!config.proxy.empty() && !is_proxy(config.proxy)) {
    return wrong_backup_option("proxy",
                               "must be an http:// or https:// URL with a port, such as "
                               "http://proxy.example.org:3128");
  }
  return BackupSecrets::parse(config.encryption_secret);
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
  if (options.encryption.has_key() && !config.url.empty() && config.encryption_secret.empty()) {
    return wrong_backup_option("encryption_secret",
                               "is required with [encryption], or the backups would be plaintext");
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
