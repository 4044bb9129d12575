// Deltas, states and pages of copies in transit. Each is sent in chunks, and resumes after an
// outage. The caller must have a transfer slot (catalog/transfer_slots.h).
#pragma once

#include <optional>
#include <string>

#include "replica/step.h"

namespace rejoin::node::transfers {

// ---- Sending ----
struct EncodedDelta {
  std::string bytes;
  Clock brings;
};
EncodedDelta encode(Delta delta);
// What a peer that has `since` lacks. If that is null, the whole state.
EncodedDelta encode_state(const Document& document, const Clock* since, std::size_t part_bytes);

void start(Step& step, const Peer& peer, EncodedDelta delta);
void start_whole(Step& step, const Peer& peer);
void start_page(Step& step, const Peer& peer, std::string bytes);
bool send_chunk(Step& step, const Peer& peer);  // returns false if none can be sent now
void on_chunk_ack(Step& step, const Peer& peer, const transport::ChunkAck& message);
// A report shows this clock, which ends the backoff if it includes the last delta.
void note_applied(Step& step, const Peer& peer, const Clock& applied);

// ---- Receiving ----
struct Received {
  std::optional<std::string> bytes = {};  // once the transfer is complete
  bool is_too_large = false;              // for the room that is left
};
// `may_buffer`: the node has memory for this chunk.
Received on_chunk(Step& step, const Peer& peer, transport::Chunk& message, bool may_buffer);

Micros tick(Step& step, const Peer& peer);  // returns when it is due again

}  // namespace rejoin::node::transfers
