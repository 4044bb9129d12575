#include "replica/copies.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hosting.h"
#include "rejoin/crdt/paging.h"
#include "replica/staleness.h"
#include "replica/transfers.h"

namespace rejoin::node::copies {

namespace {

using Kind = transport::Copy::Kind;

// More than any key, and little enough to be sent back in a request.
constexpr std::size_t position_bytes_max = transport::message_bytes_max / 2;

void send(Step& step, const Peer& peer, Kind kind, const std::string& position = {}) {
  step.send(peer, transport::Copy{step.replica.name, kind, position});
}

// Each page takes a round trip, so its size limits the rate.
std::size_t page_bytes(const CoreOptions& options, const Peer& peer) {
  constexpr int bytes_per_second_min = 4096;
  const auto least = bytes_per_second_min * peer.round_trip.estimate() / std::chrono::seconds(1);
  return std::max(options.part_bytes, static_cast<std::size_t>(least));
}

// A copy reproduces a checkpoint. Retiring a replica id changes no cell, but must be in it too.
// Returns the position at which a checkpoint with the current state is durable.
Position checkpoint_if_behind(Step& step) {
  const Replica::Log& log = step.replica.log;
  if (has_unsaved(step.document) || log.bytes > 0) step.checkpoint();
  if (log.needs_checkpoint) return step.node.log.next();
  return step.node.log.durable() + (log.in_flight ? 1 : 0);
}

// A request that cannot be served now is repeated by the receiver.
void send_page(Step& step, const Peer& peer, const std::string& position) {
  Progress& progress = step.progress(peer);
  if (!staleness::may_send_writes(step, peer, true) || progress.is_sending()) return;
  const Position current_at =
      progress.copy.current_at ? *progress.copy.current_at : checkpoint_if_behind(step);
  progress.copy.current_at = current_at;
  const Result<CopyPage> page =
      copy_page(step.document, position, page_bytes(step.options(), peer));
  if (!page) {
    if (page.error().code == ErrorCode::not_found) return step.checkpoint();
    return step.load_failed(step.replica.name, page.error());
  }
  if (!page->header.empty()) {
    // An earlier checkpoint could give a new member only a part of the stable writes.
    if (!step.is_durable(current_at)) return;
    progress.copy.current_at.reset();
  }
  transfers::start_page(step, peer, page_format + page->encoded());
  step.wake_by(step.now());
}

// After a failure to read, the copy starts again.
Replica::IncomingCopy staged_progress(const Step& step) {
  Replica::IncomingCopy progress;
  const auto source = step.context().paged.store->cells_of(staging_name(step.replica.name));
  (void)source->scan(progress_key, [&](std::string_view key, std::string_view bytes) {
    if (key != progress_key) return false;
    Reader in(bytes);
    progress.peer = in.bytes(in.remaining());
    progress.position = in.raw(in.remaining());
    return false;
  });
  return progress;
}

// A copy bypasses the limits of a device, and joins the local writes without a rebase.
bool takes_copy_from(const Step& step, const Peer& peer) {
  if (!peer.policy.primary || !peer.policy.trusted) return false;
  const Progress* progress = step.replica.find(peer);
  return staleness::is_level(step, peer) || (progress && progress->has(step.document.clock())) ||
         step.is_read_only();
}

Micros request_next_page(Step& step) {
  Replica::Copy& state = step.replica.copy;
  if (!state.incoming || !step.is_durable(state.staged_at)) return never;
  Replica::IncomingCopy& incoming = *state.incoming;
  incoming.header.clear();  // its sender has left or restarted while the last page was written
  const Peer* peer = step.node.peers.find(incoming.peer);
  const bool is_receiving = peer && step.progress(*peer).transfer.incoming;
  const bool has_stalled =
      step.now() - incoming.progress_at >= step.options().peer_timeout && !is_receiving;
  if (!peer || !peer->alive || has_stalled) {
    state.incoming.reset();  // the next offer resumes it
    return never;
  }
  if (incoming.request_at <= step.now()) {
    if (!is_receiving) send(step, *peer, Kind::request, incoming.position);
    incoming.request_at = step.now() + step.node.peers.resend_after(*peer);
  }
  return incoming.request_at;
}

}  // namespace

// ---- Sending ----

bool offer_if_needed(Step& step, const Peer& peer, const Clock& reported, bool needs_whole) {
  const Document& document = step.document;
  const CoreOptions& options = step.options();
  Progress::Copy& state = step.progress(peer).copy;
  if (!peer.policy.takes_copies || !is_paged(document) || step.now() < state.refused_until)
    return false;
  const std::size_t limit =
      std::min(reported.empty() ? options.copy_from_bytes : SIZE_MAX, options.delta_bytes_max);
  if (total_bytes(document) <= limit) return false;
  if (!needs_whole && backlog_bytes(document, reported, limit) <= limit) return false;
  if (step.now() >= state.offer_at) {
    state.offer_at = step.now() + options.resend_after;
    checkpoint_if_behind(step);
    send(step, peer, Kind::offer);
  }
  return true;
}

void on_message(Step& step, const Peer& peer, const transport::Copy& message, bool has_slot) {
  if (message.kind == Kind::refusal) {
    step.progress(peer).copy.refused_until = step.now() + step.options().transfer_timeout;
    std::optional<Replica::IncomingCopy>& incoming = step.replica.copy.incoming;
    if (incoming && incoming->peer == peer.name) incoming.reset();
  } else if (!is_paged(step.document) ||
             (message.kind == Kind::offer && !takes_copy_from(step, peer))) {
    send(step, peer, Kind::refusal);
  } else if (message.kind == Kind::offer) {
    request(step, peer);
  } else if (has_slot) {
    send_page(step, peer, message.position);
  }
}

// ---- Receiving ----

void request(Step& step, const Peer& peer) {
  Replica::Copy& state = step.replica.copy;
  if (!peer.policy.takes_copies || !takes_copy_from(step, peer) || !is_paged(step.document) ||
      state.incoming ||
      step.now() < std::max(state.retry_at, step.progress(peer).copy.refused_until) ||
      !step.is_durable(state.staged_at)) {
    return;
  }
  Replica::IncomingCopy incoming = staged_progress(step);
  if (incoming.peer == peer.name) {
    ++step.counters().copies_resumed;
  } else {
    // After a restart, the sender of the staged pages gets time to come back.
    const bool may_return = step.now() - step.context().started_at < step.options().peer_timeout;
    if (!incoming.peer.empty() && may_return) return;
    incoming = {peer.name};
  }
  incoming.progress_at = incoming.request_at = step.now();
  state.incoming = std::move(incoming);
  step.doubt(peer);  // if the offer was late, the next agreement ends the copy
  step.wake_by(step.now());
}

Status repair(Step& step, const Peer& peer) {
  if (!step.replica.is_shared_with(peer)) {
    return make_error(ErrorCode::not_found, "'" + peer.name + "' does not have the space",
                      step.replica.name);
  }
  step.replica.copy.repair_from = peer.name;
  step.wake_by(step.now());
  return {};
}

bool handle_load_error(Step& step, const Peer& peer, const Error& error) {
  if (error.code == ErrorCode::malformed || error.code == ErrorCode::unsupported_version)
    return false;
  step.load_failed(step.replica.name, error);
  // The peer has applied the write, so its copy contains the result.
  if (error.code == ErrorCode::limit_exceeded) request(step, peer);
  return true;
}

void on_page(Step& step, const Peer& peer, std::string_view bytes) {
  Replica::Copy& state = step.replica.copy;
  if (!state.incoming || state.incoming->peer != peer.name || !peer.policy.primary) return;
  Replica::IncomingCopy& incoming = *state.incoming;
  Result<CopyPage> page = CopyPage::decode(bytes.substr(1));
  if (!page) return step.malformed(peer, page.error().message);
  if (page->position.size() > position_bytes_max)
    return step.malformed(peer, "the position in a copy is too long");
  if (page->after != incoming.position || !incoming.header.empty()) return;  // a duplicate
  if (incoming.position.empty() && !page->restarts) {
    return step.malformed(peer, "a copy does not begin with its first page");
  }
  incoming.position = std::move(page->position);
  incoming.header = std::move(page->header);
  incoming.incarnation = peer.incarnation;
  incoming.progress_at = incoming.request_at = step.now();
  Document::StoredCell& progress = page->cells.emplace_back();
  progress.key = progress_key;
  Writer out(progress.bytes);
  out.bytes(peer.name);
  out.raw(incoming.position);

  const std::string staging = staging_name(step.replica.name);
  if (page->restarts) {
    step.append_now(DropRecord{staging});
    step.append_now(SpaceRecord{staging, step.document.self()});
  }
  step.append_now(CellsRecord{staging, std::move(page->cells)});
  step.effects.joins_batch = true;  // so that it learns when the page is durable
  state.may_be_staged = true;
  state.staged_at = step.node.log.next();
}

void on_agreement(Step& step, const Peer& peer) {
  const Replica::Copy& state = step.replica.copy;
  if (!state.may_be_staged || !is_paged(step.document) || !state.repair_from.empty()) return;
  const std::string sender = state.incoming ? state.incoming->peer : staged_progress(step).peer;
  const PeerTable& peers = step.node.peers;
  const bool is_abandoned = !state.incoming && peers.is_away(peers.find(sender));
  if (sender.empty() || sender == peer.name || is_abandoned) discard(step);
}

void discard(Step& step) {
  Replica::Copy& state = step.replica.copy;
  if (!is_paged(step.document) || !std::exchange(state.may_be_staged, false)) return;
  state.incoming.reset();
  if (step.is_durable(state.staged_at) && staged_progress(step).peer.empty()) return;
  step.append_now(DropRecord{staging_name(step.replica.name)});
  state.staged_at = step.node.log.next();
}

const Peer* completed_by(const Step& step) {
  const Replica::Copy& state = step.replica.copy;
  if (!state.incoming || state.incoming->header.empty() || !step.is_durable(state.staged_at))
    return nullptr;
  const Peer* peer = step.node.peers.find(state.incoming->peer);
  return peer && peer->incarnation == state.incoming->incarnation ? peer : nullptr;
}

Micros tick(Step& step) {
  const std::string& repair_from = step.replica.copy.repair_from;
  if (repair_from.empty()) return request_next_page(step);
  const Peer* peer = step.node.peers.find(repair_from);
  if (peer && step.replica.reaches(*peer)) request(step, *peer);
  return std::min(request_next_page(step), step.now() + step.options().exchange_interval);
}

}  // namespace rejoin::node::copies
