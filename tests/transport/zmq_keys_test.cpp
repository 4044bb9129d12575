// Transports that know each other by their keys.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <string>
#include <vector>
#include <zmq.hpp>

#include "authenticator.h"
#include "listener.h"
#include "rejoin/transport/blocked_signals.h"
#include "transports.h"
#include "zmq_sockets.h"

namespace rejoin::transport {
namespace zmq_keys_test {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::Contains;
using testing::HasSubstr;
using testing::Key;

struct Identity {
  std::string name;
  CurveKeys keys = CurveKeys::generate();
};

ZmqOptions secured(const Identity& self, const std::vector<const Identity*>& trusted) {
  ZmqOptions options = options_of(self.name);
  options.keys = self.keys;
  for (const Identity* peer : trusted) {
    options.peer_public_keys.emplace(peer->name, peer->keys.public_key);
  }
  return options;
}

TEST(ZmqTransportWithKeys, two_that_know_each_others_keys_talk_both_ways) {
  const Identity a_identity{"a"}, b_identity{"b"};
  auto a = opened(secured(a_identity, {&b_identity}));
  auto b = opened(secured(b_identity, {&a_identity}));
  ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
  ASSERT_TRUE(sent(*b, "a", "hello"));
  EXPECT_EQ(next(*a), "b: hello");
  ASSERT_TRUE(a->send("b", "welcome"));
  EXPECT_EQ(next(*b), "a: welcome");
  EXPECT_EQ(a->counters().peers_refused, 0u);
}

TEST(ZmqTransportWithKeys, a_stranger_with_another_key_is_refused) {
  const Identity a_identity{"a"}, b_identity{"b"}, stranger_identity{"b"};
  auto a = opened(secured(a_identity, {&b_identity}));
  auto stranger = opened(secured(stranger_identity, {&a_identity}));
  ASSERT_TRUE(stranger->dial("a", a->listen_endpoint()).ok());
  EXPECT_TRUE(eventually([&] {
    stranger->send("a", "let me in");
    EXPECT_FALSE(stranger->receive(0ms));
    EXPECT_FALSE(a->receive(5ms));
    return a->counters().peers_refused >= 2;  // it has tried again
  }));
  EXPECT_EQ(a->counters().messages_received, 0u);

  auto b = opened(secured(b_identity, {&a_identity}));
  ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
  EXPECT_TRUE(arrives(*b, "a", *a, "hello"));
}

TEST(ZmqTransportWithKeys, one_without_encryption_is_refused_and_refuses) {
  const Identity a_identity{"a"}, b_identity{"b"};
  auto a = opened(secured(a_identity, {&b_identity}));
  auto plain = opened(options_of("b"));
  ASSERT_TRUE(plain->dial("a", a->listen_endpoint()).ok());
  ASSERT_TRUE(a->dial("b", plain->listen_endpoint()).ok());
  auto b = opened(secured(b_identity, {&a_identity}));
  ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
  EXPECT_TRUE(eventually([&] {
    plain->send("a", "in the clear");
    EXPECT_FALSE(plain->receive(0ms));
    b->send("a", "sealed");
    const auto incoming = a->receive(5ms);
    EXPECT_TRUE(!incoming || incoming->bytes == "sealed");
    return a->counters().messages_received >= 50;
  }));
}

TEST(ZmqTransportWithKeys, a_member_under_anothers_name_is_refused) {
  const Identity a_identity{"a"}, b_identity{"b"}, c_identity{"c"};
  auto a = opened(secured(a_identity, {&b_identity, &c_identity}));
  Identity impostor = c_identity;
  impostor.name = "b";
  auto c = opened(secured(impostor, {&a_identity}));
  ASSERT_TRUE(c->dial("a", a->listen_endpoint()).ok());
  EXPECT_TRUE(eventually([&] {
    c->send("a", "I am b");
    EXPECT_FALSE(a->receive(5ms));
    return a->counters().messages_refused >= 3;
  }));
  EXPECT_EQ(a->counters().messages_received, 0u);
}

TEST(ZmqTransportWithKeys, a_refused_name_does_not_displace_its_owner) {
  const Identity a_identity{"a"}, b_identity{"b"}, c_identity{"c"};
  auto a = opened(secured(a_identity, {&b_identity, &c_identity}));
  auto b = opened(secured(b_identity, {&a_identity}));
  ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
  ASSERT_TRUE(arrives(*b, "a", *a, "the real b"));
  Identity impostor = c_identity;
  impostor.name = "b";
  auto c = opened(secured(impostor, {&a_identity}));
  ASSERT_TRUE(c->dial("a", a->listen_endpoint()).ok());
  ASSERT_TRUE(eventually([&] {
    c->send("a", "I am b");
    (void)a->receive(5ms);
    return a->counters().messages_refused > 0;
  }));
  ASSERT_TRUE(a->send("b", "for the real b"));
  EXPECT_EQ(next(*b), "a: for the real b");
  EXPECT_TRUE(a->take_disconnected().empty());
}

TEST(ZmqTransportWithKeys, a_server_with_another_key_than_expected_hears_nothing) {
  const Identity a_identity{"a"}, b_identity{"b"}, false_a{"a"};
  auto impostor = opened(secured(false_a, {&b_identity}));
  auto b = opened(secured(b_identity, {&a_identity}));
  auto a = opened(secured(a_identity, {&b_identity}));
  ASSERT_TRUE(b->dial("a", impostor->listen_endpoint()).ok());
  for (int i = 0; i < 50; ++i) {
    EXPECT_FALSE(b->send("a", "secret"));
    EXPECT_FALSE(impostor->receive(5ms));
  }
  ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
  EXPECT_TRUE(arrives(*b, "a", *a, "secret"));
  EXPECT_EQ(impostor->counters().messages_received, 0u);
}

TEST(ZmqTransportWithKeys, keys_that_cannot_work_are_invalid_arguments) {
  const Identity self{"a"}, peer{"b"};
  const auto code_of = [](ZmqOptions options) {
    const auto transport = ZmqTransport::open(std::move(options));
    return transport.ok() ? "none" : std::string(to_string(transport.error().code));
  };
  const ZmqOptions good = secured(self, {&peer});
  EXPECT_EQ(code_of(good), "none");

  ZmqOptions options = good;
  options.keys.public_key = peer.keys.public_key;
  EXPECT_EQ(code_of(options), "invalid_argument");
  options = good;
  options.keys.secret_key = "short";
  EXPECT_EQ(code_of(options), "invalid_argument");
  options = good;
  options.keys.secret_key.clear();
  EXPECT_EQ(code_of(options), "invalid_argument");
  options = good;
  options.keys = {};
  EXPECT_EQ(code_of(options), "invalid_argument");
  options = good;
  options.peer_public_keys["b"] = std::string(40, '~');
  EXPECT_EQ(code_of(options), "invalid_argument");
  options = good;
  options.peer_public_keys["c"] = peer.keys.public_key;
  EXPECT_EQ(code_of(options), "invalid_argument");
  options = good;
  options.peers = {{"c", "tcp://127.0.0.1:7000"}};
  EXPECT_EQ(code_of(options), "invalid_argument");
}

// Lets both sides of a connection look after it.
void attend(ZmqTransport& a, ZmqTransport& b) {
  (void)a.receive(1ms);
  (void)b.receive(1ms);
}

// ---- Signals, and what else may befall the check ----

TEST(ZmqTransportWithKeys, a_signal_reaches_no_thread_but_the_programs_own) {
  const Identity a_identity{"a"}, b_identity{"b"}, stranger_identity{"b"};
  struct sigaction counts {
  }, before{};
  static std::atomic<int> handled;
  handled = 0;
  counts.sa_handler = [](int) { ++handled; };
  ASSERT_EQ(::sigaction(SIGUSR1, &counts, &before), 0);
  auto a = opened(secured(a_identity, {&b_identity}));
  {
    const BlockedSignals here;
    sigset_t wanted;
    sigemptyset(&wanted);
    sigaddset(&wanted, SIGUSR1);
    const timespec limit{.tv_sec = patience.count(), .tv_nsec = 0};
    for (int i = 0; i < 50; ++i) {
      ASSERT_EQ(::kill(::getpid(), SIGUSR1), 0);
      ASSERT_EQ(::sigtimedwait(&wanted, nullptr, &limit), SIGUSR1) << "another thread took it";
    }
  }
  EXPECT_EQ(handled, 0);
  ::sigaction(SIGUSR1, &before, nullptr);

  auto stranger = opened(secured(stranger_identity, {&a_identity}));
  ASSERT_TRUE(stranger->dial("a", a->listen_endpoint()).ok());
  EXPECT_TRUE(eventually([&] {
    attend(*stranger, *a);
    EXPECT_FALSE(a->send("b", "secret"));
    return a->counters().peers_refused >= 2;
  }));
  auto b = opened(secured(b_identity, {&a_identity}));
  ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
  EXPECT_TRUE(arrives(*b, "a", *a, "hello"));
}

TEST(Authenticator, says_why_it_cannot_check_and_goes_on_when_it_can) {
  zmq::context_t context;
  zmq::socket_t in_the_way(context, zmq::socket_type::rep);
  in_the_way.bind("inproc://zeromq.zap.01");
  Authenticator authenticator(context, {});
  EXPECT_THAT(authenticator.failure(), HasSubstr("in use"));
  in_the_way.close();
  EXPECT_TRUE(eventually([&] { return authenticator.failure().empty(); }));
  context.shutdown();
}

TEST(Authenticator, closes_the_pipe_of_an_accepted_connection_after_its_answer) {
  const std::string zero_key(32, '\0'), zero_key_z85(40, '0');
  zmq::context_t context;
  Authenticator authenticator(context, {{zero_key_z85, "b"}});
  zmq::socket_t session(context, zmq::socket_type::dealer);
  session.connect("inproc://zeromq.zap.01");
  for (const std::string_view frame : {"", "1.0", "1", Authenticator::domain, "::1", "", "CURVE"}) {
    EXPECT_TRUE(session.send(zmq::buffer(frame), zmq::send_flags::sndmore));
  }
  EXPECT_TRUE(session.send(zmq::buffer(zero_key)));
  std::vector<std::string> answer;
  for (zmq::message_t frame; (answer.empty() || frame.more()) && session.recv(frame);) {
    answer.push_back(frame.to_string());
  }
  EXPECT_THAT(answer, testing::ElementsAre("", "1.0", "1", "200", "OK", zero_key_z85, ""));
  EXPECT_TRUE(eventually([&] { return (session.get(zmq::sockopt::events) & ZMQ_POLLOUT) == 0; }));
  context.shutdown();
}

TEST(ZmqTransportWithKeys, where_nobody_checks_keys_nobody_is_let_in) {
  const Identity a_identity{"a"}, b_identity{"b"};
  zmq::context_t context;
  ZmqOptions options = secured(a_identity, {&b_identity});
  auto listener = Listener::open(options.listen);
  ASSERT_TRUE(listener);
  Router router = listening_router(context, options, **listener);
  auto b = opened(secured(b_identity, {&a_identity}));
  ASSERT_TRUE(b->dial("a", (*listener)->endpoint()).ok());
  for (int i = 0; i < 30; ++i) {
    (void)b->receive(10ms);
    EXPECT_FALSE(b->send("a", "is anybody there?"));
  }
  Authenticator authenticator(context, {{b_identity.keys.public_key, "b"}});
  EXPECT_TRUE(eventually([&] {
    (void)b->receive(1ms);
    return b->send("a", "now there is");
  }));
  b.reset();
  router = {};
  context.shutdown();
}

// ---- Keys that are changed ----

TEST(ZmqTransportWithKeys, an_old_and_a_new_key_hold_side_by_side) {
  const Identity a_identity{"a"}, old_b{"b"}, new_b{"b"};
  ZmqOptions options = secured(a_identity, {&old_b});
  options.further_public_keys["b"] = {new_b.keys.public_key};
  auto a = opened(options);
  for (const Identity* identity : {&old_b, &new_b, &old_b}) {
    auto b = opened(secured(*identity, {&a_identity}));
    ASSERT_TRUE(a->dial("b", b->listen_endpoint()).ok());
    EXPECT_TRUE(arrives(*a, "b", *b, "dialled"));
    ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
    EXPECT_TRUE(arrives(*b, "a", *a, "dialling"));
    EXPECT_THAT(a->key_troubles().peers, testing::IsEmpty());
  }
}

TEST(ZmqTransportWithKeys, a_key_that_counts_no_more_ends_its_connections_and_no_others) {
  const Identity a_identity{"a"}, old_b{"b"}, new_b{"b"}, c_identity{"c"};
  auto a = opened(secured(a_identity, {&old_b, &c_identity}));
  auto b = opened(secured(old_b, {&a_identity}));
  auto c = opened(secured(c_identity, {&a_identity}));
  for (ZmqTransport* one : {b.get(), c.get()}) {
    ASSERT_TRUE(one->dial("a", a->listen_endpoint()).ok());
    ASSERT_TRUE(arrives(*one, "a", *a, "in"));
  }
  // Both keys: nobody notices.
  ZmqOptions both = secured(a_identity, {&old_b, &c_identity});
  both.further_public_keys["b"] = {new_b.keys.public_key};
  ASSERT_TRUE(a->set_keys(both).ok());
  EXPECT_TRUE(a->send("b", "still here"));
  EXPECT_EQ(next(*b), "a: still here");

  EXPECT_TRUE(a->take_disconnected().empty());
  ASSERT_TRUE(a->set_keys(secured(a_identity, {&new_b, &c_identity})).ok());
  EXPECT_TRUE(a->take_disconnected().contains("b"));
  EXPECT_TRUE(eventually([&] {
    attend(*a, *b);
    return !b->key_troubles().peers.empty();
  }));
  EXPECT_FALSE(a->send("b", "secret"));
  EXPECT_TRUE(arrives(*c, "a", *a, "in again"));
  auto again = opened(secured(new_b, {&a_identity}));
  ASSERT_TRUE(again->dial("a", a->listen_endpoint()).ok());
  EXPECT_TRUE(arrives(*again, "a", *a, "under the new key"));
}

TEST(ZmqTransportWithKeys, a_node_takes_up_a_new_key_of_its_own) {
  const Identity old_a{"a"}, new_a{"a"}, b_identity{"b"};
  auto a = opened(secured(old_a, {&b_identity}));
  ZmqOptions options = secured(b_identity, {&old_a});
  options.further_public_keys["a"] = {new_a.keys.public_key};
  auto b = opened(options);
  ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
  ASSERT_TRUE(a->dial("b", b->listen_endpoint()).ok());
  ASSERT_TRUE(arrives(*b, "a", *a, "before"));
  const std::string endpoint = a->listen_endpoint();
  ASSERT_TRUE(a->set_keys(secured(new_a, {&b_identity})).ok());
  EXPECT_EQ(a->listen_endpoint(), endpoint);
  ASSERT_TRUE(b->set_keys(secured(b_identity, {&new_a})).ok());  // the old one is over
  EXPECT_TRUE(arrives(*b, "a", *a, "after"));
  EXPECT_TRUE(arrives(*a, "b", *b, "and back"));
}

TEST(ZmqTransportWithKeys, keys_that_cannot_be_taken_up_change_nothing) {
  const Identity a_identity{"a"}, b_identity{"b"};
  auto a = opened(secured(a_identity, {&b_identity}));
  ZmqOptions broken = secured(a_identity, {&b_identity});
  broken.further_public_keys["b"] = {"short"};
  EXPECT_EQ(a->set_keys(broken).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(a->set_keys(options_of("a")).error().code, ErrorCode::invalid_argument);
  auto b = opened(secured(b_identity, {&a_identity}));
  ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
  EXPECT_TRUE(arrives(*b, "a", *a, "hello"));
}

// ---- Keys that do not fit are named ----

// What each says of the other, once both do. b dials.
struct Told {
  KeyTroubles a, b;
};
Told told(ZmqTransport& a, ZmqTransport& b) {
  Told all;
  EXPECT_TRUE(eventually([&] {
    attend(a, b);
    all = {a.key_troubles(), b.key_troubles()};
    return !all.a.refused.empty() && !all.b.peers.empty();
  }));
  return all;
}

TEST(ZmqTransportWithKeys, a_key_that_nobody_knows_is_named_on_both_sides) {
  const Identity a_identity{"a"}, b_identity{"b"}, other_b{"b"};
  auto a = opened(secured(a_identity, {&b_identity}));
  auto b = opened(secured(other_b, {&a_identity}));
  ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
  const Told all = told(*a, *b);
  EXPECT_THAT(all.a.refused,
              Contains(Key(AllOf(HasSubstr("127.0.0.1"), HasSubstr(other_b.keys.public_key)))));
  EXPECT_THAT(all.b.peers.at("a"), HasSubstr("rejects this node's public key"));
}

TEST(ZmqTransportWithKeys, another_key_than_expected_is_named_on_both_sides) {
  const Identity a_identity{"a"}, other_a{"a"}, b_identity{"b"};
  auto a = opened(secured(a_identity, {&b_identity}));
  auto b = opened(secured(b_identity, {&other_a}));
  ASSERT_TRUE(b->dial("a", a->listen_endpoint()).ok());
  const Told all = told(*a, *b);
  EXPECT_THAT(all.a.refused, Contains(Key(HasSubstr("expects a different public key"))));
  EXPECT_THAT(all.b.peers.at("a"), HasSubstr(other_a.keys.public_key));
}

TEST(ZmqTransportWithKeys, a_missing_key_is_named_on_both_sides) {
  const Identity a_identity{"a"}, b_identity{"b"};
  auto a = opened(secured(a_identity, {&b_identity}));
  auto plain = opened(options_of("b"));
  ASSERT_TRUE(plain->dial("a", a->listen_endpoint()).ok());
  ASSERT_TRUE(a->dial("b", plain->listen_endpoint()).ok());
  // Where the other side is the first to notice and to hang up, the reason is known after some
  // tries.
  EXPECT_TRUE(eventually([&] {
    attend(*a, *plain);
    return a->key_troubles().peers["b"].find("it does not use keys") != std::string::npos &&
           plain->key_troubles().peers["a"].find("it uses keys") != std::string::npos &&
           !a->key_troubles().refused.empty() && !plain->key_troubles().refused.empty();
  }));
}

TEST(ZmqTransportWithKeys, a_peer_that_is_off_is_no_trouble_with_keys) {
  const Identity a_identity{"a"}, b_identity{"b"};
  auto b = opened(secured(b_identity, {&a_identity}));
  auto a = opened(secured(a_identity, {&b_identity}));
  ASSERT_TRUE(a->dial("b", b->listen_endpoint()).ok());
  ASSERT_TRUE(arrives(*a, "b", *b, "hello"));
  b.reset();
  for (int i = 0; i < 50; ++i) (void)a->receive(10ms);
  EXPECT_THAT(a->key_troubles().peers, testing::IsEmpty());
}

}  // namespace zmq_keys_test
}  // namespace rejoin::transport
