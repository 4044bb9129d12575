#include "s3/format/envelope.h"

#include <sodium.h>
#include <xxhash.h>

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
  Envelope envelope;
  if (secret.empty()) return envelope;
  Key master{};
  std::size_t size = 0;
  if (sodium_hex2bin(master.data(), master.size(), secret.data(), secret.size(), nullptr, &size,
                     nullptr) != 0 ||
      size != master.size()) {
    return make_error(ErrorCode::invalid_argument, "the secret is not 64 hexadecimal digits");
  }
  Key& key = envelope.key_.emplace();
  crypto_kdf_derive_from_key(key.data(), key.size(), 1, kdf_context, master.data());
  std::string& id = envelope.key_id_;
  id.resize(crypto_kdf_BYTES_MIN);
  crypto_kdf_derive_from_key(as_bytes(id.data()), id.size(), 2, kdf_context, master.data());
  id.resize(key_id_bytes);
  return envelope;
}

void Envelope::seal(std::string_view name, std::string& contents) const {
  if (!key_) {
    contents += object_checksum(name, contents);
    contents += plain_magic;
    return;
  }
  const std::string nonce = random_bytes(nonce_bytes);
  std::string tag(tag_bytes, '\0');
  crypto_aead_xchacha20poly1305_ietf_encrypt_detached(
      as_bytes(contents.data()), as_bytes(tag.data()), nullptr, as_bytes(contents.data()),
      contents.size(), as_bytes(name), name.size(), nullptr, as_bytes(nonce), key_->data());
  contents.append(tag).append(nonce).append(key_id_).append(encrypted_magic);
}

Status Envelope::open(std::string_view name, std::string& object) const {
  if (object.ends_with(encrypted_magic) && object.size() >= trailer_bytes) {
    if (key_) return decrypt(*key_, name, object);
    return make_error(ErrorCode::invalid_argument,
                      "the backup is encrypted; set backup.encryption_secret");
  }
  if (!object.ends_with(plain_magic) || object.size() < checksum_bytes + magic_bytes) {
    return damaged_object("it is truncated, or is not part of a backup");
  }
  // Otherwise, anyone who can write to the bucket could supply a backup.
  if (key_) {
    return make_error(ErrorCode::invalid_argument,
                      "the backup is not encrypted; if you trust it, restore it without "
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

Status Envelope::decrypt(const Key& key, std::string_view name, std::string& object) const {
  const std::size_t size = object.size() - trailer_bytes;
  const std::string trailer = object.substr(size);
  if (trailer.substr(tag_bytes + nonce_bytes, key_id_bytes) != key_id_) {
    return make_error(ErrorCode::invalid_argument,
                      "the backup was encrypted with another backup.encryption_secret");
  }
  object.resize(size);
  const int failed = crypto_aead_xchacha20poly1305_ietf_decrypt_detached(
      as_bytes(object.data()), nullptr, as_bytes(object.data()), size, as_bytes(trailer),
      as_bytes(name), name.size(), as_bytes(trailer.substr(tag_bytes)), key.data());
  return failed == 0 ? Status() : Status(damaged_object("it fails authentication"));
}

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  randombytes_buf(bytes.data(), bytes.size());
  return bytes;
}

}  // namespace rejoin::node::s3
