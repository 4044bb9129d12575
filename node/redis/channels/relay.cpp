#include "redis/channels/relay.h"

#include <algorithm>
#include <utility>

#include "host/paging.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/limits.h"

namespace rejoin::node::redis {
namespace {

constexpr std::int64_t ring_slots = 16384;
constexpr std::size_t packet_bytes = 256U << 10;
constexpr std::int64_t packet_age_ms_max = 10'000;
constexpr std::uint64_t field_max = std::uint64_t{1} << 60;  // differences cannot overflow
constexpr std::string_view head_register = "head";

std::string slot_of(std::int64_t number) { return std::to_string(number % ring_slots); }

}  // namespace

// Numbers start at the time in microseconds, so that they continue to grow after a restart.
Relay::Relay(Space space, std::string node, Mailbox& mailbox, std::size_t bytes_max,
             std::chrono::milliseconds skew_max, CausalQueue::FindSpace find_database,
             Deliver deliver)
    : space_(std::move(space)),
      node_(std::move(node)),
      bytes_max_(bytes_max),
      skew_ms_max_(skew_max.count()),
      mailbox_(mailbox),
      find_database_(std::move(find_database)),
      deliver_(std::move(deliver)),
      head_(clock_.process()),
      watch_(space_.watch(Path(), [this, &mailbox](const ChangeNotice&) {
        if (!is_receive_due_.exchange(true)) mailbox.post([this] { receive(); });
      })) {
  const std::string packet = start_packet(clock_.stamp());
  (void)space_.transact(
      [&](Transaction& transaction) { return set_head(transaction.root().map(node_), packet); });
}

std::size_t Relay::message_bytes_max() { return limits::value_bytes_max - 2 * packet_bytes; }

void Relay::note_writes(const std::string& database, const Clock& writes) {
  written_[database].join(writes);
}

void Relay::add(std::string_view channel, std::string_view payload) {
  Writer out(unsent_);
  out.bytes(channel);
  out.bytes(payload);
  if (unsent_.size() >= packet_bytes) flush();
}

// Delivery is at most once, so a packet that cannot be written is lost.
void Relay::flush() {
  if (unsent_.empty()) return;
  const PacketTime time = clock_.stamp();
  const std::string packet = start_packet(time) + std::exchange(unsent_, {});
  (void)space_.transact([&](Transaction& transaction) {
    return write_packet(transaction.root().map(node_), packet, time.uptime_ms);
  });
}

std::string Relay::start_packet(const PacketTime& time) {
  std::string packet;
  Writer out(packet);
  for (const std::int64_t field : {++head_, time.process, time.wall_ms, time.uptime_ms}) {
    out.varint(static_cast<std::uint64_t>(field));
  }
  out.varint(written_.size());
  for (const auto& [database, writes] : std::exchange(written_, {})) {
    out.bytes(database);
    out.bytes(writes.encoded());
  }
  return packet;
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
  return set_head(ring, packet);
}

Status Relay::set_head(MapRef ring, const std::string& packet) const {
  if (Status set = ring.reg(slot_of(head_)).set(Value::bytes(packet)); !set) return set;
  return ring.reg(head_register).set(head_);
}

void Relay::receive() {
  is_receive_due_ = false;
  std::vector<std::pair<Sender*, std::vector<Packet>>> arrived;
  (void)catch_load_error([&] {
    space_.read([&](const Document& document) {
      for (const Child& child : document.root().children()) {
        if (child.name == node_ || child.type != Type::map) continue;
        Sender& sender = senders_[child.name];
        std::vector<Packet> packets = read_packets(document.root().map(child.name), sender);
        if (!packets.empty()) arrived.emplace_back(&sender, std::move(packets));
      }
    });
  });
  for (auto& [sender, packets] : arrived) {
    drop_late(packets, *sender);
    if (!sender->queue) {
      sender->queue = std::make_unique<CausalQueue>(mailbox_, find_database_, bytes_max_);
    }
    for (Packet& packet : packets) {
      const std::size_t bytes = packet.bytes.contents().size();
      std::vector<CausalToken> after = std::move(packet.after);
      sender->queue->add(std::move(after), bytes,
                         [this, packet = std::move(packet)] { deliver_packet(packet); });
    }
  }
}

std::vector<Relay::Packet> Relay::read_packets(const MapView& ring, Sender& sender) {
  std::vector<Packet> packets;
  const Value last = ring.reg(head_register).get().value_or(Value());
  if (!last.is_integer() || last.as_integer() < ring_slots) return packets;
  const std::int64_t head = last.as_integer();
  const std::int64_t seen = std::exchange(sender.head, head);
  std::int64_t number = seen > head || seen < head - ring_slots ? head - ring_slots : seen;
  while (number < head) {
    std::optional<Value> bytes = ring.reg(slot_of(++number)).get();
    if (!bytes) continue;
    Reader in(bytes->contents());
    const auto field = [&] { return static_cast<std::int64_t>(in.varint_at_most(field_max)); };
    if (field() != number) continue;
    const PacketTime time{field(), field(), field()};
    std::vector<CausalToken> after;
    for (std::int64_t left = field(); left > 0 && in.ok(); --left) {
      std::string database(in.bytes(in.remaining()));
      Result<Clock> writes = Clock::decode(in.bytes(in.remaining()));
      if (writes) after.emplace_back(std::move(database), *std::move(writes));
    }
    const std::size_t header_bytes = bytes->contents().size() - in.remaining();
    if (in.ok()) packets.push_back({time, *std::move(bytes), std::move(after), header_bytes});
  }
  return packets;
}

void Relay::drop_late(std::vector<Packet>& packets, Sender& sender) const {
  const std::int64_t wall = PacketClock::wall_ms();
  const std::int64_t uptime = clock_.uptime_ms();
  const PacketTime newest = packets.back().time;
  const bool is_new = std::exchange(sender.process, newest.process) != newest.process;
  const std::int64_t lag = uptime - newest.uptime_ms;
  sender.lag_min_ms = is_new ? lag : std::min(sender.lag_min_ms, lag);
  // The shortest delay may itself be long, so the wall clocks bound the age too. Packets that may
  // be older than this process get no allowance for skew, because its predecessor may have
  // delivered them.
  const std::int64_t skew = is_new && lag < 0 ? 0 : skew_ms_max_;
  std::erase_if(packets, [&](const Packet& packet) {
    const PacketTime& time = packet.time;
    const bool is_comparable = time.process == newest.process;
    return wall - time.wall_ms > packet_age_ms_max + (is_comparable ? skew : 0) ||
           (is_comparable && uptime - time.uptime_ms - sender.lag_min_ms > packet_age_ms_max);
  });
}

void Relay::deliver_packet(const Packet& packet) const {
  Reader in(packet.bytes.contents().substr(packet.header_bytes));
  while (in.ok() && !in.at_end()) {
    std::string channel(in.bytes(in.remaining()));
    std::string payload(in.bytes(in.remaining()));
    if (in.ok()) deliver_(std::move(channel), std::move(payload));
  }
}

}  // namespace rejoin::node::redis
