#include "redis/channels/subscriber_counts.h"

#include <random>

#include "host/paging.h"
#include "redis/commands/layout.h"

namespace rejoin::node::redis {
namespace {

constexpr std::string_view counts_map = "rejoin.subscribers";

}  // namespace

SubscriberCounts::SubscriberCounts(NodeHandle node, Space space, Mailbox& mailbox)
    : node_(std::move(node)),
      space_(std::move(space)),
      process_(std::to_string(std::random_device()())) {
  const auto check_soon = [this, &mailbox] {
    if (!is_check_due_.exchange(true)) mailbox.post([this] { remove_earlier_processes(); });
  };
  watch_ = space_.watch(Path().map(counts_map).map(node_.name()),
                        [check_soon](const ChangeNotice&) { check_soon(); });
  check_soon();
}

void SubscriberCounts::set(std::string_view channel, std::size_t count) {
  unsent_[std::string(Name(channel).name())] = count;
}

// After a failure, the next flush tries again.
void SubscriberCounts::flush() {
  if (unsent_.empty()) return;
  const auto written = space_.transact([&](Transaction& transaction) {
    MapRef counts = transaction.root().map(counts_map).map(node_.name()).map(process_);
    for (const auto& [name, count] : unsent_) {
      RegisterRef cell = counts.reg(name);
      // A name that is too long once it is escaped must not hold back the others.
      (void)(count == 0 ? cell.clear() : cell.set(static_cast<std::int64_t>(count)));
    }
    return Status();
  });
  if (written || written.error().code != ErrorCode::busy) unsent_.clear();
}

void SubscriberCounts::remove_earlier_processes() {
  is_check_due_ = false;
  (void)space_.transact([&](Transaction& transaction) -> Status {
    MapRef processes = transaction.root().map(counts_map).map(node_.name());
    for (const Child& process : processes.children()) {
      if (process.name != process_) REJOIN_TRY(processes.remove(process.name, process.type));
    }
    return {};
  });
}

SubscriberCounts::CountsByNode SubscriberCounts::read_others(
    std::span<const std::string_view> channels) const {
  CountsByNode by_node;
  const auto read_process = [&](const std::string& node, const MapView& counts) {
    for (std::size_t i = 0; i < channels.size(); ++i) {
      const Value count = counts.reg(Name(channels[i]).name()).get().value_or(Value());
      if (!count.is_integer() || count.as_integer() <= 0) continue;
      by_node.try_emplace(node, channels.size()).first->second[i] +=
          static_cast<std::size_t>(count.as_integer());
    }
  };
  const auto read_nodes = [&](const Document& document) {
    const MapView nodes = document.root().map(counts_map);
    for (const Child& node : nodes.children()) {
      if (node.name == node_.name()) continue;
      for (const Child& process : nodes.map(node.name).children()) {
        read_process(node.name, nodes.map(node.name).map(process.name));
      }
    }
  };
  (void)catch_load_error([&] { space_.read(read_nodes); });  // the space may have been deleted
  return by_node;
}

std::vector<std::size_t> SubscriberCounts::elsewhere(
    std::span<const std::string_view> channels) const {
  std::vector<std::size_t> sums(channels.size());
  CountsByNode undecided = read_others(channels);
  const auto decide = [&](const std::string& node, bool is_reachable) {
    const auto counts = undecided.extract(node);
    for (std::size_t i = 0; counts && is_reachable && i < sums.size(); ++i) {
      sums[i] += counts.mapped()[i];
    }
  };
  // Each of these lists takes the node's lock, and the later ones can be long.
  if (undecided.empty()) return sums;
  for (const PeerStatus& peer : space_.status().peers) {
    if (peer.alive) decide(peer.name, true);
  }
  if (undecided.empty()) return sums;
  for (const MemberStatus& member : node_.all_members()) {
    decide(member.name, member.is_watched && member.life == transport::Life::alive);
  }
  if (undecided.empty()) return sums;
  for (const DeviceStatus& device : node_.devices()) {
    decide(device.name, device.state == DeviceStatus::State::elsewhere);
  }
  return sums;
}

}  // namespace rejoin::node::redis
