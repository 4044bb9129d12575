#include "server/attachments/uploads.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace rejoin::node {
namespace {

constexpr std::size_t uploads_per_caller_max = 64;

Error unknown_upload() {
  return make_error(ErrorCode::not_found,
                    "no such upload: it began on another node, or was ended by a restart, an error "
                    "or 10 idle minutes; start again at offset 0");
}

}  // namespace

Result<std::optional<AttachmentReference>> Uploads::add(const Space& space, const Part& part) {
  using Outcome = std::optional<AttachmentReference>;
  if (part.offset == 0 && part.is_last) {
    const Result<AttachmentReference> whole = Attachments(space).add(part.bytes);
    if (!whole) return whole.error();
    return Outcome(*whole);
  }
  const Key key{part.caller, space.name(), part.id};
  const Result<std::shared_ptr<Upload>> found = find_or_begin(key, part.offset == 0);
  std::unique_lock<std::mutex> lock;
  if (found) lock = std::unique_lock((*found)->mutex);
  if (const Outcome reference = part.is_last ? finished(key) : std::nullopt) return reference;
  if (!found) return found.error();

  std::optional<AttachmentWriter>& writer = (*found)->writer;
  if (part.offset == 0 && (!writer || writer->size() > part.bytes.size())) {
    Result<AttachmentWriter> created = Attachments(space).create();
    if (!created) {
      end(key, {});
      return created.error();
    }
    writer = *std::move(created);
  }
  if (!writer) return unknown_upload();
  const std::uint64_t size = writer->size();
  if (part.offset > size || size - part.offset > part.bytes.size()) {
    return make_error(ErrorCode::out_of_range,
                      "the upload continues at offset " + std::to_string(size));
  }
  const Status written = writer->write(std::string_view(part.bytes).substr(size - part.offset));
  if (written && !part.is_last) return Outcome();
  const Result<AttachmentReference> reference = written ? writer->finish() : written.error();
  writer.reset();
  end(key, reference ? Outcome(*reference) : std::nullopt);
  if (!reference) return reference.error();
  return Outcome(*reference);
}

Result<std::shared_ptr<Uploads::Upload>> Uploads::find_or_begin(const Key& key, bool may_begin) {
  const std::lock_guard guard(mutex_);
  auto upload = open_.find(key);
  if (upload == open_.end()) {
    if (!may_begin) return unknown_upload();
    const auto is_of_caller = [&](const auto& other) {
      return std::get<0>(other.first) == std::get<0>(key);
    };
    if (std::cmp_greater_equal(std::ranges::count_if(open_, is_of_caller),
                               uploads_per_caller_max)) {
      return make_error(ErrorCode::busy,
                        "64 uploads are unfinished; finish one, or wait 10 minutes");
    }
    finished_.erase(key);
    upload = open_.emplace(key, std::make_shared<Upload>()).first;
  }
  upload->second->used_at = std::chrono::steady_clock::now();
  return upload->second;
}

std::optional<AttachmentReference> Uploads::finished(const Key& key) {
  const std::lock_guard guard(mutex_);
  const auto found = finished_.find(key);
  return found == finished_.end() ? std::nullopt : std::optional(found->second.reference);
}

void Uploads::end(const Key& key, const std::optional<AttachmentReference>& reference) {
  const std::lock_guard guard(mutex_);
  open_.erase(key);
  if (reference) finished_[key] = {*reference, std::chrono::steady_clock::now()};
}

std::chrono::steady_clock::time_point Uploads::abandon_idle(
    std::chrono::steady_clock::duration idle_for) {
  auto oldest = std::chrono::steady_clock::now();
  const auto since = oldest - idle_for;
  std::vector<std::shared_ptr<Upload>> abandoned;  // their files are removed without the lock
  const std::lock_guard guard(mutex_);
  std::erase_if(finished_, [&](const auto& entry) { return entry.second.at <= since; });
  std::erase_if(open_, [&](const auto& entry) {
    if (entry.second->used_at > since) return false;
    abandoned.push_back(entry.second);
    return true;
  });
  for (const auto& [key, upload] : open_) oldest = std::min(oldest, upload->used_at);
  return oldest + idle_for;
}

}  // namespace rejoin::node
