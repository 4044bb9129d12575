#include "s3/format/envelope.h"

#include <sodium.h>
#include <xxhash.h>

#include <algorithm>

#include "config/backup_config.h"

namespace rejoin::node::s3 {
namespace {

constexpr std::string_view plain_magic = "RJNOBJ1\n";
constexpr std::string_view encrypted_magic = "RJNENC1\n";
constexpr std::size_t magic_bytes = plain_magic.size();
constexpr std::size_t checksum_bytes = sizeof(XXH128_canonical_t);
constexpr std::size_t key_id_bytes = 8;
constexpr std::size_t nonce_bytes = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES;
constexpr std::size_t tag_bytes = crypto_aead_xchacha20poly1305_ietf_ABYTES;
constexpr std::size_t trailer_bytes = tag_bytes + nonce_bytes + key_id_bytes + magic_bytes;
constexpr const char* kdf_context = "rjbackup";

unsigned char* as_bytes(char* text) { return reinterpret_cast<unsigned char*>(text); }
const unsigned char* as_bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::string object_checksum(std::string_view name, std::string_view contents) {
  const XXH64_hash_t seed = XXH3_64bits(name.data(), name.size());
  XXH128_canonical_t sum;
  XXH128_canonicalFromHash(&sum, XXH3_128bits_withSeed(contents.data(), contents.size(), seed));
  return {reinterpret_cast<const char*>(sum.digest), checksum_bytes};
}

Error damaged_object(const std::string& how) {
  return make_error(ErrorCode::corrupt, "the object is damaged: " + how);
}

}  // namespace

Result<Envelope> Envelope::with_secret(std::string_view secret) {
  if (sodium_init() < 0) return make_error(ErrorCode::io, "libsodium failed to initialize");
  REJOIN_TRY_ASSIGN(const BackupSecrets parsed, BackupSecrets::parse(secret));
  Envelope envelope;
  envelope.reads_plaintext_ = parsed.reads_plaintext;
  for (const std::string& digits : parsed.secrets) {
    std::array<unsigned char, crypto_kdf_KEYBYTES> master{};
    sodium_hex2bin(master.data(), master.size(), digits.data(), digits.size(), nullptr, nullptr,
                   nullptr);
    auto& [key, id] = envelope.keys_.emplace_back();
    crypto_kdf_derive_from_key(key.data(), key.size(), 1, kdf_context, master.data());
    id.resize(crypto_kdf_BYTES_MIN);
    crypto_kdf_derive_from_key(as_bytes(id.data()), id.size(), 2, kdf_context, master.data());
    id.resize(key_id_bytes);
  }
  return envelope;
}

void Envelope::drop_earlier_secrets() {
  if (keys_.empty()) return;
  keys_.resize(1);
  reads_plaintext_ = false;
}

void Envelope::seal(std::string_view name, std::string& contents) const {
  if (keys_.empty()) {
    contents += object_checksum(name, contents);
    contents += plain_magic;
    return;
  }
  const Key& key = keys_.front();
  const std::string nonce = random_bytes(nonce_bytes);
  std::string tag(tag_bytes, '\0');
  crypto_aead_xchacha20poly1305_ietf_encrypt_detached(
      as_bytes(contents.data()), as_bytes(tag.data()), nullptr, as_bytes(contents.data()),
      contents.size(), as_bytes(name), name.size(), nullptr, as_bytes(nonce), key.bytes.data());
  contents.append(tag).append(nonce).append(key.id).append(encrypted_magic);
}

Status Envelope::open(std::string_view name, std::string& object) const {
  if (object.ends_with(encrypted_magic) && object.size() >= trailer_bytes) {
    if (!keys_.empty()) return decrypt(name, object);
    return make_error(ErrorCode::invalid_argument,
                      "the backup is encrypted; set backup.encryption_secret");
  }
  if (!object.ends_with(plain_magic) || object.size() < checksum_bytes + magic_bytes) {
    return damaged_object("it is truncated, or is not part of a backup");
  }
  // Otherwise, anyone who can write to the bucket could supply a backup.
  if (!reads_plaintext_) {
    return make_error(ErrorCode::invalid_argument,
                      "the backup is not encrypted; if you trust it, append \",none\" to "
                      "backup.encryption_secret");
  }
  const std::size_t size = object.size() - checksum_bytes - magic_bytes;
  const std::string_view whole = object;
  if (whole.substr(size, checksum_bytes) != object_checksum(name, whole.substr(0, size))) {
    return damaged_object("its checksum does not match");
  }
  object.resize(size);
  return {};
}

Status Envelope::decrypt(std::string_view name, std::string& object) const {
  const std::size_t size = object.size() - trailer_bytes;
  const std::string trailer = object.substr(size);
  const auto key =
      std::ranges::find(keys_, trailer.substr(tag_bytes + nonce_bytes, key_id_bytes), &Key::id);
  if (key == keys_.end()) {
    return make_error(ErrorCode::invalid_argument,
                      "the backup was encrypted with another backup.encryption_secret; append that "
                      "one after a comma");
  }
  object.resize(size);
  const int failed = crypto_aead_xchacha20poly1305_ietf_decrypt_detached(
      as_bytes(object.data()), nullptr, as_bytes(object.data()), size, as_bytes(trailer),
      as_bytes(name), name.size(), as_bytes(trailer.substr(tag_bytes)), key->bytes.data());
  return failed == 0 ? Status() : Status(damaged_object("it fails authentication"));
}

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  randombytes_buf(bytes.data(), bytes.size());
  return bytes;
}

}  // namespace rejoin::node::s3
