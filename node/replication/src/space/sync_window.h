// When the next batch may go to the disk (CoreOptions::sync_every).
#pragma once

#include "tables.h"

namespace rejoin::node {

// A window opens with the first record of a batch. The gate holds meanwhile as ever, so an exchange
// would either wait at it until peers take this node for dead, or end the window every second.
// Routine talk is therefore put off, and made up for as the batch leaves. Whatever else comes to
// the gate ends the window.
class SyncWindow : Part {
 public:
  struct Uses {
    Exchange& exchange;
    Peers& peers;
    Reports& reports;
  };
  SyncWindow(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // A record has joined the next batch, which has so many bytes now.
  void note_record(std::size_t batch_bytes);
  void end() { ends_at_ = never; }
  // Something is to leave behind this gate.
  void end_for(Position gate);
  // The batch has been taken, with everything up to there.
  void note_batch(Position end);
  void tick();

  bool is_open() const { return ends_at_ != never; }
  Micros deadline() const { return ends_at_; }
  // Whether routine talk behind this gate is to be left unsaid for now.
  bool puts_off(const Peer& peer, Position gate);

 private:
  const Uses uses_;

  Micros ends_at_ = never;
  Position taken_ = 0;
  bool has_records_ = false;  // since then
  PerPeer<bool> is_owed_;     // talk that was put off
  bool owes_devices_ = false;
};

}  // namespace rejoin::node
