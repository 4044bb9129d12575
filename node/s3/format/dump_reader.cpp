#include <xxhash.h>

#include <utility>

#include "attachments/disk_files.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hex.h"
#include "s3/format/dump.h"
#include "s3/format/patch.h"

namespace rejoin::node::s3 {
namespace {

constexpr std::size_t row_header_bytes_max = 11;
constexpr std::uint64_t bytes_between_reports = 256U << 10;

class DumpInput {
 public:
  DumpInput(PatchReader& patch, std::uint64_t bytes, const TransferHooks& hooks)
      : patch_(patch), bytes_(bytes), hooks_(hooks) {}

  bool is_at_end() const { return position_ == bytes_; }

  template <class Sink>
  Status read(std::uint64_t count, const Sink& sink) {
    if (count > bytes_ - position_) return invalid_dump("a row extends past the end");
    while (count > 0) {
      if (buffered_.empty()) {
        if (auto filled = fill(); !filled) return filled;
      }
      const std::string_view piece = buffered_.substr(0, count);
      buffered_.remove_prefix(piece.size());
      position_ += piece.size();
      count -= piece.size();
      if (auto taken = sink(piece); !taken) return taken;
    }
    return {};
  }

  // Reads a whole row into `row`, and returns its fields.
  Result<std::string_view> read_row(std::string& row) {
    row.clear();
    const auto append = [&](std::string_view piece) {
      row += piece;
      return Status();
    };
    Status status = read(2, append);
    while (status && (row.back() & 0x80) != 0 && row.size() < row_header_bytes_max) {
      status = read(1, append);
    }
    if (!status) return std::move(status).error();
    const std::size_t header_bytes = row.size();
    status = read(Reader(std::string_view(row).substr(1)).varint(), append);
    if (!status) return std::move(status).error();
    return std::string_view(row).substr(header_bytes);
  }

 private:
  Status fill() {
    const auto piece = patch_.read(bytes_ - position_);
    if (!piece) return piece.error();
    buffered_ = *piece;
    if (position_ - reported_at_ < bytes_between_reports) return {};
    reported_at_ = position_;
    hooks_.on_progress(position_, bytes_);
    return hooks_.keep_going();
  }

  PatchReader& patch_;
  std::uint64_t bytes_;
  const TransferHooks& hooks_;
  std::string_view buffered_;
  std::uint64_t position_ = 0;
  std::uint64_t reported_at_ = 0;
};

Status read_dumped_file(DumpInput& input, std::string_view fields, DumpVisitor& visitor) {
  Reader in(fields);
  const std::uint64_t bytes = in.varint();
  const std::string_view name = in.raw(in.remaining());
  if (!attachments::is_complete_file(name)) return invalid_dump("it contains an unexpected file");
  Status status = visitor.begin_file(name);
  if (status) {
    status =
        input.read(bytes, [&](std::string_view piece) { return visitor.file_contents(piece); });
  }
  return status ? visitor.end_file() : status;
}

}  // namespace

DumpHash::DumpHash()
    : state_(XXH3_createState(), [](XXH3_state_t* state) { XXH3_freeState(state); }) {
  XXH3_128bits_reset(state_.get());
}

void DumpHash::add(std::string_view row) {
  XXH3_128bits_update(state_.get(), row.data(), row.size());
}

std::string DumpHash::finish() const {
  XXH128_canonical_t hash;
  XXH128_canonicalFromHash(&hash, XXH3_128bits_digest(state_.get()));
  return to_hex(hash.digest);
}

Error invalid_dump(const std::string& what) {
  return make_error(ErrorCode::corrupt, "the backup is invalid: " + what);
}

Status read_dump(PatchReader& in, const DumpSummary& expected, DumpVisitor& visitor,
                 const TransferHooks& hooks) {
  DumpInput input(in, expected.bytes, hooks);
  DumpHash hash;
  std::string row;
  while (true) {
    const auto fields = input.read_row(row);
    if (!fields) return fields.error();
    hash.add(row);
    const auto kind = static_cast<RowKind>(row.front());
    if (kind < RowKind::space || kind > RowKind::end)
      return invalid_dump("a row has no known kind");
    if (kind == RowKind::end) break;
    Status taken = kind == RowKind::file ? read_dumped_file(input, *fields, visitor)
                                         : visitor.row(kind, *fields);
    if (!taken) return taken;
  }
  if (!input.is_at_end() || hash.finish() != expected.hash) {
    return invalid_dump("its contents do not match its manifest");
  }
  return visitor.row(RowKind::end, {});
}

}  // namespace rejoin::node::s3
