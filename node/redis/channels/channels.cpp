#include "redis/channels/channels.h"

#include <algorithm>

#include "redis/execution/instance.h"
#include "redis/protocol/glob.h"

namespace rejoin::node::redis {

void Channels::relay_through(Space space) {
  counts_ = std::make_unique<SubscriberCounts>(instance_.node, space, instance_.mailbox);
  const auto find_database = [this](const std::string& name) -> const Space* {
    const auto found = std::ranges::find(instance_.databases, name, &Database::name);
    return found != instance_.databases.end() && found->space ? &*found->space : nullptr;
  };
  relay_ = std::make_unique<Relay>(std::move(space), instance_.node.name(), instance_.mailbox,
                                   instance_.limits.backlog_bytes_max / 4,
                                   instance_.options.clock_ahead_max, find_database,
                                   [this](std::string channel, std::string payload) {
                                     deliver({std::move(channel), std::move(payload)});
                                   });
}

// With `sync_every`, a write can stay on this node for longer than a message may wait.
void Channels::note_writes(const Database& database, const Clock& writes) {
  if (relay_ && instance_.options.sync_every.count() == 0)
    relay_->note_writes(database.name, writes);
}

void Channels::subscribe(Client& client, Topic topic, std::string_view name) {
  if (topics_of(client, topic).contains(name)) return;
  Instance::charge(client, name);
  topics_of(client, topic).emplace(name);
  (topic == Topic::channel ? by_channel_ : by_pattern_)[std::string(name)].insert(&client);
  if (topic == Topic::channel) share_count(name);
}

void Channels::unsubscribe(Client& client, Topic topic, const std::string& name) {
  if (topics_of(client, topic).erase(name) == 0) return;
  Instance::refund(client, name);
  Subscribers& all = topic == Topic::channel ? by_channel_ : by_pattern_;
  all[name].erase(&client);
  if (all[name].empty()) all.erase(name);
  if (topic == Topic::channel) share_count(name);
}

void Channels::share_count(std::string_view channel) {
  if (!counts_) return;
  const auto found = by_channel_.find(channel);
  counts_->set(channel, found == by_channel_.end() ? 0 : found->second.size());
  instance_.executor.schedule_turn();
}

std::vector<std::size_t> Channels::subscribers_elsewhere(
    std::span<const std::string_view> channels) const {
  return counts_ ? counts_->elsewhere(channels) : std::vector<std::size_t>(channels.size());
}

void Channels::flush() {
  if (counts_) counts_->flush();
  if (relay_) relay_->flush();
}

void Channels::unsubscribe_all(Client& client) {
  for (const Topic topic : {Topic::channel, Topic::pattern}) {
    for (const std::string& name : std::set(topics_of(client, topic))) {
      unsubscribe(client, topic, name);
    }
  }
}

std::size_t Channels::receivers_of(std::string_view channel) const {
  const auto found = by_channel_.find(channel);
  std::size_t count = found == by_channel_.end() ? 0 : found->second.size();
  for (const auto& [pattern, clients] : by_pattern_) {
    if (matches_glob(pattern, channel)) count += clients.size();
  }
  return count;
}

void Channels::publish(const Message& message) {
  deliver(message);
  if (message.about != nullptr || !relay_) return;
  relay_->add(message.channel, message.payload);
  instance_.executor.schedule_turn();
}

void Channels::deliver(const Message& message) {
  if (const auto found = by_channel_.find(message.channel); found != by_channel_.end()) {
    for (Client* client : found->second) push(*client, message, nullptr);
  }
  for (const auto& [pattern, clients] : by_pattern_) {
    if (!matches_glob(pattern, message.channel)) continue;
    for (Client* client : clients) push(*client, message, &pattern);
  }
}

void Channels::push(Client& client, const Message& message, const std::string* pattern) {
  std::string& output = client.connection->output();
  if (client.is_dropped) return;
  if (output.size() > instance_.limits.backlog_bytes_max ||
      !instance_.may_still(client, instance_.databases.front(), Access::read) ||
      (client.caller && !client.caller->reaches(Path().map(keys_map)))) {
    return client.drop();
  }
  if (message.about != nullptr && !instance_.may_still(client, *message.about, Access::read)) {
    return;
  }
  if (output.empty()) client.wake();
  Reply reply(output, client.is_resp3);
  reply.push(pattern != nullptr ? 4 : 3);
  reply.bulk(pattern != nullptr ? "pmessage" : "message");
  if (pattern != nullptr) reply.bulk(*pattern);
  reply.bulk(message.channel);
  reply.bulk(message.payload);
}

}  // namespace rejoin::node::redis
