#include "attachments/candidates.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "attachments/content.h"
#include "attachments/hasher.h"
#include "rejoin/crdt/codec.h"

namespace rejoin::node::attachments {
namespace {

constexpr const char* candidates_file = "candidates";
constexpr std::size_t digest_bytes = sizeof(Digest::bytes);
constexpr std::size_t piece_bytes = 2048 * digest_bytes;

// With this prefix, Holdings::load() removes it after a crash.
std::string spill_file() { return std::string(upload_prefix) + candidates_file; }

Status read_pieces(Files& files, const std::string& name, std::uint64_t offset,
                   const std::function<Status(std::string_view)>& take) {
  while (true) {
    REJOIN_TRY_ASSIGN(const std::string piece, files.read(name, offset, piece_bytes));
    REJOIN_TRY(take(piece));
    if (piece.size() < piece_bytes) return {};
    offset += piece.size();
  }
}

bool is_file_intact(Files& files) {
  Hasher hasher;
  const Status hashed =
      read_pieces(files, candidates_file, digest_bytes, [&](std::string_view piece) {
        hasher.add(piece);
        return Status();
      });
  const Result<std::string> checksum = files.read(candidates_file, 0, digest_bytes);
  return hashed && checksum && *checksum == hasher.finish().view();
}

// Also returns the offset at which the clocks end.
std::optional<std::pair<ScanInterval, std::uint64_t>> read_scan_interval(Files& files) {
  for (std::size_t size = piece_bytes;; size *= 2) {
    const Result<std::string> bytes = files.read(candidates_file, digest_bytes, size);
    if (!bytes) return std::nullopt;
    Reader in(*bytes);
    Result<Clock> began = Clock::decode(in);
    Result<Clock> ended = Clock::decode(in);
    if (began && ended) {
      return {{{*std::move(began), *std::move(ended)}, digest_bytes + in.position()}};
    }
    if (bytes->size() < size) return std::nullopt;
  }
}

}  // namespace

Digest attachment_id(const Reference& reference) { return sha256(file_name(reference)); }

void Candidates::load() {
  found_by_.reset();
  if (!is_file_intact(holdings_.files())) return;
  auto stored = read_scan_interval(holdings_.files());
  if (!stored) return;
  ScanInterval& scan = stored->first;
  bool has_scanned_state = false;
  (void)holdings_.read([&](const Document& document) {
    has_scanned_state = document.clock_with_retired().includes(scan.ended);
  });
  if (!has_scanned_state) return;
  found_by_ = std::move(scan);
  ids_offset_ = stored->second;
}

void Candidates::for_each(const std::function<void(const Digest& id)>& visit) const {
  const auto visit_all = [&](std::string_view ids) {
    for (Digest id; ids.size() >= digest_bytes; ids.remove_prefix(digest_bytes)) {
      std::ranges::copy(ids.substr(0, digest_bytes), id.bytes.begin());
      visit(id);
    }
    return Status();
  };
  if (!found_by_) return;
  (void)(is_saved() ? read_pieces(holdings_.files(), candidates_file, ids_offset_, visit_all)
                    : visit_all(unsaved_));
}

Status Candidates::discard() {
  found_by_.reset();
  unsaved_ = {};
  return holdings_.files().remove(candidates_file);
}

void Candidates::add_next(const Digest& id) {
  if (next_.size() < holdings_.limits().working_set * digest_bytes) {
    next_ += id.view();
  } else if (holdings_.files().write(spill_file(), spilled_bytes_, id.view())) {
    spilled_bytes_ += digest_bytes;
  }
}

Status Candidates::replace(ScanInterval scan) {
  Status saved = discard();
  if (saved) saved = save(scan);
  found_by_ = std::move(scan);
  std::string first_ids = std::exchange(next_, {});
  spilled_bytes_ = 0;
  (void)holdings_.files().remove(spill_file());
  if (!saved) unsaved_ = std::move(first_ids);
  return saved;
}

Status Candidates::save(const ScanInterval& scan) {
  Files& files = holdings_.files();
  Hasher hasher;
  std::uint64_t end = digest_bytes;
  const auto append = [&](std::string_view bytes) {
    hasher.add(bytes);
    return files.write(candidates_file, std::exchange(end, end + bytes.size()), bytes);
  };
  REJOIN_TRY(append(scan.began.encoded() + scan.ended.encoded()));
  ids_offset_ = end;
  REJOIN_TRY(append(next_));
  if (spilled_bytes_ > 0) REJOIN_TRY(read_pieces(files, spill_file(), 0, append));
  REJOIN_TRY(files.write(candidates_file, 0, hasher.finish().view()));
  return files.sync(candidates_file);
}

}  // namespace rejoin::node::attachments
