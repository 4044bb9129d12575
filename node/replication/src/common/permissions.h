// The part of rejoin/node/devices.h that only the protocol uses.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/devices.h"

namespace rejoin::node {

// No pattern matches a space with the reserved prefix.
bool any_pattern_matches(const std::vector<std::string>& patterns, std::string_view space);
std::vector<std::string> readable_patterns(const Permissions& permissions);
// Fails if the rule that applies to the name finds more than one site in it. permissions_of() gives
// such a name no spaces.
Status check_unambiguous(std::span<const DeviceRule> rules, std::string_view name);
// Whether a pattern has both a placeholder and a wildcard. Only then can check_separate() fail.
bool may_overlap(std::span<const DeviceRule> rules);
// Fails if a pattern for one device covers the other's, as "{name}*" does for shop-1 and shop-10.
// Devices of one site may share spaces.
Status check_separate(std::span<const DeviceRule> rules, const std::string& name,
                      const std::string& other);
bool may_have_sole_writer(std::span<const DeviceRule> rules, std::string_view space);

// These are sent to other nodes, which compare them with their own.
std::uint64_t hash_of(std::span<const DeviceRule> rules);
std::uint64_t hash_of(const Permissions& permissions);  // of its readable patterns

}  // namespace rejoin::node
