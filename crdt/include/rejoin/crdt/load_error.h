// The exception for stored data that cannot be read.
#pragma once

#include <memory>
#include <stdexcept>
#include <utility>

#include "rejoin/crdt/result.h"

namespace rejoin {

// Thrown by views and other reads of a paged document when cells cannot be loaded: `io`, `corrupt`,
// or `limit_exceeded`. The document is unchanged.
class LoadError : public std::runtime_error {
 public:
  explicit LoadError(Error error)
      : std::runtime_error(error.to_string()), error_(std::make_shared<Error>(std::move(error))) {}

  const Error& error() const { return *error_; }

 private:
  std::shared_ptr<const Error> error_;
};

}  // namespace rejoin
