#include "transfers/sources.h"

#include <string>
#include <utility>

#include "membership/interest.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "sending/sender.h"
#include "transfers/transfers.h"

namespace rejoin::node {

namespace {
constexpr std::size_t parts_min = 4;  // fewer are not worth a question
}  // namespace

bool Sources::is_large(const SpaceReplica& space) const {
  return space.document.whole_bytes_estimate() / parts_min >= options().part_bytes;
}

// ---- Who gives parts ----

void Sources::on_want_parts(const Peer& peer, const transport::WantParts& message) {
  SpaceReplica* space = uses_.visibility.find_for(peer, message.space);
  if (!space) return uses_.interest.tell_absent(peer, message.space);
  if (!uses_.visibility.may_send_writes(peer, *space)) return;
  if (uses_.transfers.is_sending(*space, peer) || !uses_.transfers.make_room(peer)) return;
  // Each costs a look at every cell.
  if (!limit(peer, "parts " + message.space, options().exchange_interval / 2)) return;
  std::vector<std::uint32_t> numbers;
  for (const transport::WantParts::Part& part : message.parts) numbers.push_back(part.number);
  const std::vector<std::string> parts = space->document.parts(message.partition, numbers);
  std::string same(1, parts_format);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (Delta::Part::of(parts[i]).hash != message.parts[i].hash) continue;
    append_part(same, numbers[i], parts[i]);
  }
  uses_.transfers.start_bytes(*space, peer, std::move(same));
}

// ---- Who gathers them ----

void Sources::look_into(SpaceReplica& space, const Peer& peer) {
  IncomingTransfer& transfer = *uses_.transfers.incoming(space, peer);
  using Content = IncomingTransfer::Content;
  if (transfer.content == Content::unknown && !transfer.data().empty()) {
    if (transfer.data().front() == parts_format) {
      transfer.content = Content::parts;
      transfer.skip(1);
    } else if (const auto beginning = Delta::decode_beginning(transfer.data())) {
      transfer.content = Content::delta;
      if (!beginning->delta.parts.empty() && !peer.is_device) {
        transfer.gathering = std::make_unique<Gathering>(*beginning);
        take_over_parts(space, transfer);
      }
    }
  }
  if (transfer.content == Content::parts) take_parts(space, transfer);
  if (transfer.gathering && !transfer.complete()) gather(space, peer);
}

std::vector<const Peer*> Sources::gathering_from(const SpaceReplica& space) const {
  std::vector<const Peer*> senders;
  for (const Peer& peer : uses_.peers.all()) {
    const IncomingTransfer* transfer = uses_.transfers.incoming(space, peer);
    if (transfer && transfer->gathering) senders.push_back(&peer);
  }
  return senders;
}

// What came of another transfer, whose sender was lost, need not come again.
void Sources::take_over_parts(const SpaceReplica& space, IncomingTransfer& transfer) {
  for (const Peer* sender : gathering_from(space)) {
    const IncomingTransfer& other = *uses_.transfers.incoming(space, *sender);
    const Gathering& theirs = *other.gathering;
    if (&other == &transfer || theirs.partition() != transfer.gathering->partition()) continue;
    for (std::uint32_t number = 0; number < theirs.partition().count; ++number) {
      const auto& [offset, size] = theirs.place(number);
      const auto bytes = other.range(offset, size);
      if (!bytes) continue;
      const auto at = transfer.gathering->take(number, *bytes, transfer.received());
      if (at) transfer.give(*at, std::string(*bytes));
    }
  }
}

void Sources::gather(SpaceReplica& space, const Peer& sender) {
  IncomingTransfer& transfer = *uses_.transfers.incoming(space, sender);
  Gathering& gathering = *transfer.gathering;
  for (const std::uint32_t slot : gathering.asked_before(now() - options().transfer_timeout / 4)) {
    if (!uses_.transfers.incoming(space, uses_.peers.at(slot))) gathering.give_up(slot);
  }
  std::vector<const Peer*> idle;
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.slot == sender.slot || !peer.alive) continue;
    if (!uses_.transfers.incoming(space, peer) && uses_.visibility.hears(peer, space) &&
        gathering.may_ask(peer.slot)) {
      idle.push_back(&peer);
    }
  }
  for (std::size_t i = 0; i < idle.size(); ++i) {
    const std::size_t sources = idle.size() - i + 1;
    auto parts = gathering.ask(idle[i]->slot, sources, transfer.received(), now());
    if (parts.empty()) return;
    uses_.sender.send(*idle[i],
                      transport::WantParts{space.name, gathering.partition(), std::move(parts)}, 0);
  }
}

void Sources::take_parts(SpaceReplica& space, IncomingTransfer& transfer) {
  while (const auto part = next_part(transfer.data())) {
    const std::uint64_t size = part->header + part->size;
    std::vector<const Peer*> senders = gathering_from(space);
    std::erase_if(senders, [&](const Peer* sender) {
      const IncomingTransfer& incoming = *uses_.transfers.incoming(space, *sender);
      return !incoming.gathering->needs(part->number, part->size, incoming.received());
    });
    if (!senders.empty()) {
      if (transfer.data().size() < size) return;
      const std::string bytes(transfer.data().substr(part->header, part->size));
      for (const Peer* sender : senders) give(space, *sender, part->number, bytes);
    }
    transfer.skip(size);  // it need not even come where nobody needs it
  }
}

void Sources::give(SpaceReplica& space, const Peer& sender, std::uint32_t number,
                   std::string_view bytes) {
  IncomingTransfer& transfer = *uses_.transfers.incoming(space, sender);
  const std::uint64_t before = transfer.received();
  const auto offset = transfer.gathering->take(number, bytes, before);
  if (!offset) return;
  ++counters().parts_from_others;
  transfer.give(*offset, std::string(bytes));
  if (transfer.received() == before) return;
  uses_.sender.send(sender, transport::ChunkAck{space.name, transfer.id, transfer.received()}, 0);
  if (transfer.complete()) uses_.transfers.end_incoming(space, sender);
}

void Sources::parts_ended(SpaceReplica& space, const Peer& helper) {
  for (const Peer* sender : gathering_from(space)) {
    uses_.transfers.incoming(space, *sender)->gathering->finished(helper.slot);
    gather(space, *sender);
  }
}

}  // namespace rejoin::node
