// Recomputes the state hash of a complete copy from its staged cells, in steps of bounded memory.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "host/paging.h"

namespace rejoin {

class CopyVerifier {
 public:
  CopyVerifier(std::string header, std::shared_ptr<CellSource> cells);
  ~CopyVerifier();
  CopyVerifier(const CopyVerifier&) = delete;
  CopyVerifier& operator=(const CopyVerifier&) = delete;

  // Reads about `bytes` more, and returns true once the hash is that of the sender. `malformed` if
  // it is not. After `io`, it may be called again.
  Result<bool> advance(std::size_t bytes);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace rejoin
