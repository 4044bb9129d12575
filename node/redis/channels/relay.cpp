#include "redis/channels/relay.h"

#include <algorithm>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/limits.h"

namespace rejoin::node::redis {
namespace {

constexpr std::int64_t ring_slots = 16384;
constexpr std::size_t packet_bytes = 256U << 10;
// Older packets are not delivered, as after a partition. The clocks of two nodes are compared.
constexpr std::int64_t packet_age_ms_max = 10'000;
constexpr std::string_view head_register = "head";

std::int64_t wall_clock_micros() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::floor<std::chrono::microseconds>(now).count();
}

std::string slot_of(std::int64_t number) { return std::to_string(number % ring_slots); }

}  // namespace

// Numbers start at the time in microseconds, so that they continue to grow after a restart.
Relay::Relay(Space space, std::string node, Mailbox& mailbox, std::size_t bytes_max,
             Deliver deliver)
    : space_(std::move(space)),
      node_(std::move(node)),
      bytes_max_(bytes_max),
      deliver_(std::move(deliver)),
      head_(wall_clock_micros()),
      watch_(space_.watch(Path(), [this, &mailbox](const ChangeNotice&) {
        if (!is_receive_due_.exchange(true)) mailbox.post([this] { receive(); });
      })) {}

std::size_t Relay::message_bytes_max() { return limits::value_bytes_max - 2 * packet_bytes; }

void Relay::add(std::string_view channel, std::string_view payload) {
  Writer out(unsent_);
  out.bytes(channel);
  out.bytes(payload);
  if (unsent_.size() >= packet_bytes) flush();
}

// Delivery is at most once, so a packet that cannot be written is lost.
void Relay::flush() {
  if (unsent_.empty()) return;
  const std::int64_t now_ms = wall_clock_micros() / 1000;
  std::string packet;
  Writer out(packet);
  out.zigzag(++head_);
  out.zigzag(now_ms);
  packet += std::exchange(unsent_, {});
  (void)space_.transact([&](Transaction& transaction) {
    return write_packet(transaction.root().map(node_), packet, now_ms);
  });
}

Status Relay::write_packet(MapRef ring, const std::string& packet, std::int64_t now_ms) {
  // Peers return the packets that this node wrote before a restart.
  if (Status cleared = sent_.empty() ? ring.clear() : Status(); !cleared) return cleared;
  for (; !sent_.empty(); sent_.pop_front()) {
    const Sent& oldest = sent_.front();
    const bool is_overwritten = oldest.number + ring_slots <= head_;
    if (!is_overwritten && sent_bytes_ + packet.size() <= bytes_max_ &&
        oldest.time_ms + packet_age_ms_max >= now_ms) {
      break;
    }
    sent_bytes_ -= oldest.bytes;
    if (is_overwritten) continue;
    if (Status cleared = ring.reg(slot_of(oldest.number)).clear(); !cleared) return cleared;
  }
  sent_.push_back({head_, now_ms, packet.size()});
  sent_bytes_ += packet.size();
  if (Status set = ring.reg(slot_of(head_)).set(Value::bytes(packet)); !set) return set;
  return ring.reg(head_register).set(head_);
}

void Relay::receive() {
  is_receive_due_ = false;
  std::vector<std::pair<std::int64_t, Value>> packets;
  (void)catch_load_error([&] {
    space_.read([&](const Document& document) {
      for (const Child& sender : document.root().children()) {
        if (sender.name == node_ || sender.type != Type::map) continue;
        const MapView ring = document.root().map(sender.name);
        const Value last = ring.reg(head_register).get().value_or(Value());
        if (!last.is_integer() || last.as_integer() < ring_slots) continue;
        const std::int64_t head = last.as_integer();
        const std::int64_t seen = std::exchange(heads_[sender.name], head);
        std::int64_t number = seen > head || seen < head - ring_slots ? head - ring_slots : seen;
        while (number < head) {
          std::optional<Value> packet = ring.reg(slot_of(++number)).get();
          if (packet) packets.emplace_back(number, *std::move(packet));
        }
      }
    });
  });
  for (const auto& [number, packet] : packets) deliver_packet(packet.contents(), number);
}

void Relay::deliver_packet(std::string_view packet, std::int64_t number) const {
  Reader in(packet);
  if (in.zigzag() != number || in.zigzag() < wall_clock_micros() / 1000 - packet_age_ms_max) return;
  while (in.ok() && !in.at_end()) {
    std::string channel(in.bytes(packet.size()));
    std::string payload(in.bytes(packet.size()));
    if (in.ok()) deliver_(std::move(channel), std::move(payload));
  }
}

}  // namespace rejoin::node::redis
