#include "base/encryption/user_key.h"

#include <fcntl.h>
#include <sodium.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "base/encryption/key_command.h"
#include "platform/unix_socket.h"
#include "rejoin/node/text_file.h"

namespace rejoin::node {
namespace {

constexpr std::size_t key_text_bytes_max = 4096;

Error key_error(const std::string& message, const std::string& where) {
  return make_error(ErrorCode::invalid_argument, message, where);
}

Error key_not_read(int reason, const std::string& where) {
  return key_error("cannot read the encryption key: " + std::generic_category().message(reason),
                   where);
}

// Stops after more bytes than a key can have.
Result<std::string> read_key_text(const Descriptor& file, const std::string& where) {
  std::string text(key_text_bytes_max, '\0');
  std::size_t size = 0;
  while (size < text.size()) {
    const ssize_t count = ::read(file.get(), &text[size], text.size() - size);
    if (count == 0) break;
    if (count < 0 && errno != EINTR) return key_not_read(errno, where);
    if (count > 0) size += static_cast<std::size_t>(count);
  }
  text.resize(size);
  return text;
}

Result<std::string> read_key_from_command(const std::string& command, const std::string& where) {
  Result<std::string> text = run_key_command(command, key_text_bytes_max);
  if (text) return text;
  return key_error("cannot read the encryption key: " + text.error().message, where);
}

Result<std::string> read_key_from_file(const std::string& path) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return key_not_read(errno, path);
  return read_key_text(file, path);
}

Result<Cipher::Key> parse_user_key(const std::string& bytes, const std::string& where) {
  const auto invalid = [&](const std::string& cause) {
    return key_error("the encryption key " + cause +
                         "; expected 64 hexadecimal digits, as from `openssl rand -hex 32`",
                     where);
  };
  const Result<std::string> text = to_utf8(bytes, where);
  if (!text) return invalid("is not text");
  constexpr const char* blanks = " \t\r\n";
  const std::size_t start = text->find_first_not_of(blanks);
  if (start == std::string::npos) return invalid("is empty");
  const std::size_t length = text->find_last_not_of(blanks) + 1 - start;
  const std::string_view digits = std::string_view(*text).substr(start, length);
  if (digits.find_first_not_of("0123456789abcdefABCDEF") != std::string_view::npos) {
    return invalid("contains a character that is not a hexadecimal digit");
  }
  Cipher::Key key{};
  if (length != 2 * key.size()) return invalid("has " + std::to_string(length) + " digits");
  sodium_hex2bin(key.data(), key.size(), digits.data(), digits.size(), nullptr, nullptr, nullptr);
  return key;
}

}  // namespace

Result<Cipher::Key> read_user_key(const EncryptionConfig& source) {
  const bool is_file = !source.key_file.empty();
  if (is_file != source.key_command.empty()) {
    return key_error("set exactly one of key_file and key_command", "encryption");
  }
  const std::string where = is_file ? source.key_file : "encryption.key_command";
  REJOIN_TRY_ASSIGN(const std::string text, is_file
                                                ? read_key_from_file(source.key_file)
                                                : read_key_from_command(source.key_command, where));
  return parse_user_key(text, where);
}

}  // namespace rejoin::node
