// A byte stream over WebSocket frames (RFC 6455), without I/O. Message boundaries have no meaning.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace rejoin::websocket {

// The path of peer links below the URL of a node's HTTP listener.
inline constexpr std::string_view peer_path = "/peer";
// The close code with which a node reports that its transport ended the connection.
inline constexpr std::uint16_t closed_by_transport = 4000;
inline constexpr std::uint16_t going_away = 1001;
inline constexpr std::uint16_t protocol_error = 1002;

std::string make_key();  // for Sec-WebSocket-Key
std::string accept_value(std::string_view key);

// One end of a connection, after the upgrade. It buffers no payload, so frames may have any size.
class Framing {
 public:
  enum class Role : std::uint8_t { client, server };
  explicit Framing(Role role) : role_(role) {}

  // These append frames to `wire`.
  void write(std::string_view bytes, std::string& wire) const;
  void ping(std::string& wire) const;
  void close(std::uint16_t code, std::string& wire) const;
  // Answers the latest ping, if there is one.
  void answer_ping(std::string& wire);

  // Moves the payload from `wire` to `bytes`, and leaves an incomplete header or control frame.
  // Returns false once the other end has closed the stream or violated the protocol.
  bool read(std::string& wire, std::string& bytes);
  // After read() has returned false: the other end's code, or `protocol_error`.
  std::uint16_t close_code() const { return close_code_.value_or(0); }

 private:
  // Returns the number of bytes that it has consumed; 0 if it needs more.
  std::size_t read_header(std::string_view wire);
  void unmask(std::string_view payload, std::string& into);
  void write_frame(std::uint8_t opcode, std::string_view payload, std::string& wire) const;

  Role role_;
  std::uint64_t payload_left_ = 0;  // of the current data frame
  std::array<char, 4> mask_{};      // rotated to the next byte of the payload
  std::optional<std::string> ping_;
  std::optional<std::uint16_t> close_code_;
};

}  // namespace rejoin::websocket
