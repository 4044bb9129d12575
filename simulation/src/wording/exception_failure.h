// Turns an exception from a workload into a failed check.
#pragma once

#include <boost/core/demangle.hpp>
#include <exception>
#include <string>
#include <typeinfo>

namespace rejoin::simulation {

struct ExceptionFailure {
  std::string check;  // the exception's type
  std::string message;
};

// Call it in a catch block.
inline ExceptionFailure current_exception_failure() {
  try {
    throw;
  } catch (const std::exception& exception) {
    const std::string type = boost::core::demangle(typeid(exception).name());
    return {type, *exception.what() == 0 ? type : exception.what()};
  } catch (...) {
    return {"an exception", "the workload threw an exception of an unknown type"};
  }
}

}  // namespace rejoin::simulation
