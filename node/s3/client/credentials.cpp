#include "s3/client/credentials.h"

#include <chrono>
#include <filesystem>
#include <optional>
#include <utility>

#include "rejoin/node/config_sources.h"
#include "rejoin/node/text_file.h"
#include "s3/client/web_identity.h"

namespace rejoin::node::s3 {
namespace {

// A new key may take a while to become valid.
constexpr std::chrono::minutes rejected_files_pause{1};

// The configured key pair, or the present contents of its files. Only the service can tell a
// truncated secret or a mismatched pair from a good one, so new contents are on trial until it
// has accepted them.
class KeyPairSource final : public CredentialSource {
 public:
  KeyPairSource(const BackupConfig& config, Warn warn)
      : accepted_{config.access_key_id, config.secret_access_key, config.session_token},
        files_{config.access_key_id_file, config.secret_access_key_file, config.session_token_file},
        warn_(std::move(warn)) {}

  Result<Credentials> current(const std::function<Status()>& /*keep_going*/) override {
    Credentials read = read_files();
    const bool is_paused = read == rejected_ && std::chrono::steady_clock::now() < paused_until_;
    return is_paused ? accepted_ : read;
  }

  void accept(const Credentials& used) override { accepted_ = used; }

  bool reject(const Credentials& used) override {
    if (used == accepted_) {
      rejected_.reset();
      return read_files() != used;
    }
    if (rejected_ != used) warn_("the service rejected the contents of the credential files");
    rejected_ = used;
    paused_until_ = std::chrono::steady_clock::now() + rejected_files_pause;
    return true;
  }

 private:
  // Returns the accepted credentials unless all files are usable.
  Credentials read_files() {
    Credentials read = accepted_;
    for (const auto part : {&Credentials::access_key_id, &Credentials::secret_access_key,
                            &Credentials::session_token}) {
      const std::string& file = files_.*part;
      std::error_code ignored;
      // Standard input and pipes can be read only once.
      if (file.empty() || file == "-" || std::filesystem::is_other(with_home(file), ignored))
        continue;
      auto value = read_value_file(file);
      if (value && is_visible_ascii(*value)) {
        read.*part = *std::move(value);
        continue;
      }
      if (!std::exchange(is_unusable_, true)) {
        warn_(file + ": " + (value ? "does not contain one credential" : value.error().message));
      }
      return accepted_;
    }
    is_unusable_ = false;
    return read;
  }

  Credentials accepted_;
  Credentials files_;  // the path of each part; empty if it has none
  Warn warn_;
  bool is_unusable_ = false;
  std::optional<Credentials> rejected_;
  std::chrono::steady_clock::time_point paused_until_;
};

}  // namespace

std::shared_ptr<CredentialSource> CredentialSource::of(const BackupConfig& config, Warn warn) {
  if (auto identity = WebIdentity::of(config)) {
    return std::make_shared<WebIdentitySource>(config, *std::move(identity), std::move(warn));
  }
  return std::make_shared<KeyPairSource>(config, std::move(warn));
}

}  // namespace rejoin::node::s3
