#include "links/admission.h"

#include <algorithm>
#include <type_traits>
#include <variant>
#include <vector>

#include "host/hosting.h"
#include "host/paging.h"

namespace rejoin::node {

namespace {

// What a replica id counts towards the size of a space, because it is in the clocks of every link.
constexpr std::uint64_t replica_id_cost = 1024;

std::uint64_t bytes_of(const std::vector<EventPtr>& events) {
  std::uint64_t bytes = 0;
  for (const EventPtr& event : events) bytes += event->encoded().size() + replica_id_cost;
  return bytes;
}

template <class Body, class... Kinds>
constexpr bool is_one_of = (std::is_same_v<Body, Kinds> || ...);

// Measuring can scan every cell, so it waits until the admitted writes may have filled the space.
bool take_room(Step& step, std::uint64_t bytes, std::uint64_t bytes_max) {
  Replica::Size& size = step.replica.size;
  const bool is_outdated = size.admitted > 0 || size.measure_at <= step.now();
  if (size.measured == 0 || (size.measured + size.admitted >= bytes_max && is_outdated)) {
    const Document& document = step.document;
    // The total of a paged document is that of its last checkpoint.
    const std::size_t logged = is_paged(document) ? step.replica.log.bytes : 0;
    size = {
        (is_paged(document) ? total_bytes(document) + logged : document.whole_bytes_estimate()) +
            replica_id_cost * document.clock().size() + sizeof(Dot) * document.retired().size(),
        0, step.now() + step.options().exchange_interval};
    if (logged > 0 && size.measured >= bytes_max) step.checkpoint();
  }
  if (size.measured >= bytes_max) return false;
  size.admitted += std::min(bytes, bytes_max);
  return true;
}

}  // namespace

bool Admission::admits(const Peer& peer, const transport::Body& body) {
  namespace wire = transport;
  const std::uint64_t most = peer.policy.permissions.space_bytes_max;
  return std::visit(
      [&]<class Body>(const Body& message) {
        if constexpr (is_one_of<Body, wire::Summary, wire::Digests, wire::ClockReport, wire::Ack,
                                wire::ChunkAck, wire::SketchAnswer, wire::WantHistory,
                                wire::PieceAck, wire::Attachment>) {
          return true;
        } else if constexpr (is_one_of<Body, wire::Events, wire::History>) {
          return admits_write(peer, message.space, bytes_of(message.events));
        } else if constexpr (std::is_same_v<Body, wire::Sketch>) {
          return admits_write(peer, message.space, 0);
        } else if constexpr (std::is_same_v<Body, wire::Chunk>) {
          // A transfer is compressed, so only a new measurement tells what it has added.
          if (message.total_bytes > most) peers_.deny(peer, "a transfer beyond space_bytes_max");
          return message.total_bytes <= most && admits_write(peer, message.space, most);
        } else {
          bool is_allowed = false;
          if constexpr (std::is_same_v<Body, wire::Piece>) {
            is_allowed = message.total_bytes <= most;
          } else if constexpr (std::is_same_v<Body, wire::Copy>) {
            is_allowed =
                message.kind <= wire::Copy::Kind::check || message.kind == wire::Copy::Kind::state;
          }
          if (!is_allowed)
            peers_.deny(peer, std::string("a message of kind ") + wire::kind_name(body));
          return is_allowed;
        }
      },
      body);
}

bool Admission::admits_write(const Peer& peer, const std::string& name, std::uint64_t bytes) {
  if (!peer.policy.may_write(name)) {
    peers_.deny(peer, "a write to the space '" + name + "', which its rule does not allow");
    return false;
  }
  OpenSpace* space = catalog_.find(name);
  if (space == nullptr ||
      driver_.run(*space, take_room, bytes, peer.policy.permissions.space_bytes_max))
    return true;
  peers_.deny(peer, "a write to the space '" + name + "', which has reached space_bytes_max");
  return false;
}

}  // namespace rejoin::node
