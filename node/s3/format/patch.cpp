#include "s3/format/patch.h"

#include <algorithm>
#include <utility>

#include "base/packing.h"
#include "rejoin/crdt/codec.h"

namespace rejoin::node::s3 {
namespace {

constexpr std::size_t frame_bytes = 256U << 10;
constexpr std::size_t frame_bytes_max = 1U << 20;
constexpr int operation_bits = 2;

Error invalid_patch() {
  return make_error(ErrorCode::corrupt, "the backup's objects do not fit together");
}

}  // namespace

PatchWriter::PatchWriter(std::size_t object_bytes, PutObject put)
    : object_bytes_(object_bytes), put_(std::move(put)) {}

Status PatchWriter::insert(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::string_view piece = bytes.substr(0, frame_bytes / 4);
    bytes.remove_prefix(piece.size());
    if (auto added = add_run(PatchOperation::insert, piece.size()); !added) return added;
    inserted_ += piece;
    if (frame_.size() + inserted_.size() < frame_bytes) continue;
    if (auto ended = end_run(); !ended) return ended;
  }
  return {};
}

Status PatchWriter::add_run(PatchOperation operation, std::uint64_t bytes) {
  if (operation != run_) {
    if (auto ended = end_run(); !ended) return ended;
  }
  run_ = operation;
  run_bytes_ += bytes;
  return {};
}

Status PatchWriter::end_run() {
  if (run_bytes_ == 0) return {};
  Writer out(frame_);
  out.varint(std::exchange(run_bytes_, 0) << operation_bits | static_cast<std::uint8_t>(run_));
  out.raw(inserted_);
  inserted_.clear();
  return frame_.size() < frame_bytes ? Status() : end_frame();
}

Status PatchWriter::end_frame() {
  object_.reserve(object_bytes_ + 2 * frame_bytes);
  Writer(object_).bytes(packed(frame_));
  frame_.clear();
  if (object_.size() < object_bytes_) return {};
  Status put = put_(object_);
  object_.clear();
  return put;
}

Status PatchWriter::finish() {
  Status status = end_run();
  if (status && !frame_.empty()) status = end_frame();
  return status && !object_.empty() ? put_(object_) : status;
}

PatchReader::PatchReader(std::uint64_t objects, GetObject get, std::unique_ptr<PatchReader> base)
    : objects_(objects), get_(std::move(get)), base_(std::move(base)) {}

Result<std::string_view> PatchReader::read(std::uint64_t bytes_max) {
  while (true) {
    if (remaining_ == 0) {
      if (auto next = next_operation(); !next) return std::move(next).error();
    }
    if (operation_ == PatchOperation::insert) {
      const std::string_view bytes = unread_frame_.substr(0, std::min(bytes_max, remaining_));
      unread_frame_.remove_prefix(bytes.size());
      remaining_ -= bytes.size();
      return bytes;
    }
    const bool copies = operation_ == PatchOperation::copy;
    auto bytes = base_->read(copies ? std::min(bytes_max, remaining_) : remaining_);
    if (!bytes) return bytes;
    remaining_ -= bytes->size();
    if (copies) return bytes;
  }
}

Status PatchReader::next_operation() {
  if (unread_frame_.empty()) {
    if (auto next = next_frame(); !next) return next;
  }
  Reader in(unread_frame_);
  const std::uint64_t code = in.varint();
  unread_frame_.remove_prefix(in.position());
  operation_ = static_cast<PatchOperation>(code & ((1U << operation_bits) - 1));
  remaining_ = code >> operation_bits;
  const bool is_possible = operation_ == PatchOperation::insert
                               ? remaining_ <= unread_frame_.size()
                               : base_ && operation_ <= PatchOperation::skip;
  return is_possible && remaining_ > 0 ? Status() : Status(invalid_patch());
}

Status PatchReader::next_frame() {
  if (unread_object_.empty()) {
    if (next_object_ == objects_) return invalid_patch();
    std::string().swap(object_);  // frees it before the next one arrives
    auto object = get_(next_object_++);
    if (!object) return std::move(object).error();
    object_ = *std::move(object);
    unread_object_ = object_;
  }
  Reader in(unread_object_);
  auto frame = unpacked(in.bytes(in.remaining()), frame_bytes_max);
  if (!frame) return invalid_patch();
  unread_object_.remove_prefix(in.position());
  frame_ = *std::move(frame);
  unread_frame_ = frame_;
  return {};
}

}  // namespace rejoin::node::s3
