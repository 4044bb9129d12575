// Attachments in a node's directory: attachments/SPACE_HASH/FILE.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "attachments/files.h"
#include "rejoin/crdt/id.h"
#include "rejoin/node/store_file.h"

namespace rejoin::node::attachments {

// Thread-safe. It leaves some of the disk free, so that the store can still be written.
class DiskFiles final : public Files {
 public:
  DiskFiles(const std::string& directory, std::string_view space);
  static DiskFiles in_folder(const std::string& directory, const std::string& space_hash);

  bool exist() const;
  Status remove_all() const;

  std::unique_ptr<Listing> list() override;
  Result<bool> exists(const std::string& name) override;
  Result<std::string> read(const std::string& name, std::uint64_t offset,
                           std::size_t bytes) override;
  Status write(const std::string& name, std::uint64_t offset, std::string_view bytes) override;
  Status sync(const std::string& name) override;
  Status rename(const std::string& from, const std::string& to) override;
  Status remove(const std::string& name) override;

 private:
  std::string path_of(const std::string& name) const { return folder_ + '/' + name; }
  Status make_folder() const;

  std::string directory_;
  std::string folder_;
};

// Earlier releases mark a removed space with a file beside its folder. This deletes the files of
// the marked spaces that are not open, and then the markers.
Status finish_removals(const std::string& directory, const std::vector<std::string>& open_spaces);
bool has_any_files(const std::string& directory);
// The complete attachments of all spaces, with names that are relative to the directory.
Result<std::vector<StoreFile>> complete_files(const std::string& directory);
bool is_complete_file(std::string_view relative_name);

}  // namespace rejoin::node::attachments
