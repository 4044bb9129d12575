#include <algorithm>

#include "redis/commands/call.h"

namespace rejoin::node::redis {

bool Arguments::is(std::size_t index, std::string_view word) const {
  return index < size() && std::ranges::equal(words_[index], word, {}, to_lower);
}

std::string Arguments::lower_case(std::size_t index) const {
  std::string lower((*this)[index]);
  std::ranges::transform(lower, lower.begin(), to_lower);
  return lower;
}

void Arguments::fail_arity() const {
  fail("ERR wrong number of arguments for '" + lower_case(0) + "' command");
}

void Arguments::fail_subcommand(std::string_view supported) const {
  fail("ERR unknown subcommand or wrong number of arguments for '" +
       std::string((*this)[1].substr(0, 128)) + "'. Rejoin supports " + std::string(supported));
}

}  // namespace rejoin::node::redis
