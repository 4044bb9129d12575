// SUBSCRIBE, PUBLISH and their relatives.
#include <algorithm>
#include <array>

#include "redis/execution/batch.h"
#include "redis/protocol/glob.h"

namespace rejoin::node::redis {
namespace {

Channels& accessible_channels(const Call& call, Access access) {
  Instance& instance = call.batch().instance();
  instance.check_access(call.client(), instance.databases.front(), access);
  call.check_access_to_all_keys();
  return instance.channels;
}

void confirm_subscription(Call& call, std::optional<std::string_view> name) {
  Reply& reply = call.reply();
  reply.push(3);
  reply.bulk(call.lower_case(0));
  name ? reply.bulk(*name) : reply.null();
  reply.count(call.client().subscription_count());
}

template <Topic Kind>
void subscribe(Call& call) {
  Channels& channels = accessible_channels(call, Access::read);
  std::ranges::for_each(call.from(1), check_glob_operand);
  std::set<std::string_view> added;
  for (const std::string_view name : call.from(1)) {
    if (!Channels::topics_of(call.client(), Kind).contains(name)) added.insert(name);
  }
  call.batch().instance().check_room(call.client(), added);
  for (const std::string_view name : call.from(1)) {
    channels.subscribe(call.client(), Kind, name);
    confirm_subscription(call, name);
  }
}

template <Topic Kind>
void unsubscribe(Call& call) {
  const auto& subscribed = Channels::topics_of(call.client(), Kind);
  std::vector<std::string> names(call.from(1).begin(), call.from(1).end());
  if (names.empty()) names.assign(subscribed.begin(), subscribed.end());
  if (names.empty()) confirm_subscription(call, std::nullopt);
  for (const std::string& name : names) {
    call.batch().instance().channels.unsubscribe(call.client(), Kind, name);
    confirm_subscription(call, name);
  }
}

void publish_message(Call& call) {
  const Channels& channels = accessible_channels(call, Access::write);
  check_glob_operand(call[1]);
  if (call[1].size() + call[2].size() > Relay::message_bytes_max()) {
    fail("ERR a message may have at most " + std::to_string(Relay::message_bytes_max()) + " bytes");
  }
  call.reply().count(channels.receivers_of(call[1]));
  call.batch().publish({std::string(call[1]), std::string(call[2])});
}

// MULTI and scripts hold the lock of a database, under which the other nodes cannot be looked up.
void count_subscribers(Call& call, const Channels& channels) {
  const std::span<const std::string_view> names = call.from(2);
  const bool holds_lock = call.client().job().access != Access::none;
  const std::vector<std::size_t> elsewhere =
      holds_lock ? std::vector<std::size_t>(names.size()) : channels.subscribers_elsewhere(names);
  const Channels::Subscribers& here = channels.subscribers(Topic::channel);
  call.reply().array(2 * names.size());
  for (std::size_t i = 0; i < names.size(); ++i) {
    const auto found = here.find(names[i]);
    call.reply().bulk(names[i]);
    call.reply().count(elsewhere[i] + (found == here.end() ? 0 : found->second.size()));
  }
}

void pubsub(Call& call) {
  const Channels& channels = accessible_channels(call, Access::read);
  const Channels::Subscribers& subscribers = channels.subscribers(Topic::channel);
  Reply& reply = call.reply();
  if (call.is(1, "numpat") && call.size() == 2) {
    reply.count(channels.subscribers(Topic::pattern).size());
  } else if (call.is(1, "numsub")) {
    count_subscribers(call, channels);
  } else if (call.is(1, "channels") && call.size() <= 3) {
    std::vector<std::string_view> names;
    for (const auto& [name, clients] : subscribers) {
      if (call.size() == 2 || matches_glob(call[2], name)) names.push_back(name);
    }
    reply.array(names.size());
    for (const std::string_view name : names) reply.bulk(name);
  } else {
    call.fail_subcommand("CHANNELS, NUMPAT and NUMSUB");
  }
}

}  // namespace

std::span<const Command> channel_commands() {
  constexpr unsigned flags = runs_alone | not_in_multi | while_subscribed | replies_by_push;
  static constexpr std::array commands = {
      Command{"subscribe", -2, Access::none, no_keys, subscribe<Topic::channel>, flags},
      Command{"psubscribe", -2, Access::none, no_keys, subscribe<Topic::pattern>, flags},
      Command{"unsubscribe", -1, Access::none, no_keys, unsubscribe<Topic::channel>, flags},
      Command{"punsubscribe", -1, Access::none, no_keys, unsubscribe<Topic::pattern>, flags},
      Command{"publish", 3, Access::none, no_keys, publish_message},
      Command{"pubsub", -2, Access::none, no_keys, pubsub, runs_alone},
  };
  return commands;
}

}  // namespace rejoin::node::redis
