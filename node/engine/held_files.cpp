// Holds the files of a running node, so that another process can copy them.
#include <algorithm>
#include <chrono>
#include <iterator>
#include <thread>

#include "engine/runtime.h"

namespace rejoin::node {

Result<std::unique_ptr<HeldFiles>> NodeHandle::hold_files() const {
  Runtime& runtime = *runtime_;
  // Also if its hold has expired: the store could not tell a new hold from that one.
  if (runtime.has_held_files().exchange(true)) {
    return make_error(ErrorCode::busy, "another backup is in progress; wait for it to finish");
  }
  std::unique_ptr<HeldFiles> files(new HeldFiles(runtime_));  // releases them whatever follows
  bool is_written_anew = false;  // then the store can be held in a moment
  const auto hold = [&](SqliteStorage& storage, history::Archive* archive) -> Status {
    auto held = storage.hold_files();
    is_written_anew = !held && held.error().code == ErrorCode::busy;
    if (!held) return std::move(held).error();
    files->files_ = *std::move(held);
    if (archive == nullptr) return {};
    auto history = archive->hold_file();
    if (!history) return std::move(history).error();
    files->files_.push_back(*std::move(history));
    files->with_history_ = true;
    return {};
  };
  runtime.end_sync_window(std::chrono::seconds(3));
  Status held = runtime.disk().between_batches(hold);
  for (; is_written_anew; held = runtime.disk().between_batches(hold)) {
    is_written_anew = false;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  if (!held) return std::move(held).error();
  auto attachments = runtime.attachments().hold_files();
  if (!attachments) return std::move(attachments).error();
  std::ranges::move(*attachments, std::back_inserter(files->files_));
  return files;
}

HeldFiles::~HeldFiles() {
  if (runtime_.shared()->is_in_forked_child()) return;
  runtime_->attachments().release_files();
  (void)runtime_->disk().between_batches(
      [&](SqliteStorage& storage, history::Archive* archive) -> Status {
        storage.release_files();
        if (archive != nullptr) archive->release_file();
        return {};
      });  // where the node stops they are released already
  runtime_->has_held_files() = false;
}

Status HeldFiles::check() {
  return runtime_->disk().between_batches(
      [&](SqliteStorage& storage, history::Archive* archive) -> Status {
        if (storage.are_files_held() && (!with_history_ || archive->is_file_held())) return {};
        return make_error(ErrorCode::expired,
                          "the backup's snapshot expired because the node wrote too much or erased "
                          "content in the meantime; retry, writing the backup to a faster disk");
      });
}

}  // namespace rejoin::node
