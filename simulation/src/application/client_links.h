// The connections between an application's clients and the simulated nodes.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "application/server_connection.h"
#include "network/luck.h"

namespace rejoin::simulation {

class Application;

// Like TCP, a connection delivers in order, and delivers late what a fault has held up.
class ClientLinks {
 public:
  struct Packet {
    enum class Kind : std::uint8_t { connect, connected, refused, data, closed };
    Kind kind;
    std::string bytes = {};
  };
  using Deliver = std::function<void(std::uint64_t id, const Packet& packet)>;  // to the client

  ClientLinks(Application& application, Random random, Deliver deliver)
      : application_(application), luck_(random), deliver_(std::move(deliver)) {}

  void connect(std::uint64_t id, std::size_t node, ClientProtocol protocol);
  // These ignore a connection that has ended.
  void send(std::uint64_t id, std::string bytes);
  void close(std::uint64_t id);
  void close_all();

 private:
  struct Link;
  using LinkPtr = std::shared_ptr<Link>;
  enum Direction : std::uint8_t { to_node, to_client };

  void transmit(const LinkPtr& link, Direction direction, Packet packet);
  void arrive(const LinkPtr& link, Direction direction);
  void arrive_at_node(const LinkPtr& link, Packet packet);
  void arrive_at_client(const LinkPtr& link, const Packet& packet);

  Application& application_;
  Luck luck_;
  const Deliver deliver_;
  std::map<std::uint64_t, LinkPtr> open_;  // at the client
};

}  // namespace rejoin::simulation
