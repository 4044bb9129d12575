// Encrypts the names and the contents of attachment files (docs/internals/encryption.md).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "attachments/files.h"
#include "base/encryption/keyring.h"

namespace rejoin::node::attachments {

// Each record of an attachment is sealed on its own, so a torn write damages only the records that
// it touches. Reading a damaged or unwritten record gives `corrupt`.
class EncryptedFiles final : public Files {
 public:
  EncryptedFiles(std::shared_ptr<Files> stored, CipherPtr cipher)
      : stored_(std::move(stored)), cipher_(std::move(cipher)) {}

  // Whether this stored name is that of a complete attachment. It needs no key.
  static bool is_complete(std::string_view stored_name);

  std::unique_ptr<Listing> list() override;
  Result<bool> exists(const std::string& name) override;
  Result<std::string> read(const std::string& name, std::uint64_t offset,
                           std::size_t bytes) override;
  Status write(const std::string& name, std::uint64_t offset, std::string_view bytes) override;
  Status sync(const std::string& name) override;
  Status rename(const std::string& from, const std::string& to) override;
  Status remove(const std::string& name) override;

 private:
  std::string stored_name(const std::string& name) const;
  // Empty beyond the end of the file.
  Result<std::string> read_unit(const std::string& file, std::uint64_t index);

  std::shared_ptr<Files> stored_;
  CipherPtr cipher_;
};

// `stored` itself if there is no cipher.
std::shared_ptr<Files> with_cipher(std::shared_ptr<Files> stored, CipherPtr cipher);
// The files in attachments/SPACE_HASH of a directory.
std::shared_ptr<Files> files_in_folder(const std::string& directory, const std::string& space_hash,
                                       CipherPtr cipher);

// Reads a whole file in pieces, at least one. A damaged record becomes zeros, which fail their hash
// as damage in a plain file does.
Status read_despite_damage(Files& files, const std::string& name,
                           const std::function<Status(std::string_view)>& take);

}  // namespace rejoin::node::attachments
