#include "storage/snapshot/blocks.h"

#include <algorithm>
#include <utility>

#include "base/packing.h"
#include "rejoin/crdt/codec.h"
#include "store/storage.h"

namespace rejoin::node::sqlite {
namespace {

constexpr std::size_t unpacked_block_bytes_max = std::size_t{1} << 31;
// The catalog's keys are hashes, so each read and each change meets another block.
constexpr std::size_t catalog_block_bytes_max = 1u << 10;

}  // namespace

Result<BlockEnd> read_block(const Connection& connection, const Statement& select,
                            const CellSink& sink) {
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
    if (in.ok() && bytes.empty() && in.at_end() && key > first) return BlockEnd(key);
    if (!in.ok() || bytes.empty() || (is_first && key < first)) return damaged("cannot be parsed");
    if (auto status = sink(key, bytes); !status) return std::move(status).error();
  }
  return BlockEnd();
}

Error missing_block(const Connection& connection, std::int64_t space, std::string_view key) {
  return connection.corrupt("the block with " + describe_cell(space, key) + " is missing");
}

BlockWriter::BlockWriter(Statement insert, std::size_t block_bytes)
    : insert_(std::move(insert)), block_bytes_max_(block_bytes) {}

Result<BlockWriter> BlockWriter::prepare(Connection& connection, std::size_t block_bytes) {
  auto insert = connection.prepare("INSERT INTO blocks VALUES(?, ?, ?, ?)");
  if (!insert) return std::move(insert).error();
  return BlockWriter(*std::move(insert), block_bytes);
}

void BlockWriter::begin_run(SpaceRow& space, std::string first) {
  space_ = &space;
  block_bytes_ = block_bytes_max_;
  if (space.name == catalog_space) block_bytes_ = std::min(block_bytes_, catalog_block_bytes_max);
  open_ = {std::move(first), {}};
  is_open_large_ = false;
}

Status BlockWriter::add(std::string_view key, std::string_view bytes) {
  const bool is_large = bytes.size() >= block_bytes_;
  if (!open_.cells.empty() && (is_large || is_open_large_)) {
    if (auto status = end_run(std::string(key)); !status) return status;
    open_.first = key;
  } else if (open_.cells.size() >= block_bytes_) {
    if (auto status = full_.cells.empty() ? Status() : insert(full_, open_.first); !status) {
      return status;
    }
    full_ = std::exchange(open_, {std::string(key), {}});
  }
  is_open_large_ = is_large;
  if (open_.cells.empty()) last_key_.clear();
  const auto shared =
      static_cast<std::size_t>(std::ranges::mismatch(key, last_key_).in1 - key.begin());
  Writer out(open_.cells);
  out.varint(shared);
  out.bytes(key.substr(shared));
  out.bytes(bytes);
  last_key_ = key;
  return {};
}

Status BlockWriter::end_run(const BlockEnd& end) {
  // The first key of a block shares nothing with another, so blocks can be concatenated.
  if (!full_.cells.empty() && open_.cells.size() < block_bytes_ / 2) {
    full_.cells += open_.cells;
    open_ = std::exchange(full_, {});
  }
  if (auto status = full_.cells.empty() ? Status() : insert(full_, open_.first); !status) {
    return status;
  }
  return insert(open_, end.value_or(""));
}

bool BlockWriter::is_underfull() const {
  return full_.cells.empty() && open_.cells.size() < block_bytes_ / 4;
}

// The end is stored as a last cell without bytes.
Status BlockWriter::insert(Block& block, std::string_view end) {
  if (!end.empty()) {
    Writer out(block.cells);
    out.varint(0);
    out.bytes(end);
    out.bytes("");
  }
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
