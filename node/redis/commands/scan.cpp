#include "redis/commands/scan.h"

#include <algorithm>
#include <charconv>

#include "redis/protocol/glob.h"
#include "rejoin/crdt/hash.h"

namespace rejoin::node::redis {
namespace {

constexpr std::uint64_t member_hashes = std::uint64_t{1} << 32;
constexpr std::size_t one_page_max = 128;     // Redis also returns a small collection at once
constexpr std::size_t member_pages_max = 32;  // each page costs a pass over the collection

}  // namespace

ScanArguments::ScanArguments(const Arguments& arguments, std::size_t index, bool takes_type) {
  const std::string_view text = arguments[index];
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), cursor);
  if (failure != std::errc() || end != text.data() + text.size()) fail("ERR invalid cursor");
  for (std::size_t i = index + 1; i < arguments.size(); i += 2) {
    if (arguments.is(i, "count")) {
      if (arguments.integer(i + 1) < 1) fail_syntax();
      count = static_cast<std::size_t>(arguments.integer(i + 1));
    } else if (arguments.is(i, "match")) {
      pattern = arguments[i + 1];
    } else if (takes_type && arguments.is(i, "type")) {
      type = arguments.lower_case(i + 1);
    } else {
      fail_syntax();
    }
  }
}

bool ScanArguments::matches(std::string_view bytes) const {
  return !pattern || matches_glob(*pattern, bytes);
}

ScanArguments member_scan_arguments(const Call& call, KeyType type) {
  ScanArguments cursor_only(Arguments(call.from(0).first(3)), 2);
  return call.key(call[1], type).exists() ? ScanArguments(call, 2) : cursor_only;
}

MemberPage::MemberPage(const ScanArguments& scan, std::size_t size) : scan_(scan) {
  const std::size_t pages =
      size <= one_page_max ? 1 : std::clamp<std::size_t>(size / scan.count, 1, member_pages_max);
  end_ = std::min(scan.cursor, member_hashes) + member_hashes / pages;
}

bool MemberPage::includes(std::string_view member) const {
  const std::uint64_t hash = hash_bytes(member).low % member_hashes;
  return scan_.cursor <= hash && hash < end_ && scan_.matches(member);
}

void MemberPage::reply(Reply& reply, std::span<const std::string> items) const {
  reply.array(2);
  reply.bulk(std::to_string(end_ >= member_hashes ? 0 : end_));
  reply.array(items.size());
  for (const std::string& item : items) reply.bulk(item);
}

}  // namespace rejoin::node::redis
