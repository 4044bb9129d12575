#include "s3/upload.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/time_now.h"
#include "rejoin/node/encryption.h"
#include "rejoin/node/replace_file.h"
#include "s3/folder.h"
#include "s3/format/differ.h"
#include "s3/format/dump.h"
#include "s3/format/index.h"
#include "s3/lineage.h"
#include "s3/retention.h"
#include "storage/backup_files.h"
#include "storage/sqlite/lock.h"

namespace rejoin::node {
namespace s3 {
namespace {

// Objects are the unit of retries, and far below the size that needs a multipart upload. A restore
// keeps one of each increment in memory, so those are smaller.
constexpr std::size_t large_object_bytes = 8U << 20;
constexpr std::size_t small_object_bytes = 1U << 20;

class Upload {
 public:
  Upload(const NodeOptions& options, const TransferHooks& hooks)
      : options_(options), caller_(hooks), hooks_(hooks) {
    hooks_.keep_going = std::bind_front(&Upload::keep_going, this);
  }
  Upload(const Upload&) = delete;
  Upload& operator=(const Upload&) = delete;

  Result<Uploaded> run(const std::shared_ptr<CredentialSource>& credentials,
                       const std::function<Result<PinnedFiles>()>& pin_files, bool full,
                       bool takes_over) {
    auto repository = Repository::open(options_.backup, options_.backup.url, hooks_, credentials);
    if (!repository) return std::move(repository).error();
    // A chain has one secret, so an earlier secret is needed only until its chains have expired.
    repository->envelope.drop_earlier_secrets();
    const Folder folder(*repository, repository->prefix_of_node(options_.name));
    const auto listing = folder.list();
    if (!listing) return listing.error();
    if (auto checked = check_encryption(folder, *listing); !checked) return checked.error();
    if (auto chosen = choose_base(folder, *listing, full); !chosen) return chosen.error();
    const Lineage lineage = Lineage::read(options_.directory, *listing);
    if (!takes_over) REJOIN_TRY(lineage.check_may_upload(folder, *listing));
    // It may be known only from the pending index, which this upload overwrites.
    REJOIN_TRY(lineage.save(options_.directory));
    store_ = lineage.next_store(*listing);
    remove_abandoned_upload(folder, *listing);

    auto pinned = pin_files();
    if (!pinned) return std::move(pinned).error();
    pinned_ = *std::move(pinned);
    const std::uint64_t now = folder.now_millis();
    const std::uint64_t own_now = time_now().wall_millis;
    const std::uint64_t newest =
        listing->complete.empty() ? 0 : listing->complete.rbegin()->time_millis;
    Status status = write_data(folder, std::max(now, newest + 1));
    // Files that have changed meanwhile may also look damaged.
    if (auto held = pinned_.check();
        !held && (status || status.error().code == ErrorCode::corrupt)) {
      status = std::move(held);
    }
    pinned_ = {};
    if (status) status = commit(folder);
    if (!status) return std::move(status).error();

    if (manifest_.about.time_millis > now + clock_skew_millis_max)
      manifest_.about.time_millis = now;
    Uploaded uploaded{folder.describe(manifest_)};
    const auto deleted = delete_expired(folder, own_now, options_.backup.keep);
    if (deleted) {
      uploaded.deleted_backups = *deleted;
    } else {
      uploaded.retention_error = deleted.error();
    }
    return uploaded;
  }

 private:
  Status keep_going() {
    if (auto going = caller_.keep_going(); !going) return going;
    const auto now = std::chrono::steady_clock::now();
    if (!pinned_.check || now - checked_at_ < std::chrono::seconds(1)) return {};
    checked_at_ = now;
    return pinned_.check();
  }

  // A secret that failed to arrive must not turn encryption off. The newest intact manifest
  // decides.
  Status check_encryption(const Folder& folder, const FolderListing& listing) const {
    if (!options_.backup.encryption_secret.empty()) return {};
    for (auto id = listing.complete.rbegin(); id != listing.complete.rend(); ++id) {
      auto manifest = folder.read_manifest(*id);
      if (manifest) break;
      Error& error = manifest.error();
      if (error.code == ErrorCode::unsupported_version) break;  // so it is not encrypted
      if (error.code == ErrorCode::corrupt || error.code == ErrorCode::not_found) continue;
      if (error.code == ErrorCode::invalid_argument) {
        error.message.insert(0, "cannot upload without encryption: ");
      }
      return std::move(error);
    }
    return {};
  }

