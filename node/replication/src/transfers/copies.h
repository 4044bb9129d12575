// Catching up by a disk-to-disk copy, when a delta would not fit into memory
// (docs/internals/larger-than-memory.md, "Copies").
//
// The receiver requests one page at a time, and stores the pages beside its own cells. It then
// joins its own writes into the copy, and switches to it in one commit. The sender keeps no state.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "rejoin/transport/message.h"
#include "space/persist_queue.h"
#include "tables.h"

namespace rejoin::node {

// The first byte of a transfer that is a CopyPage.
inline constexpr char copy_page_format = 65;

// Whether Document::apply() or join() failed because of this node's store, and not the input.
inline bool is_load_error(const Error& error) {
  return error.code != ErrorCode::malformed && error.code != ErrorCode::unsupported_version;
}

class Copies : Part {
 public:
  struct Uses {
    Exchange& exchange;
    Holdings& holdings;
    Log& log;
    OwnIds& own_ids;
    Peers& peers;
    Rebases& rebases;
    Reports& reports;
    Sender& sender;
    Timers& timers;
    Transfers& transfers;
    Visibility& visibility;
  };
  Copies(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- Sending ----

  // Offers a copy if a peer that has `reported` needs one. `needs_whole`: no delta can help it.
  bool offer_if_needed(SpaceReplica& space, const Peer& peer, const Clock& reported,
                       bool needs_whole);

  // ---- Receiving ----

  // Starts or resumes a copy from this peer, unless one is under way.
  void request(SpaceReplica& space, const Peer& peer);
  // Requests a copy, although the peer may have no new writes, until one is adopted.
  Status repair(SpaceReplica& space, const std::string& peer);
  bool is_repairing(const SpaceReplica& space) const { return !spaces_[space].repair_from.empty(); }
  // What the peer sent could not be applied because of this error.
  void note_load_failure(SpaceReplica& space, const Peer& peer, const Error& error);
  void on_copy(const Peer& peer, const transport::Copy& message);
  void on_page(SpaceReplica& space, const Peer& peer, std::string_view bytes);
  void note_durable();
  // Ends a copy that is under way, and deletes the pages of any.
  void discard(const SpaceReplica& space);
  // Discards the pages of a peer that has nothing more to give.
  void note_agreement(const SpaceReplica& space, const Peer& peer);
  Micros run(SpaceReplica& space);

 private:
  const Uses uses_;

  struct Incoming {
    std::string peer;
    std::string position = {};      // of the next page
    std::string header = {};        // from the last page
    std::uint64_t incarnation = 0;  // of the process that sent the header
    Micros progress_at{0};
    Micros request_at{0};
  };
  struct State {
    std::optional<Incoming> incoming;
    Position staged_at = 0;  // the staged cells can be read when this is durable
    bool may_be_staged = true;
    Micros retry_at{0};  // after a failure
    std::string repair_from;
  };
  struct Link {
    Micros refused_until{0};
    Micros offer_at{0};
    std::optional<Position> current_at;  // the last page waits until this is durable
  };

  void on_close(const SpaceReplica& space) override { std::erase(writing_, &space); }
  void send(const SpaceReplica& space, const Peer& peer, transport::Copy::Kind kind,
            const std::string& position = {});
  bool takes_copy_from(const SpaceReplica& space, const Peer& peer) const;
  Position checkpoint_if_behind(SpaceReplica& space);
  void send_page(SpaceReplica& space, const Peer& peer, const std::string& position);
  Micros receive(SpaceReplica& space);
  Incoming staged_progress(const SpaceReplica& space) const;
  void adopt(SpaceReplica& space, const Peer& peer, const std::string& header);

  PerSpace<State> spaces_{context_};
  PerLink<Link> links_{context_};
  std::vector<const SpaceReplica*> writing_;  // spaces whose last page waits for the disk
};

}  // namespace rejoin::node
