// Authenticated encryption of the pieces of a node's files (docs/internals/encryption.md).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace rejoin::node {

// XChaCha20-Poly1305 with random nonces. Thread-safe.
class Cipher {
 public:
  using Key = std::array<unsigned char, 32>;
  using NonceSource = std::function<void(std::span<char>)>;

  // The values are part of the format.
  enum class Purpose : std::uint8_t {
    data_key = 1,
    database = 2,
    write_ahead_log = 3,
    journal = 4,
    commit = 5,
    attachment = 6,
    file_name = 7,
    small_file = 8,
    backup = 9,
  };
  // Where a piece belongs. It is authenticated, but not stored.
  struct Context {
    Purpose purpose;
    std::array<std::uint64_t, 3> position = {};
  };

  static constexpr std::size_t overhead = 40;  // the nonce and the tag

  // Only a simulation, which must be repeatable, may replace the system's source of nonces.
  explicit Cipher(const Key& key, NonceSource nonces = {});
  ~Cipher();
  Cipher(const Cipher&) = delete;
  Cipher& operator=(const Cipher&) = delete;

  static void fill_random(std::span<unsigned char> bytes);

  // Appends the sealed piece to `out`, which must not contain `plain`.
  void seal(std::string_view plain, const Context& context, std::string& out) const;
  // Writes sealed.size() - overhead bytes to `out`. False if the piece is not authentic.
  [[nodiscard]] bool open(std::string_view sealed, const Context& context, char* out) const;
  std::string sealed(std::string_view plain, const Context& context) const;
  std::optional<std::string> opened(std::string_view sealed, const Context& context) const;

  // Equal names give equal results, in the URL-safe alphabet of base64.
  std::string sealed_name(std::string_view name) const;
  std::optional<std::string> opened_name(std::string_view text) const;

 private:
  // The piece begins with its nonce.
  void encrypt(std::string_view plain, const Context& context, char* piece) const;

  Key key_{};
  Key name_key_{};
  NonceSource nonces_;
};

}  // namespace rejoin::node
