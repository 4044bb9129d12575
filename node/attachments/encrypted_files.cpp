#include "attachments/encrypted_files.h"

#include <algorithm>

#include "attachments/content.h"
#include "attachments/disk_files.h"

namespace rejoin::node::attachments {
namespace {

constexpr std::size_t unit_bytes = chunk_bytes + link_bytes;
constexpr std::size_t stored_unit_bytes = unit_bytes + Cipher::overhead;
constexpr std::string_view complete_suffix = ".a";

Cipher::Context unit_context(std::uint64_t index) { return {Cipher::Purpose::attachment, {index}}; }

// Skips the files that this cipher has not named.
class DecryptedListing final : public Files::Listing {
 public:
  DecryptedListing(std::unique_ptr<Files::Listing> stored, CipherPtr cipher)
      : stored_(std::move(stored)), cipher_(std::move(cipher)) {}

  Result<std::string> next() override {
    while (true) {
      REJOIN_TRY_ASSIGN(const std::string stored, stored_->next());
      if (stored.empty()) return stored;
      if (auto name = cipher_->opened_name(stored.substr(0, stored.find('.')))) return *name;
    }
  }

 private:
  std::unique_ptr<Files::Listing> stored_;
  CipherPtr cipher_;
};

}  // namespace

bool EncryptedFiles::is_complete(std::string_view stored_name) {
  const std::size_t end = stored_name.find_first_not_of(
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");
  return end != std::string_view::npos && stored_name.substr(end) == complete_suffix;
}

std::string EncryptedFiles::stored_name(const std::string& name) const {
  return cipher_->sealed_name(name).append(parse_file_name(name) ? complete_suffix : "");
}

std::unique_ptr<Files::Listing> EncryptedFiles::list() {
  return std::make_unique<DecryptedListing>(stored_->list(), cipher_);
}

Result<bool> EncryptedFiles::exists(const std::string& name) {
  return stored_->exists(stored_name(name));
}

Result<std::string> EncryptedFiles::read_unit(const std::string& file, std::uint64_t index) {
  REJOIN_TRY_ASSIGN(const std::string sealed,
                    stored_->read(file, index * stored_unit_bytes, stored_unit_bytes));
  if (sealed.empty()) return sealed;
  if (auto plain = cipher_->opened(sealed, unit_context(index))) return *std::move(plain);
  return make_error(ErrorCode::corrupt,
                    "chunk " + std::to_string(index) + " of a stored attachment is damaged");
}

Result<std::string> EncryptedFiles::read(const std::string& name, std::uint64_t offset,
                                         std::size_t bytes) {
  const std::string file = stored_name(name);
  std::string out;
  std::size_t skipped = offset % unit_bytes;
  for (std::uint64_t index = offset / unit_bytes;; ++index, skipped = 0) {
    REJOIN_TRY_ASSIGN(const std::string unit, read_unit(file, index));
    if (skipped < unit.size()) out.append(unit, skipped, bytes - out.size());
    if (unit.size() < unit_bytes || out.size() == bytes) return out;
  }
}

Status EncryptedFiles::write(const std::string& name, std::uint64_t offset,
                             std::string_view bytes) {
  const std::string file = stored_name(name);
  if (bytes.empty()) return stored_->write(file, 0, bytes);
  std::size_t skipped = offset % unit_bytes;
  for (std::uint64_t index = offset / unit_bytes; !bytes.empty(); ++index, skipped = 0) {
    const std::string_view part = bytes.substr(0, unit_bytes - skipped);
    std::string unit;
    if (part.size() < unit_bytes) {
      Result<std::string> former = read_unit(file, index);
      if (!former && !is_damage(former.error())) return former.error();
      if (former) unit = *std::move(former);
    }
    unit.resize(std::max(unit.size(), skipped + part.size()));
    unit.replace(skipped, part.size(), part);
    REJOIN_TRY(stored_->write(file, index * stored_unit_bytes,
                              cipher_->sealed(unit, unit_context(index))));
    bytes.remove_prefix(part.size());
  }
  return {};
}

Status EncryptedFiles::sync(const std::string& name) { return stored_->sync(stored_name(name)); }

Status EncryptedFiles::rename(const std::string& from, const std::string& to) {
  return stored_->rename(stored_name(from), stored_name(to));
}

Status EncryptedFiles::remove(const std::string& name) {
  return stored_->remove(stored_name(name));
}

std::shared_ptr<Files> with_cipher(std::shared_ptr<Files> stored, CipherPtr cipher) {
  if (!cipher) return stored;
  return std::make_shared<EncryptedFiles>(std::move(stored), std::move(cipher));
}

std::shared_ptr<Files> files_in_folder(const std::string& directory, const std::string& space_hash,
                                       CipherPtr cipher) {
  return with_cipher(std::make_shared<DiskFiles>(DiskFiles::in_folder(directory, space_hash)),
                     std::move(cipher));
}

Status read_despite_damage(Files& files, const std::string& name,
                           const std::function<Status(std::string_view)>& take) {
  for (std::uint64_t offset = 0;; offset += unit_bytes) {
    Result<std::string> piece = files.read(name, offset, unit_bytes);
    if (!piece && piece.error().code == ErrorCode::corrupt) piece = std::string(unit_bytes, '\0');
    if (!piece) return piece.error();
    REJOIN_TRY(take(*piece));
    if (piece->size() < unit_bytes) return {};
  }
}

}  // namespace rejoin::node::attachments
