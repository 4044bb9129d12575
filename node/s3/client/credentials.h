// The credentials for requests to S3, which can change while a node runs.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "s3/client/http.h"

namespace rejoin::node::s3 {

// For one thread at a time.
class CredentialSource {
 public:
  // Reports why the previous credentials stay in use.
  using Warn = std::function<void(const std::string&)>;

  // Returns a web identity if the config has one, and otherwise its key pair. It contacts nothing.
  static std::shared_ptr<CredentialSource> of(
      const BackupConfig& config, Warn warn = [](const std::string&) {});
  virtual ~CredentialSource() = default;

  // Returns the credentials for the next request. `timeout` means a failure that may pass.
  virtual Result<Credentials> current(const std::function<Status()>& keep_going) = 0;
  // The service has accepted these.
  virtual void accept(const Credentials& used) = 0;
  // The service has rejected these. Returns whether current() may now return others.
  virtual bool reject(const Credentials& used) = 0;
};

}  // namespace rejoin::node::s3