  // Only the newest backup in the folder is extended, and only if the index describes it and none
  // of its objects is missing. Otherwise `previous_` stays null, and a new chain begins.
  Status choose_base(const Folder& folder, const FolderListing& listing, bool full) {
    if (listing.complete.empty()) return {};
    const BackupId& newest = *listing.complete.rbegin();
    auto base = folder.read_manifest(newest);
    // A manifest that is damaged, or has another secret, must not prevent further backups.
    if (!base) return base.error().code == ErrorCode::timeout ? Status(base.error()) : Status();
    if (base->about.cluster != options_.cluster) {
      return make_error(ErrorCode::invalid_argument,
                        "a node with this name in the cluster " + base->about.cluster +
                            " has its backups here; give each cluster its own backup.url",
                        folder.url(newest));
    }
    if (full || std::cmp_greater(base->layers.size(), options_.backup.increments_max)) return {};
    const std::string path = backup_index_path(options_.directory);
    auto index = IndexReader::open(path);
    if (!index || index->head().id != newest || IndexReader::verify(path) != base->dump.bytes) {
      return {};
    }
    for (const Layer& layer : base->layers) {
      const auto is_present = folder.is_present(layer);
      if (!is_present || !*is_present) return is_present;
    }
    previous_ = std::move(index);
    manifest_.layers = std::move(base->layers);
    return {};
  }

  // If this fails, retention deletes the objects later.
  void remove_abandoned_upload(const Folder& folder, const FolderListing& listing) const {
    const auto pending = IndexReader::open(pending_backup_index_path(options_.directory));
    if (!pending || listing.complete.contains(pending->head().id)) return;
    // The request that writes the manifest may have timed out, and succeeded since the listing.
    if (folder.remove_manifest(pending->head().id)) (void)folder.remove_data(pending->head().id);
  }

  Status write_data(const Folder& folder, std::uint64_t time_millis) {
    const IndexHead head{
        BackupId::generate(time_millis, previous_ ? previous_->head().id.chain : "", store_),
        previous_ ? previous_->head().fingerprint_key
                  : random_bytes(Differ::fingerprint_key_bytes)};
    auto index = IndexWriter::create(pending_backup_index_path(options_.directory), head);
    if (!index) return std::move(index).error();
    Layer& layer = manifest_.layers.emplace_back(Layer{head.id});
    const bool is_small = previous_ || options_.memory_max > 0;
    PatchWriter patch(is_small ? small_object_bytes : large_object_bytes,
                      [&](std::string& contents) { return folder.write_object(layer, contents); });
    Differ differ(head.fingerprint_key, previous_.get(), **index, patch);
    manifest_.about = {options_.name, options_.cluster, REJOIN_VERSION, time_millis, {}};
    auto dump = write_dump(options_.directory, pinned_.files, differ, manifest_.about, hooks_);
    if (!dump) return std::move(dump).error();
    manifest_.dump = *std::move(dump);
    return differ.finish();
  }

  // Another process with this node's name may have run its retention in the meantime.
  Status commit(const Folder& folder) const {
    const Layer& own = manifest_.layers.back();
    const auto is_present = folder.is_present(own);
    if (!is_present) return is_present.error();
    const auto listing = folder.list();
    if (!listing) return listing.error();
    if (!*is_present || (previous_ && !listing->complete.contains(previous_->head().id))) {
      return make_error(ErrorCode::not_found,
                        "objects of this backup were deleted while it was uploaded; check that no "
                        "other node has this name",
                        folder.url(own.id));
    }
    if (auto written = folder.write_manifest(manifest_); !written) return written;
    REJOIN_TRY(Lineage{own.id}.save(options_.directory));
    return move_into_place(pending_backup_index_path(options_.directory),
                           backup_index_path(options_.directory));
  }

  const NodeOptions& options_;
  const TransferHooks& caller_;
  TransferHooks hooks_;
  PinnedFiles pinned_;
  std::chrono::steady_clock::time_point checked_at_;
  std::unique_ptr<IndexReader> previous_;
  std::string store_;
  Manifest manifest_;
};

}  // namespace

Result<Uploaded> upload_with(const std::shared_ptr<CredentialSource>& credentials,
                             const NodeOptions& options,
                             const std::function<Result<PinnedFiles>()>& pin_files, bool full,
                             const TransferHooks& hooks, bool takes_over) {
  if (options.backup.url.empty() || options.directory.empty()) {
    return make_error(ErrorCode::invalid_argument, "an upload requires backup.url and directory");
  }
  if (options.backup.encryption_secret.empty() && is_encrypted(options.directory)) {
    return make_error(ErrorCode::invalid_argument,
                      "the store is encrypted, so its backups require backup.encryption_secret");
  }
  auto lock = sqlite::Lock::take(options.directory + "/backup.lock", true);
  if (!lock && lock.error().code == ErrorCode::busy) {
    return make_error(ErrorCode::busy, "another backup is in progress; wait for it to finish");
  }
  if (!lock) return std::move(lock).error();
  return Upload(options, hooks).run(credentials, pin_files, full, takes_over);
}

}  // namespace s3

Result<Uploaded> upload_backup(const NodeOptions& options,
                               const std::function<Result<PinnedFiles>()>& pin_files, bool full,
                               const TransferHooks& hooks, bool takes_over) {
  return s3::upload_with(s3::CredentialSource::of(options.backup), options, pin_files, full, hooks,
                         takes_over);
}

}  // namespace rejoin::node
