// The backups of one node in a bucket:
//
//   PREFIX/NODE/ID.manifest   written last, and deleted first
//   PREFIX/NODE/ID/000000     the data objects
//
// Objects are never changed, and nodes share none, so they need no locks.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "s3/client/bucket.h"
#include "s3/format/envelope.h"
#include "s3/format/manifest.h"
#include "s3/format/patch.h"

namespace rejoin::node::s3 {

// A bucket, and the secret of the backups in it.
struct Repository {
  Bucket bucket;
  Envelope envelope;
  std::string prefix;

  // `credentials` carries renewed ones from one backup to the next. Null: those of `config`.
  static Result<Repository> open(const BackupConfig& config, const std::string& url,
                                 const TransferHooks& hooks,
                                 const std::shared_ptr<CredentialSource>& credentials = nullptr);
  std::string prefix_of_node(const std::string& name) const;
};

struct FolderListing {
  std::set<BackupId> complete;                     // with a manifest
  std::set<BackupId> with_data;                    // complete or not
  std::set<std::string> subfolders;                // the prefixes of all others
  std::map<BackupId, std::uint64_t> completed_at;  // the LastModified of each manifest

  // Ids give the order of a node's backups. They give the time too, unless the service completed
  // the backup before it: ids ascend, so all that follow one from the future are in the future.
  std::uint64_t time_of(const BackupId& id) const;
};

// It refers to its repository, which must outlive it.
class Folder {
 public:
  Folder(Repository& repository, std::string prefix)
      : repository_(&repository), prefix_(std::move(prefix)) {}

  const std::string& prefix() const { return prefix_; }
  std::string url(const BackupId& id) const;
  std::uint64_t now_millis() const { return repository_->bucket.now_millis(); }
  StoredBackup describe(const Manifest& manifest) const;

  Result<FolderListing> list() const;
  Result<Manifest> read_manifest(const BackupId& id) const;
  Status write_manifest(const Manifest& manifest) const;
  // Appends an object to the layer. It overwrites `contents`.
  Status write_object(Layer& layer, std::string& contents) const;
  // Whether all objects of the layer exist, and have the right total size.
  Result<bool> is_present(const Layer& layer) const;
  std::unique_ptr<PatchReader> read_patches(const Manifest& manifest) const;

  Status remove_manifest(const BackupId& id) const;
  Status remove_data(const BackupId& id) const;

 private:
  Result<std::string> read(const std::string& name, const BackupId& backup) const;
  Status write(const std::string& name, std::string& contents) const;

  Repository* repository_;
  std::string prefix_;
};

}  // namespace rejoin::node::s3
