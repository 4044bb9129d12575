// Temporary credentials, which STS issues in exchange for an OpenID Connect token.
#pragma once

#include <chrono>
#include <utility>

#include "s3/client/credentials.h"

namespace rejoin::node::s3 {

// Renews the credentials on their first use after half of their lifetime. If that fails, it keeps
// them until they expire.
class WebIdentitySource final : public CredentialSource {
 public:
  WebIdentitySource(BackupConfig config, WebIdentity identity, Warn warn)
      : config_(std::move(config)), identity_(std::move(identity)), warn_(std::move(warn)) {}

  Result<Credentials> current(const std::function<Status()>& keep_going) override;
  void accept(const Credentials& /*used*/) override {}
  bool reject(const Credentials& used) override;

 private:
  using Time = std::chrono::steady_clock::time_point;

  Status renew(const std::function<Status()>& keep_going);

  BackupConfig config_;
  WebIdentity identity_;
  Warn warn_;
  Credentials credentials_;
  Time renew_at_ = Time::min();
  Time expires_at_ = Time::min();
  int token_rejections_ = 0;  // in a row
};

}  // namespace rejoin::node::s3
