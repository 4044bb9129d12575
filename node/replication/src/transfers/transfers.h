// Deltas and states on their way, in chunks: each goes on where it was when a peer is back, and
// none holds up what is small and new.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "peers/kept_clock.h"
#include "tables.h"
#include "transfers/transfer.h"

namespace rejoin::node {

struct OutgoingTransfer : ChunkSender {
  OutgoingTransfer(std::uint64_t id_in, std::string data, Clock clock_in, Position gate_in,
                   std::size_t chunk_bytes, std::size_t chunk_window, Micros now)
      : ChunkSender(std::move(data), chunk_bytes, chunk_window, now), id(id_in), clock(std::move(clock_in)), gate(gate_in) {}
  std::uint64_t id;
  Clock clock;
  Position gate;
};
class Transfers : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Changes& changes;
    Comparisons& comparisons;
    Copies& copies;
    Devices& devices;
    Exchange& exchange;
    Holdings& holdings;
    Interest& interest;
    Log& log;
    OwnIds& own_ids;
    Peers& peers;
    Rebases& rebases;
    Reports& reports;
    Retirement& retirement;
    Room& room;
    Scheduler& scheduler;
    Sender& sender;
    Spaces& spaces;
    Timers& timers;
    Visibility& visibility;
    SyncWindow& window;
  };
  Transfers(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  static constexpr std::size_t slots_per_device = 2;

  // ---- Beginning ----
  void start(SpaceReplica& space, const Peer& peer, Delta delta);
  void start_whole(SpaceReplica& space, const Peer& peer);
  // What changed since; to one that has nothing of it, all.
  void start_since(SpaceReplica& space, const Peer& peer, const Clock& reported);
  // Of something else than a delta: nothing is known to be there afterwards.
  void start_bytes(SpaceReplica& space, const Peer& peer, std::string bytes);
  bool is_sending(const SpaceReplica& space, const Peer& peer) const;  // or comparing
  // Whether one more transfer may begin. May abandon those to unreachable peers.
  bool make_room(const Peer& for_peer);
  // A comparison counts as one.
  void count(const SpaceReplica& space, const Peer& peer) {
    out_.emplace_back(space.index, peer.slot);
  }
  // Whoever took a delta and does not show it is not served again at any rate.
  bool may_begin(const SpaceReplica& space, const Peer& peer) const;
  void note_shown(const SpaceReplica& space, const Peer& peer, const Clock& applied);

  // ---- Chunks ----
  // Those for which there is room: after everything else has been sent, and within the budget.
  // False when there was none.
  bool send_chunks();
  void on_chunk(const Peer& peer, transport::Chunk& message);
  void on_chunk_ack(const Peer& peer, const transport::ChunkAck& message);
  Micros run(SpaceReplica& space, const Peer& peer);
  void resume(const Peer& peer);

  // ---- Coming in ----
  bool is_receiving(const SpaceReplica& space) const;  // and something came just now
  bool is_receiving_from_other(const SpaceReplica& space, const Peer& peer) const;
  IncomingTransfer* incoming(const SpaceReplica& space, const Peer& peer);  // null: none
  // All of it is here.
  void end_incoming(SpaceReplica& space, const Peer& peer);
  // The document has adopted the peer's copy, whose clocks are those of `brought`.
  void note_adopted(SpaceReplica& space, const Peer& peer, const Delta& brought,
                    const Clock& before);
  std::size_t incoming_bytes();
  template <class Visit>
  void for_each_clock(const SpaceReplica& space, const Peer& peer, Visit visit) {
    if (Link* link = links_.find(space, peer)) visit(link->transferred);
  }

 private:
  const Uses uses_;

  void on_close(const SpaceReplica& space) override;
  void on_reset(const Peer& peer) override;

  struct Link {
    std::unique_ptr<OutgoingTransfer> outgoing;
    std::unique_ptr<IncomingTransfer> incoming;
    std::uint64_t completed = 0;  // the last one that came in whole
    KeptClock transferred;
    Micros next_at{0};
    Micros pause{0};
  };

  void start(SpaceReplica& space, const Peer& peer, std::string bytes, Clock has_then);
  bool send_chunk(SpaceReplica& space, const Peer& peer);
  // The transfer that a chunk belongs to, begun where it is a new one; null where it is old.
  IncomingTransfer* transfer_of(SpaceReplica& space, const Peer& peer,
                                const transport::Chunk& message);
  void join(SpaceReplica& space, const Peer& peer, std::string bytes);
  void merge(SpaceReplica& space, const Peer& peer, const Delta& delta, std::size_t size,
             const std::function<Result<Applied>()>& join);
  bool has_room_for_device(const Peer& device) const;
  bool has_room_for_member() const;
  bool abandon_stalled();
  bool may_buffer(const Peer& peer, std::size_t bytes);
  bool tells_nothing(const SpaceReplica& space, const Peer& peer, const Delta& delta);
  void note_joined(SpaceReplica& space, const Peer& peer, const Delta& delta, std::size_t bytes,
                   const Clock& before);

  PerLink<Link> links_{context_};
  // (space, slot), may be over; the one that sent a chunk least recently is the first.
  std::vector<std::pair<std::uint32_t, std::uint32_t>> out_;
  std::vector<std::pair<std::uint32_t, std::uint32_t>> in_;
  std::uint64_t last_ = 0;  // number of a transfer
};

}  // namespace rejoin::node
