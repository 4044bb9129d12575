// The arguments of the SCAN commands, and the cursors of HSCAN, SSCAN and ZSCAN.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "redis/commands/call.h"

namespace rejoin::node::redis {

struct ScanArguments {
  // The cursor is at `index`, and the options follow it.
  ScanArguments(const Arguments& arguments, std::size_t index, bool takes_type = false);
  bool matches(std::string_view bytes) const;

  std::uint64_t cursor = 0;
  std::size_t count = 10;
  std::optional<std::string_view> pattern;
  std::optional<std::string> type;
};

// Of HSCAN, SSCAN and ZSCAN. Redis checks the cursor, then the key, and the options if it exists.
ScanArguments member_scan_arguments(const Call& call, KeyType type);

// A page of a collection: the members whose hashes lie in a range that starts at the cursor. So a
// cursor is valid on every node, and whatever is added or removed meanwhile.
class MemberPage {
 public:
  // For `COMMAND key cursor [options]`, on a collection of `size` members.
  MemberPage(const ScanArguments& scan, std::size_t size);

  bool includes(std::string_view member) const;  // and it matches the pattern
  void reply(Reply& reply, std::span<const std::string> items) const;

 private:
  const ScanArguments& scan_;
  std::uint64_t end_;
};

}  // namespace rejoin::node::redis
