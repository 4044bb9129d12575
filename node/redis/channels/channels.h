// Pub/sub: the subscriptions of this node's clients.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "redis/channels/relay.h"
#include "redis/channels/subscriber_counts.h"
#include "redis/execution/client.h"

namespace rejoin::node::redis {

struct Instance;

struct Message {
  std::string channel;
  std::string payload;
  const Database* about = nullptr;  // of a keyspace notification, which stays on this node
};

enum class Topic : std::uint8_t { channel, pattern };

// Channels do not belong to a database. Access to them follows access to database 0.
class Channels {
 public:
  using Subscribers = std::map<std::string, std::set<Client*>, std::less<>>;

  explicit Channels(Instance& instance) : instance_(instance) {}
  void relay_through(Space space);  // without it, messages stay on this node

  static auto& topics_of(Client& client, Topic topic) {
    return topic == Topic::channel ? client.channels : client.patterns;
  }
  const Subscribers& subscribers(Topic topic) const {
    return topic == Topic::channel ? by_channel_ : by_pattern_;
  }
  void subscribe(Client& client, Topic topic, std::string_view name);
  void unsubscribe(Client& client, Topic topic, const std::string& name);
  void unsubscribe_all(Client& client);

  std::size_t receivers_of(std::string_view channel) const;         // on this node
  void note_writes(const Database& database, const Clock& writes);  // later messages follow them
  void publish(const Message& message);
  void flush();  // to the other nodes
  // The subscribers of each channel on the other reachable nodes. No space may be locked.
  std::vector<std::size_t> subscribers_elsewhere(std::span<const std::string_view> channels) const;

 private:
  void share_count(std::string_view channel);
  void deliver(const Message& message);
  void push(Client& client, const Message& message, const std::string* pattern);

  Instance& instance_;
  Subscribers by_channel_;
  Subscribers by_pattern_;
  std::unique_ptr<Relay> relay_;
  std::unique_ptr<SubscriberCounts> counts_;
};

}  // namespace rejoin::node::redis
