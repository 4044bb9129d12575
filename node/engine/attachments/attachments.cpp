// The public handles (rejoin/node/attachments.h).
#include "rejoin/node/attachments.h"

#include <algorithm>
#include <atomic>
#include <tuple>
#include <utility>

#include "attachments/content.h"
#include "engine/runtime.h"

namespace rejoin::node {
namespace {

using Deadline = std::chrono::steady_clock::time_point;

Deadline deadline_after(std::chrono::milliseconds timeout) {
  return std::chrono::steady_clock::now() + std::min(timeout, longest_wait);
}

Status check_writable(Runtime& runtime, const std::string& space) {
  if (!runtime.core().ask(&Core::is_read_only, space)) return {};
  return make_error(ErrorCode::invalid_argument, "the space is read-only on this device", space);
}

// Runs `work` on the attachment protocol's state of the space.
Status with_attachments(Runtime& runtime, const std::string& space,
                        const std::function<Status(attachments::SpaceSync&)>& work) {
  REJOIN_TRY_ASSIGN(const SpacePin awake, runtime.follow_attachments(space));
  return runtime.attachments().service().call([&](attachments::Sync& sync) {
    Status done;
    const Status opened = sync.with_space(space, [&](auto& open) { done = work(open); });
    return opened ? done : opened;
  });
}

// Returns the last status, whether or not it is enough.
Result<AttachmentStatus> await_status(
    Runtime& runtime, const std::string& space, const AttachmentReference& reference, bool fetches,
    Deadline deadline, const std::function<bool(const AttachmentStatus&)>& is_enough) {
  REJOIN_TRY_ASSIGN(const SpacePin awake, runtime.follow_attachments(space));
  Result<AttachmentStatus> status = AttachmentStatus();
  const Status waited = runtime.attachments().service().wait(space, deadline, [&](auto& sync) {
    status = sync.status(reference, fetches);
    return !status || is_enough(*status);
  });
  return waited ? status : waited.error();
}

std::string holders_text(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text.append(text.empty() ? "" : ", ").append(name);
  return text;
}

Error absence_of(const AttachmentReference& reference, const AttachmentStatus& status) {
  const std::string where = attachments::describe(reference);
  if (status.is_erased) return make_error(ErrorCode::expired, "the content was erased", where);
  const std::string holders = status.holders.empty()
                                  ? "no other node is known to have it"
                                  : "it is stored on " + holders_text(status.holders);
  if (status.problem) {
    return make_error(status.problem->code, status.problem->message + "; " + holders, where);
  }
  return make_error(ErrorCode::timeout,
                    "the content has not arrived (" + std::to_string(status.received) + " of " +
                        std::to_string(reference.size) + " bytes); " + holders,
                    where);
}

}  // namespace

// ---- AttachmentWriter ----

struct AttachmentWriter::Impl {
  Impl(RuntimePointer node, const std::string& name, SpacePin pin, std::uint64_t number)
      : runtime(std::move(node)),
        space(name),
        awake(std::move(pin)),
        upload(runtime->attachments().files(name), number) {}

