// What makes node options valid, however they came.
#pragma once

#include <cstddef>
#include <string>

#include "rejoin/api/options.h"

namespace rejoin::node {

inline constexpr std::uint64_t cache_bytes_min = 1'000'000;
inline constexpr std::uint64_t memory_max_min = 40'000'000;  // an empty node takes half of it
inline constexpr std::chrono::milliseconds sync_every_max = std::chrono::hours(1);

// `invalid_argument` names the option, what is wrong, and what was expected.
Status validate(const NodeOptions& options);
// Parts of it.
Status validate_name(const std::string& option, const std::string& name);
Status validate_servers(const NodeOptions& options);

// Reads an access token, and returns its hash. The error's message names the file.
Result<std::string> hash_of_token_file(const std::string& file);

// How options within tables are named: "spaces[0].", "carry[0].", "spaces[0].answers[1].".
std::string space_key(std::size_t index);
std::string carry_key(std::size_t index);
std::string access_key(std::size_t index);
std::string answer_key(const std::string& space, std::size_t index);

}  // namespace rejoin::node
