// Errors inside this layer are exceptions. The service turns them back into results.
#pragma once

#include <exception>
#include <string>
#include <type_traits>
#include <utility>

#include "host/paging.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node::search {

struct Failure : std::exception {
  explicit Failure(Error cause) : error(std::move(cause)) {}
  Error error;
};

// The index file is damaged, and must be rebuilt. (A `corrupt` Failure may come from the store.)
struct Damage : Failure {
  using Failure::Failure;
};

// Another release wrote the index file.
struct OtherFormat : Damage {
  using Damage::Damage;
};

[[noreturn]] inline void fail(ErrorCode code, std::string message, std::string where = {}) {
  throw Failure(make_error(code, std::move(message), std::move(where)));
}

template <class T>
T must(Result<T> result) {
  if (!result) throw Failure(result.error());
  if constexpr (!std::is_void_v<T>) return *std::move(result);
}

template <class Work>
Result<std::invoke_result_t<Work>> attempt(const Work& work) {
  try {
    if constexpr (std::is_void_v<std::invoke_result_t<Work>>) {
      work();
      return {};
    } else {
      return work();
    }
  } catch (const Failure& failure) {
    return failure.error;
  } catch (const LoadError& failure) {
    return failure.error();
  } catch (const std::exception& failure) {  // no more memory or threads
    return make_error(ErrorCode::io, std::string("search failed: ") + failure.what());
  }
}

}  // namespace rejoin::node::search
