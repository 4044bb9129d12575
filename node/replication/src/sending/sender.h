// How a message leaves; nothing leaves by another way.
//
// - send() encodes it for the peer's present process.
// - The gate keeps it back until what it reveals of our own writes is durable: outbox.h. (New
//   events wait for the disk before they are sent at all: SpaceReplica::keep_back.)
// - The link is shared: the few bytes that keep peers going leave first; the events and the
//   transfers of each space are queues that take turns by bytes, so that one that was silent is
//   next; what is long crosses in pieces, which inflow.h puts together at the other end: outflow.h.
// - The budget is counted of all; transfers wait for it: pace.h.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sending/inflow.h"
#include "sending/outbox.h"
#include "sending/outflow.h"
#include "sending/pace.h"
#include "tables.h"

namespace rejoin::node {

class Sender : Part {
 public:
  struct Uses {
    Devices& devices;
    Exchange& exchange;
    IdleLinks& idle;
    Inbox& inbox;
    Log& log;
    Peers& peers;
    Spaces& spaces;
    SyncWindow& window;
  };
  Sender(Context& context, const Uses& uses)
      : Part(context), uses_(uses), outbox_(context.options.gated_bytes_max) {}

  // To the peer's present process. `gate`: SpaceReplica::gate() where it says anything about a
  // space's state, of several Log::last_gate(); 0 where it reveals nothing of our own.
  void send(const Peer& peer, transport::Body body, Position gate);
  // To a process that need not be confirmed; 0: any process with that name.
  void send_to_stranger(const std::string& name, std::uint64_t process, transport::Body body);
  // Everything up to there has become durable.
  void open_gate(Position durable) { outbox_.release(durable); }
  // What has passed the gate, and may cross now.
  void take(std::vector<Send>& leaving);

  void on_piece(const Peer& peer, transport::Piece& piece);
  void on_piece_ack(const Peer& peer, const transport::PieceAck& answer);

  // ---- Peers that come and go ----
  void begin_anew(const Peer& peer);  // another process listens
  void let_flow(const Peer& peer);
  void cut(const Peer& peer) { peers_[peer].out.cut(); }
  // Drops the messages that are still in the outbox, before or behind the gate.
  void discard(const std::function<bool(const std::string& receiver)>& is_excluded) {
    outbox_.discard(is_excluded);
  }
  void tick(const Peer& peer);
  Micros deadline(const Peer& peer) const { return peers_[peer].out.deadline(); }

  // ---- Room on a link ----
  // More of this space's events would only wait: an exchange follows once there is room.
  bool is_crowded(const SpaceReplica& space, const Peer& peer);
  bool has_events_under_way(const SpaceReplica& space, const Peer& peer) const;
  // They have come by other peers.
  void drop_events(const SpaceReplica& space, const Peer& peer);
  std::size_t event_bytes_max(const Peer& peer) const;  // of one message
  // How far apart what is said again and again is to be, so that it leaves room for the rest.
  Micros pause_on_thin_link(const Peer& peer) const;

  // ---- Room for transfers ----
  bool is_bulk_waiting(const SpaceReplica& space, const Peer& peer) const;
  bool is_bulk_under_way(const SpaceReplica& space, const Peer& peer) const;
  // Of a chunk, in a message with so much beside it.
  std::uint64_t chunk_bytes_max(const Peer& peer, std::uint64_t envelope) const;
  Micros wait_for_budget(const Peer& peer, std::uint64_t bytes) {
    return peers_[peer].pace.wait(bytes, now());
  }
  void spend(const Peer& peer, std::uint64_t bytes) { peers_[peer].pace.spend(bytes, now()); }

  AttachmentQueue attachment_queue(const Peer& peer);

  std::size_t gated_bytes() const { return outbox_.gated_bytes(); }
  std::size_t buffered_bytes() const;

 private:
  const Uses uses_;

  void on_add(const Peer& peer) override {
    peers_[peer].pace = Pace(options().link_bytes_per_second);
  }

  struct State {
    Outflow out;
    Inflow in;
    bool flows = false;    // it is among `flowing_`
    bool skipped = false;  // events were left out, as too many waited: an exchange brings them
    Pace pace;
    std::size_t unqueued_chunks = 0;  // of attachments, in the outbox
  };
  static constexpr Outflow::Stream attachments_stream = UINT32_MAX;
  static Outflow::Stream events_stream(const SpaceReplica& space) { return 2 * space.index + 1; }
  static Outflow::Stream bulk_stream(const SpaceReplica& space) { return 2 * space.index + 2; }
  std::optional<Outflow::Stream> stream_of(const transport::Body& body) const;
  std::string encode(std::uint64_t receiver, transport::Body body) const;
  void leave(const Peer& peer, Send message, std::string_view content, std::vector<Send>& leaving);

  Outbox outbox_;
  PerPeer<State, true> peers_;
  std::vector<std::uint32_t> flowing_;  // slots of peers to whom something may have to leave
  std::uint64_t last_waiting_ = 0;      // number of a message that had to wait
};

}  // namespace rejoin::node
