#include "storage/snapshot/blocks.h"

#include <algorithm>
#include <utility>

#include "base/packing.h"
#include "rejoin/crdt/codec.h"

namespace rejoin::node::sqlite {
namespace {

constexpr std::size_t unpacked_block_bytes_max = std::size_t{1} << 31;

}  // namespace

Status read_block(const Connection& connection, const Statement& select, const CellSink& sink) {
  const std::int64_t space = select.integer(0);
  const std::string_view first = select.bytes(1);
  const std::string_view frame = select.bytes(3);
  const auto damaged = [&](const char* how) {
    return connection.corrupt("the block from " + describe_cell(space, first) + ' ' + how);
  };
  if (!select.is_integer(0) || !select.is_blob(1) ||
      select.integer(2) != block_checksum(space, first, frame)) {
    return damaged("fails its checksum");
  }
  const Result<std::string> cells = unpacked(frame, unpacked_block_bytes_max);
  if (!cells) return damaged("cannot be decompressed");
  std::string key;
  for (Reader in(*cells); !in.at_end();) {
    const bool is_first = in.position() == 0;
    key.resize(in.varint_at_most(key.size()));
    key += in.bytes(in.remaining());
    const std::string_view bytes = in.bytes(in.remaining());
    if (!in.ok() || (is_first && key != first)) return damaged("cannot be parsed");
    if (auto status = sink(key, bytes); !status) return status;
  }
  return {};
}

BlockWriter::BlockWriter(Statement insert, std::size_t block_bytes)
    : insert_(std::move(insert)), block_bytes_(block_bytes) {}

Result<BlockWriter> BlockWriter::prepare(Connection& connection, std::size_t block_bytes) {
  auto insert = connection.prepare("INSERT INTO blocks VALUES(?, ?, ?, ?)");
  if (!insert) return std::move(insert).error();
  return BlockWriter(*std::move(insert), block_bytes);
}

Status BlockWriter::add(SpaceRow& space, std::string_view key, std::string_view bytes) {
  const bool is_large = bytes.size() >= block_bytes_;
  if (is_large || &space != space_) {
    if (auto status = end_run(); !status) return status;
  }
  space_ = &space;
  if (open_.cells.size() >= block_bytes_) {
    if (auto status = insert(full_); !status) return status;
    std::swap(full_, open_);
  }
  if (open_.cells.empty()) {
    open_.first = key;
    last_key_.clear();
  }
  const auto shared =
      static_cast<std::size_t>(std::ranges::mismatch(key, last_key_).in1 - key.begin());
  Writer out(open_.cells);
  out.varint(shared);
  out.bytes(key.substr(shared));
  out.bytes(bytes);
  last_key_ = key;
  return is_large ? end_run() : Status();
}

Status BlockWriter::end_run() {
  // The first key of a block shares nothing with another, so blocks can be concatenated.
  if (!full_.cells.empty() && open_.cells.size() < block_bytes_ / 2) {
    full_.cells += std::exchange(open_.cells, {});
  }
  if (auto status = insert(full_); !status) return status;
  return insert(open_);
}

bool BlockWriter::is_underfull() const {
  return full_.cells.empty() && !open_.cells.empty() && open_.cells.size() < block_bytes_ / 4;
}

Status BlockWriter::insert(Block& block) {
  if (block.cells.empty()) return {};
  const std::string frame = packed(block.cells);
  block.cells.clear();
  const std::int64_t checksum = block_checksum(space_->id, block.first, frame);
  space_->cells.add(checksum);
  return insert_.bind(1, space_->id)
      .bind_blob(2, block.first)
      .bind(3, checksum)
      .bind_blob(4, frame)
      .run();
}

}  // namespace rejoin::node::sqlite
