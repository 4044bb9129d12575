#include "rejoin/node/cipher.h"

#include <sodium.h>

#include <utility>

#include "rejoin/crdt/result.h"

namespace rejoin::node {
namespace {

constexpr std::size_t nonce_bytes = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES;
static_assert(Cipher::overhead == nonce_bytes + crypto_aead_xchacha20poly1305_ietf_ABYTES);
constexpr const char* subkey_context = "rejoinAR";
constexpr int name_alphabet = sodium_base64_VARIANT_URLSAFE_NO_PADDING;

unsigned char* unsigned_bytes(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }
const unsigned char* unsigned_bytes(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

void initialize_sodium() {
  static const bool is_initialized = sodium_init() >= 0;
  REJOIN_REQUIRE(is_initialized, "libsodium failed to initialize");
}

std::array<unsigned char, 25> associated_data(const Cipher::Context& context) {
  std::array<unsigned char, 25> out{static_cast<unsigned char>(context.purpose)};
  std::size_t at = 1;
  for (const std::uint64_t number : context.position) {
    for (unsigned shift = 0; shift < 64; shift += 8) {
      out[at++] = static_cast<unsigned char>(number >> shift);
    }
  }
  return out;
}

}  // namespace

Cipher::Cipher(const Key& key, NonceSource nonces) : nonces_(std::move(nonces)) {
  initialize_sodium();
  crypto_kdf_derive_from_key(key_.data(), key_.size(), 1, subkey_context, key.data());
  crypto_kdf_derive_from_key(name_key_.data(), name_key_.size(), 2, subkey_context, key.data());
}

Cipher::~Cipher() {
  sodium_memzero(key_.data(), key_.size());
  sodium_memzero(name_key_.data(), name_key_.size());
}

void Cipher::fill_random(std::span<unsigned char> bytes) {
  initialize_sodium();
  randombytes_buf(bytes.data(), bytes.size());
}

void Cipher::encrypt(std::string_view plain, const Context& context, char* piece) const {
  const auto data = associated_data(context);
  crypto_aead_xchacha20poly1305_ietf_encrypt(
      unsigned_bytes(piece + nonce_bytes), nullptr, unsigned_bytes(plain), plain.size(),
      data.data(), data.size(), nullptr, unsigned_bytes(piece), key_.data());
}

void Cipher::seal(std::string_view plain, const Context& context, std::string& out) const {
  const std::size_t start = out.size();
  out.resize(start + plain.size() + overhead);
  char* const piece = &out[start];
  if (nonces_) {
    nonces_({piece, nonce_bytes});
  } else {
    randombytes_buf(piece, nonce_bytes);
  }
  encrypt(plain, context, piece);
}

bool Cipher::open(std::string_view sealed, const Context& context, char* out) const {
  if (sealed.size() < overhead) return false;
  const auto data = associated_data(context);
  const unsigned char* const nonce = unsigned_bytes(sealed);
  return crypto_aead_xchacha20poly1305_ietf_decrypt(
             unsigned_bytes(out), nullptr, nullptr, nonce + nonce_bytes,
             sealed.size() - nonce_bytes, data.data(), data.size(), nonce, key_.data()) == 0;
}

std::string Cipher::sealed(std::string_view plain, const Context& context) const {
  std::string out;
  seal(plain, context, out);
  return out;
}

std::optional<std::string> Cipher::opened(std::string_view sealed, const Context& context) const {
  if (sealed.size() < overhead) return std::nullopt;
  std::string out(sealed.size() - overhead, '\0');
  if (!open(sealed, context, out.data())) return std::nullopt;
  return out;
}

// The nonce is a keyed hash of the name, so it repeats only together with the whole message.
std::string Cipher::sealed_name(std::string_view name) const {
  std::string piece(name.size() + overhead, '\0');
  crypto_generichash(unsigned_bytes(piece.data()), nonce_bytes, unsigned_bytes(name), name.size(),
                     name_key_.data(), name_key_.size());
  encrypt(name, {Purpose::file_name}, piece.data());
  std::string text(sodium_base64_encoded_len(piece.size(), name_alphabet), '\0');
  sodium_bin2base64(text.data(), text.size(), unsigned_bytes(piece.data()), piece.size(),
                    name_alphabet);
  text.pop_back();  // the terminator
  return text;
}

std::optional<std::string> Cipher::opened_name(std::string_view text) const {
  std::string piece(text.size(), '\0');
  std::size_t size = 0;
  if (sodium_base642bin(unsigned_bytes(piece.data()), piece.size(), text.data(), text.size(),
                        nullptr, &size, nullptr, name_alphabet) != 0) {
    return std::nullopt;
  }
  piece.resize(size);
  return opened(piece, {Purpose::file_name});
}

}  // namespace rejoin::node