  RuntimePointer runtime;
  std::string space;
  SpacePin awake;
  attachments::Upload upload;
};

AttachmentWriter::AttachmentWriter(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
AttachmentWriter::AttachmentWriter(AttachmentWriter&&) noexcept = default;
AttachmentWriter& AttachmentWriter::operator=(AttachmentWriter&&) noexcept = default;

// A child process must not remove its parent's unfinished file.
AttachmentWriter::~AttachmentWriter() {
  if (impl_ && impl_->runtime.shared()->is_in_forked_child()) std::ignore = impl_.release();
}

AttachmentWriter::Impl& AttachmentWriter::impl() const {
  REJOIN_REQUIRE(impl_, "an AttachmentWriter was used after it was moved from");
  impl_->runtime.without_lock();
  return *impl_;
}

Status AttachmentWriter::write(std::string_view bytes) { return impl().upload.write(bytes); }
std::uint64_t AttachmentWriter::size() const { return impl().upload.size(); }

Result<AttachmentReference> AttachmentWriter::finish() {
  Result<AttachmentReference> reference = impl().upload.finish();
  if (!reference) return reference;
  const Status added = with_attachments(*impl_->runtime, impl_->space, [&](auto& sync) {
    return sync.add(*reference, impl_->upload.name());
  });
  return added ? reference : added.error();
}

// ---- Attachments ----

Attachments::Attachments(const Space& space) : runtime_(space.runtime_), space_(space.name()) {}

Result<AttachmentWriter> Attachments::create() const {
  static std::atomic<std::uint64_t> uploads{0};
  REJOIN_TRY(check_writable(*runtime_, space_));
  // Opening the space removes the files of interrupted uploads, so it must come first, and the
  // space must stay open.
  REJOIN_TRY_ASSIGN(SpacePin awake, runtime_->follow_attachments(space_));
  const Status opened =
      with_attachments(*runtime_, space_, [](auto& /*sync*/) { return Status(); });
  if (!opened) return opened.error();
  return AttachmentWriter(
      std::make_unique<AttachmentWriter::Impl>(runtime_, space_, std::move(awake), ++uploads));
}

Result<AttachmentReference> Attachments::add(std::string_view content) const {
  Result<AttachmentWriter> writer = create();
  if (!writer) return writer.error();
  const Status written = writer->write(content);
  return written ? writer->finish() : written.error();
}

Result<AttachmentStatus> Attachments::status(const AttachmentReference& reference) const {
  return await_status(*runtime_, space_, reference, false, {}, [](const auto&) { return true; });
}

Result<AttachmentStatus> Attachments::fetch(const AttachmentReference& reference) const {
  return await_status(*runtime_, space_, reference, true, {}, [](const auto&) { return true; });
}

Result<std::string> Attachments::read(const AttachmentReference& reference, std::uint64_t offset,
                                      std::size_t bytes, std::chrono::milliseconds timeout) const {
  if (offset > reference.size) {
    return make_error(
        ErrorCode::out_of_range,
        "the offset is beyond the size of " + std::to_string(reference.size) + " bytes",
        attachments::describe(reference));
  }
  const Deadline deadline = deadline_after(timeout);
  const std::shared_ptr<attachments::Files> files = runtime_->attachments().files(space_);
  while (true) {
    const Result<AttachmentStatus> status =
        await_status(*runtime_, space_, reference, true, deadline, &AttachmentStatus::is_complete);
    if (!status) return status.error();
    if (!status->is_complete) return absence_of(reference, *status);
    Result<std::string> content = attachments::read_range(*files, reference, offset, bytes);
    if (content || !attachments::is_damage(content.error())) return content;
    const Status noted = with_attachments(*runtime_, space_, [&](auto& sync) {
      sync.holdings().note_damage(reference, content.error());
      return Status();
    });
    if (!noted) return noted.error();
    if (std::chrono::steady_clock::now() >= deadline) {
      return make_error(ErrorCode::corrupt, content.error().message,
                        attachments::describe(reference));
    }
  }
}

Status Attachments::wait_on_peers(const AttachmentReference& reference, std::size_t count,
                                  std::chrono::milliseconds timeout) const {
  if (count >= attachments::holders_max) {
    return make_error(ErrorCode::invalid_argument, "at most 15 peers can be waited for");
  }
  // It counts copies, so that every node gives the same answer.
  const auto is_enough = [&](const AttachmentStatus& status) {
    return status.holders.size() > count;
  };
  runtime_->sync_now();
  const Result<AttachmentStatus> status =
      await_status(*runtime_, space_, reference, false, deadline_after(timeout), is_enough);
  if (!status || is_enough(*status)) return status;
  return make_error(ErrorCode::timeout,
                    "the content is on " + std::to_string(status->holders.size()) + " of " +
                        std::to_string(count + 1) + " nodes (" + holders_text(status->holders) +
                        "); only peers that fetch all attachments count",
                    attachments::describe(reference));
}

Status Attachments::set_required(const AttachmentReference& reference, bool is_required) const {
  REJOIN_TRY(check_writable(*runtime_, space_));
  return with_attachments(*runtime_, space_,
                          [&](auto& sync) { return sync.require(reference, is_required); });
}

Result<std::map<std::string, bool>> Attachments::devices(
    const AttachmentReference& reference) const {
  REJOIN_TRY_ASSIGN(const AttachmentStatus known, status(reference));
  if (!known.is_required) {
    return make_error(ErrorCode::invalid_argument,
                      "devices report only required attachments; run `rejoin attachment require`",
                      attachments::describe(reference));
  }
  return runtime_->core().read()->devices_with_attachment(
      space_, attachments::reported_id(space_, reference));
}

}  // namespace rejoin::node
