#include "attachments/candidates.h"

#include <set>
#include <string>
#include <utility>

#include "rejoin/crdt/codec.h"

namespace rejoin::node::attachments {
namespace {

constexpr const char* candidates_file = "candidates";
constexpr std::size_t digest_bytes = sizeof(Digest::bytes);

// Unlike the name, it reveals nothing about content that is erased later.
Digest candidate_id(const Reference& reference) { return sha256(file_name(reference)); }

// Stops at an error, which the checksum then detects.
std::string read_candidates_file(Files& files) {
  constexpr std::size_t piece_bytes = 64U << 10;
  std::string bytes;
  while (true) {
    const Result<std::string> piece = files.read(candidates_file, bytes.size(), piece_bytes);
    if (!piece || piece->empty()) return bytes;
    bytes += *piece;
  }
}

}  // namespace

Status save_candidates(Holdings& holdings, const ScanInterval& scan) {
  std::string bytes = scan.began.encoded() + scan.ended.encoded();
  for (const auto& [reference, item] : holdings.items()) {
    if (item.is_candidate) bytes += candidate_id(reference).view();
  }
  bytes.insert(0, sha256(bytes).view());
  Status saved = discard_candidates(holdings);
  if (saved) saved = holdings.files().write(candidates_file, 0, bytes);
  return saved ? holdings.files().sync(candidates_file) : saved;
}

Status discard_candidates(Holdings& holdings) { return holdings.files().remove(candidates_file); }

std::optional<ScanInterval> load_candidates(Holdings& holdings) {
  const std::string bytes = read_candidates_file(holdings.files());
  Reader in(bytes);
  const std::string_view checksum = in.raw(digest_bytes);
  if (!in.ok() || checksum != sha256(bytes.substr(digest_bytes)).view()) return std::nullopt;
  Result<Clock> began = Clock::decode(in);
  Result<Clock> ended = Clock::decode(in);
  if (!began || !ended) return std::nullopt;

  bool has_scanned_state = false;
  (void)holdings.read([&](const Document& document) {
    has_scanned_state = document.clock_with_retired().includes(*ended);
  });
  if (!has_scanned_state) return std::nullopt;

  std::set<std::string_view> ids;
  while (in.remaining() >= digest_bytes) ids.insert(in.raw(digest_bytes));
  for (auto& [reference, item] : holdings.items()) {
    item.is_candidate = ids.contains(candidate_id(reference).view());
  }
  return ScanInterval{*std::move(began), *std::move(ended)};
}

}  // namespace rejoin::node::attachments
