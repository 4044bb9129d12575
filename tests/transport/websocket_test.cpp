#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <string>
#include <vector>

#include "websocket/frames.h"

namespace rejoin::websocket {
namespace {

using namespace std::string_literals;
using Role = Framing::Role;

TEST(WebSocket, the_accept_value_is_that_of_the_rfc) {
  EXPECT_EQ(accept_value("dGhlIHNhbXBsZSBub25jZQ=="), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
  EXPECT_NE(make_key(), make_key());
}

TEST(WebSocket, lengths_have_their_shortest_form) {
  const auto header = [](std::size_t size) {
    std::string wire;
    Framing(Role::server).write(std::string(size, 'x'), wire);
    return wire.substr(0, wire.size() - size);
  };
  EXPECT_EQ(header(125), "\x82\x7D");
  EXPECT_EQ(header(126), "\x82\x7E\x00\x7E"s);
  EXPECT_EQ(header(65535), "\x82\x7E\xFF\xFF");
  EXPECT_EQ(header(65536), "\x82\x7F\0\0\0\0\0\x01\0\0"s);
}

TEST(WebSocket, a_ping_between_fragments_is_answered) {
  const std::string masked_hello = "\x85\x37\xFA\x21\x3D\x7F\x9F\x4D\x51\x58";
  std::string wire = "\x02" + masked_hello + "\x89" + masked_hello + "\x80" + masked_hello;
  Framing server(Role::server);
  std::string bytes;
  EXPECT_TRUE(server.read(wire, bytes));
  EXPECT_EQ(bytes, "HelloHello");
  server.answer_ping(wire);
  server.answer_ping(wire);
  EXPECT_EQ(wire, "\x8A\x05Hello");
}

TEST(WebSocket, nothing_is_read_after_a_close_frame) {
  const Framing server(Role::server);
  std::string wire;
  server.write("before", wire);
  server.close(closed_by_transport, wire);
  server.write("after", wire);
  Framing client(Role::client);
  std::string bytes;
  EXPECT_FALSE(client.read(wire, bytes));
  EXPECT_EQ(bytes, "before");
  EXPECT_EQ(client.close_code(), closed_by_transport);
}

TEST(WebSocket, invalid_frames_end_the_stream) {
  // Unmasked, text, a reserved bit, a reserved opcode, a long ping, a fragmented ping.
  for (std::string wire :
       {"\x82\x01", "\x81\x81", "\xC2\x81", "\x8B\x81", "\x89\xFE", "\x09\x81"}) {
    Framing server(Role::server);
    std::string bytes;
    EXPECT_FALSE(server.read(wire, bytes));
    EXPECT_EQ(server.close_code(), protocol_error);
  }
}

RC_GTEST_PROP(WebSocket, the_stream_arrives_however_the_wire_is_split, (bool is_client)) {
  const Framing sender(is_client ? Role::client : Role::server);
  std::string sent;
  std::string wire;
  for (std::string part : *rc::gen::arbitrary<std::vector<std::string>>()) {
    part.append(*rc::gen::weightedElement<std::size_t>({{20, 0}, {5, 126}, {1, 65536}}), 'x');
    sender.write(part, wire);
    if (*rc::gen::arbitrary<bool>()) sender.ping(wire);
    sent += part;
  }
  const auto step = *rc::gen::inRange<std::size_t>(1, 5000);
  Framing receiver(is_client ? Role::server : Role::client);
  std::string pending;
  std::string received;
  for (std::size_t at = 0; at < wire.size(); at += step) {
    pending += wire.substr(at, step);
    RC_ASSERT(receiver.read(pending, received));
  }
  RC_ASSERT(pending.empty() && received == sent);
}

RC_GTEST_PROP(WebSocket, any_input_leaves_at_most_a_control_frame_unread, (std::string wire)) {
  wire.insert(wire.begin(), *rc::gen::element('\x82', '\x00', '\x89', '\x8A'));
  const std::size_t size = wire.size();
  Framing receiver(*rc::gen::element(Role::client, Role::server));
  std::string bytes;
  RC_ASSERT(!receiver.read(wire, bytes) || wire.size() < 2 + 4 + 125U);
  RC_ASSERT(bytes.size() + wire.size() <= size);
}

}  // namespace
}  // namespace rejoin::websocket
