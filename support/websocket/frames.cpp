#include "websocket/frames.h"

#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>
#include <cstring>

#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/base64.h"

namespace rejoin::websocket {
namespace {

constexpr std::uint8_t op_continuation = 0;
constexpr std::uint8_t op_binary = 2;
constexpr std::uint8_t op_close = 8;
constexpr std::uint8_t op_ping = 9;
constexpr std::uint8_t op_pong = 10;

constexpr std::uint8_t final_bit = 0x80;
constexpr std::uint8_t mask_bit = 0x80;
// Of the length in the second byte. Longer payloads have their length in 2 or 8 further bytes.
constexpr std::uint8_t short_length_max = 125;
constexpr std::uint8_t length_in_two = 126;
constexpr std::uint8_t length_in_eight = 127;
constexpr std::uint16_t no_close_code = 1005;

template <std::size_t size>
std::array<char, size> random_bytes() {
  std::array<char, size> bytes{};
  const int outcome = RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), size);
  REJOIN_ASSERT(outcome == 1);
  return bytes;
}

void append_big_endian(std::uint64_t number, int bytes, std::string& into) {
  while (bytes-- > 0) into += static_cast<char>(number >> (8 * bytes));
}

std::uint64_t big_endian(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

void append_masked(std::string_view payload, std::array<char, 4> mask, std::string& into) {
  into += payload;
  std::uint32_t word_mask = 0;
  std::memcpy(&word_mask, mask.data(), mask.size());
  if (word_mask == 0) return;
  char* const bytes = into.data() + into.size() - payload.size();
  const std::uint64_t long_mask = std::uint64_t{word_mask} << 32 | word_mask;
  std::size_t at = 0;
  for (std::uint64_t word = 0; at + sizeof word <= payload.size(); at += sizeof word) {
    std::memcpy(&word, bytes + at, sizeof word);
    word ^= long_mask;
    std::memcpy(bytes + at, &word, sizeof word);
  }
  for (; at < payload.size(); ++at) bytes[at] = static_cast<char>(bytes[at] ^ mask[at % 4]);
}

}  // namespace

std::string make_key() {
  const auto nonce = random_bytes<16>();
  return base64_encode({nonce.data(), nonce.size()});
}

std::string accept_value(std::string_view key) {
  const std::string text = std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return base64_encode({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

void Framing::write(std::string_view bytes, std::string& wire) const {
  if (!bytes.empty()) write_frame(op_binary, bytes, wire);
}

void Framing::ping(std::string& wire) const { write_frame(op_ping, "", wire); }

void Framing::close(std::uint16_t code, std::string& wire) const {
  std::string payload;
  append_big_endian(code, 2, payload);
  write_frame(op_close, payload, wire);
}

void Framing::answer_ping(std::string& wire) {
  if (ping_) write_frame(op_pong, *ping_, wire);
  ping_.reset();
}

void Framing::write_frame(std::uint8_t opcode, std::string_view payload, std::string& wire) const {
  const bool is_masked = role_ == Role::client;
  const auto append_length = [&](std::size_t length) {
    wire += static_cast<char>(is_masked ? mask_bit | length : length);
  };
  wire += static_cast<char>(final_bit | opcode);
  if (payload.size() <= short_length_max) {
    append_length(payload.size());
  } else {
    const bool is_long = payload.size() > UINT16_MAX;
    append_length(is_long ? length_in_eight : length_in_two);
    append_big_endian(payload.size(), is_long ? 8 : 2, wire);
  }
  const auto mask = is_masked ? random_bytes<4>() : std::array<char, 4>{};
  if (is_masked) wire.append(mask.data(), mask.size());
  append_masked(payload, mask, wire);
}

bool Framing::read(std::string& wire, std::string& bytes) {
  std::string_view rest = wire;
  while (!rest.empty() && !close_code_) {
    std::size_t taken = 0;
    if (payload_left_ > 0) {
      taken = static_cast<std::size_t>(std::min<std::uint64_t>(payload_left_, rest.size()));
      unmask(rest.substr(0, taken), bytes);
      payload_left_ -= taken;
    } else if (taken = read_header(rest); taken == 0) {
      break;
    }
    rest.remove_prefix(taken);
  }
  wire.erase(0, wire.size() - rest.size());
  return !close_code_;
}

std::size_t Framing::read_header(std::string_view wire) {
  if (wire.size() < 2) return 0;
  const auto first = static_cast<std::uint8_t>(wire[0]);
  const auto second = static_cast<std::uint8_t>(wire[1]);
  const auto opcode = static_cast<std::uint8_t>(first & ~final_bit);  // with the reserved bits
  const auto short_length = static_cast<std::uint8_t>(second & ~mask_bit);
  const bool is_masked = (second & mask_bit) != 0;
  const bool is_data = opcode == op_binary || opcode == op_continuation;
  const bool is_control = opcode >= op_close && opcode <= op_pong && (first & final_bit) != 0 &&
                          short_length <= short_length_max;
  if ((!is_data && !is_control) || is_masked != (role_ == Role::server)) {
    close_code_ = protocol_error;
    return 0;
  }

  std::size_t length_bytes = 0;
  if (short_length > short_length_max) length_bytes = short_length == length_in_two ? 2 : 8;
  const std::size_t header_bytes = 2 + length_bytes + (is_masked ? mask_.size() : 0);
  if (wire.size() < header_bytes + (is_control ? short_length : 0)) return 0;
  if (is_masked) wire.copy(mask_.data(), mask_.size(), 2 + length_bytes);
  if (is_data) {
    payload_left_ = length_bytes == 0 ? short_length : big_endian(wire.substr(2, length_bytes));
    return header_bytes;
  }

  std::string payload;
  unmask(wire.substr(header_bytes, short_length), payload);
  if (opcode == op_ping) ping_ = payload;
  if (opcode == op_close) {
    close_code_ = payload.size() < 2 ? no_close_code
                                     : static_cast<std::uint16_t>(big_endian(payload.substr(0, 2)));
  }
  return header_bytes + short_length;
}

void Framing::unmask(std::string_view payload, std::string& into) {
  append_masked(payload, mask_, into);
  std::ranges::rotate(mask_, mask_.begin() + payload.size() % mask_.size());
}

}  // namespace rejoin::websocket
