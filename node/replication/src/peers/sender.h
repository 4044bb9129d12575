// The only way by which a message leaves.
//
// 1. send() encodes it for the peer's current process.
// 2. It waits at the durability barrier until the writes that it reveals are durable (outbox.h).
// 3. It waits for its turn on the link, and crosses in pieces if it is long (outflow.h).
// 4. It counts against the link's budget, for which only chunks wait (pace.h).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "log/batch_queue.h"
#include "peers/peer_table.h"
#include "sending/outbox.h"
#include "wire/shared_encoding.h"

namespace rejoin::node {

class Sender : Part {
 public:
  Sender(Context& context, PeerTable& peers, BatchQueue& log)
      : Part(context), peers_(peers), log_(log), outbox_(options().gated_bytes_max) {}

  // `barrier` is 0 if the message reveals no write of this node. `space` selects the stream of
  // events, chunks, sketches and history.
  void send(const Peer& peer, transport::Body body, Position barrier = 0, SpaceId space = 0);
  // To a process that need not be confirmed; 0 stands for any process with that name.
  void send_to_stranger(const std::string& name, std::uint64_t process, transport::Body body);
  // Appends the messages that can leave now.
  void take(std::vector<Send>& leaving);
  void note_durable() { outbox_.release(log_.durable()); }
  // Drops the messages that have not reached their link yet.
  void discard(const std::function<bool(const std::string& receiver)>& is_excluded) {
    outbox_.discard(is_excluded);
  }

  // Returns the message that the piece completes.
  std::optional<transport::Message> on_piece(const Peer& peer, transport::Piece& piece);
  void on_piece_ack(const Peer& peer, const transport::PieceAck& answer);

  void reset(const Peer& peer);     // for another process
  void schedule(const Peer& peer);  // its link may be able to send more
  void tick(const Peer& peer);

  AttachmentQueue attachment_queue(const Peer& peer);
  std::size_t held_bytes() const { return outbox_.gated_bytes(); }
  std::size_t buffered_bytes() const;

 private:
  std::string encode(std::uint64_t receiver, transport::Body body) const;
  std::string encode_events(std::uint64_t receiver, transport::Events body);
  void leave(Flow& flow, Send message, std::string_view content, std::vector<Send>& leaving);
  void drain(const Peer& peer, std::vector<Send>& leaving);

  PeerTable& peers_;
  BatchQueue& log_;
  Outbox outbox_;
  // The same events usually go to several peers in a row.
  struct LastEvents {
    transport::Events body;
    transport::SharedEncoding encoding;
  };
  std::optional<LastEvents> last_events_;
  std::vector<Slot> scheduled_;
  std::uint64_t last_queued_ = 0;  // numbers the messages that wait for a link
};

}  // namespace rejoin::node
