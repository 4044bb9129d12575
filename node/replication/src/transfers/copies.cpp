#include "transfers/copies.h"

#include <algorithm>

#include "catch_up/exchange.h"
#include "catch_up/reports.h"
#include "fleet/rebases.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "rejoin/crdt/codec.h"
#include "sending/sender.h"
#include "space/log.h"
#include "space/own_ids.h"
#include "timers.h"
#include "transfers/transfers.h"

namespace rejoin::node {

namespace {

using CopyKind = transport::Copy::Kind;

// An index cell of the staged space: the sender's name, and the position of the next page.
constexpr std::string_view progress_key("\0c", 2);
// More than any key, and little enough to be sent back in a request.
constexpr std::size_t position_bytes_max = transport::message_bytes_max / 2;

// Unlike a part of a state, each page takes a round trip, so its size limits the rate.
std::size_t page_bytes(const CoreOptions& options, const Peer& peer) {
  constexpr int bytes_per_second_min = 4096;
  const auto least = bytes_per_second_min * peer.round_trip.estimate() / std::chrono::seconds(1);
  return std::max(options.part_bytes, static_cast<std::size_t>(least));
}

}  // namespace

void Copies::send(const SpaceReplica& space, const Peer& peer, CopyKind kind,
                  const std::string& position) {
  uses_.sender.send(peer, transport::Copy{space.name, kind, position}, 0);
}

void Copies::on_copy(const Peer& peer, const transport::Copy& message) {
  SpaceReplica* space = uses_.visibility.find_for(peer, message.space);
  if (!space) return;
  if (message.kind == CopyKind::refusal) {
    links_.at(*space, peer).refused_until = now() + options().transfer_timeout;
    std::optional<Incoming>& incoming = spaces_[*space].incoming;
    if (incoming && incoming->peer == peer.name) incoming.reset();
  } else if (!is_paged(space->document) ||
             (message.kind == CopyKind::offer && !takes_copy_from(*space, peer))) {
    send(*space, peer, CopyKind::refusal);
  } else if (message.kind == CopyKind::offer) {
    request(*space, peer);
  } else {
    send_page(*space, peer, message.position);
  }
}

// ---- Sending ----

// A copy reproduces a checkpoint. Retiring a replica id changes no cell, but must be in it too.
// Returns the position at which a checkpoint with the current state is durable.
Position Copies::checkpoint_if_behind(SpaceReplica& space) {
  Log& log = uses_.log;
  if (has_unsaved(space.document) || log.log_bytes(space) > 0) {
    log.checkpoint(space);
    return log.end() + 1;  // its index cells are a record
  }
  return log.awaits_checkpoint(space) ? log.end() : log.durable();
}

bool Copies::offer_if_needed(SpaceReplica& space, const Peer& peer, const Clock& reported,
                             bool needs_whole) {
  const Document& document = space.document;
  if (!peer.takes_copies || !is_paged(document)) return false;
  Link& link = links_.at(space, peer);
  if (now() < link.refused_until) return false;
  const std::size_t limit = reported.empty()
                                ? std::min(options().copy_from_bytes, options().delta_bytes_max)
                                : options().delta_bytes_max;
  if (total_bytes(document) <= limit) return false;
  if (!needs_whole && backlog_bytes(document, reported, limit) <= limit) return false;
  if (now() >= link.offer_at) {
    link.offer_at = now() + options().resend_after;
    checkpoint_if_behind(space);
    send(space, peer, CopyKind::offer);
  }
  return true;
}

void Copies::send_page(SpaceReplica& space, const Peer& peer, const std::string& position) {
  if (!uses_.visibility.may_send_writes(peer, space, true)) return;
  // The receiver asks again.
  if (uses_.transfers.is_sending(space, peer) || !uses_.transfers.make_room(peer)) return;
  std::optional<Position>& current_at = links_.at(space, peer).current_at;
  if (!current_at) current_at = checkpoint_if_behind(space);
  const Result<CopyPage> page = copy_page(space.document, position, page_bytes(options(), peer));
  if (page && !page->header.empty()) {
    // An earlier checkpoint could give a new member only a part of the stable writes.
    if (*current_at > uses_.log.durable()) return;
    current_at.reset();
  }
  if (page) {
    uses_.transfers.start_bytes(space, peer, copy_page_format + page->encoded());
    uses_.timers.hurry(space, now());
  } else if (page.error().code == ErrorCode::not_found) {
    uses_.log.checkpoint(space);
  } else {
    context_.load_failed(space.name, page.error());
  }
}

// ---- Receiving ----

// After a failure to read, the copy starts again.
Copies::Incoming Copies::staged_progress(const SpaceReplica& space) const {
  Incoming progress;
  const auto source = context_.paged.store->cells_of(staging_name(space.name));
  (void)source->scan(progress_key, [&](std::string_view key, std::string_view bytes) {
    if (key != progress_key) return false;
    Reader in(bytes);
    progress.peer = in.bytes(in.remaining());
    progress.position = in.raw(in.remaining());
    return false;
  });
  return progress;
}

// A copy bypasses the limits of a device, and joins the writes that are here without a rebase.
bool Copies::takes_copy_from(const SpaceReplica& space, const Peer& peer) const {
  if (peer.is_twin || peer.is_device) return false;
  const Holding* holding = uses_.holdings.find(space, peer);
  return uses_.rebases.is_level(space, peer) || (holding && holding->has(space.document.clock())) ||
         uses_.visibility.is_read_only(space);
}

void Copies::request(SpaceReplica& space, const Peer& peer) {
  State& state = spaces_[space];
  if (!peer.takes_copies || !takes_copy_from(space, peer) || !is_paged(space.document) ||
      state.incoming || now() < std::max(state.retry_at, links_.at(space, peer).refused_until) ||
      state.staged_at > uses_.log.durable()) {
    return;
  }
  Incoming incoming = staged_progress(space);
  if (incoming.peer == peer.name) {
    ++counters().copies_resumed;
  } else {
    // After a restart, the sender of the staged pages gets time to come back.
    const bool may_return = now() - context_.started_at < options().peer_timeout;
    if (!incoming.peer.empty() && may_return) return;
    incoming = {peer.name};
  }
  incoming.progress_at = incoming.request_at = now();
  state.incoming = std::move(incoming);
  uses_.exchange.doubt(space, peer);  // if the offer was late, the next sync ends the copy
  uses_.timers.hurry(space, now());
}

Status Copies::repair(SpaceReplica& space, const std::string& peer) {
  if (!is_paged(space.document)) {
    return make_error(ErrorCode::invalid_argument, "the space is not read from disk", space.name);
  }
  const Result<const Peer*> found = uses_.peers.find_copying(peer);
  if (!found) return found.error();
  if (!uses_.visibility.hears(**found, space)) {
    return make_error(ErrorCode::not_found, "'" + peer + "' does not have the space", space.name);
  }
  spaces_[space].repair_from = peer;
  uses_.timers.hurry(space, now());
  return {};
}

void Copies::note_load_failure(SpaceReplica& space, const Peer& peer, const Error& error) {
  context_.load_failed(space.name, error);
  // The peer has applied it, so its copy contains the result.
  if (error.code == ErrorCode::limit_exceeded) request(space, peer);
}

void Copies::on_page(SpaceReplica& space, const Peer& peer, std::string_view bytes) {
  State& state = spaces_[space];
  if (!state.incoming || state.incoming->peer != peer.name || peer.is_twin) return;
  Incoming& incoming = *state.incoming;
  Result<CopyPage> page = CopyPage::decode(bytes.substr(1));
  if (!page) return context_.malformed(peer.name, space.name, page.error().message);
  if (page->position.size() > position_bytes_max) {
    return context_.malformed(peer.name, space.name, "the position in a copy is too long");
  }
  if (page->after != incoming.position || !incoming.header.empty()) return;  // a duplicate
  if (incoming.position.empty() && !page->restarts) {
    return context_.malformed(peer.name, space.name, "a copy does not begin with its first page");
  }

  incoming.position = std::move(page->position);
  incoming.header = std::move(page->header);
  incoming.incarnation = peer.incarnation;
  incoming.progress_at = incoming.request_at = now();
  Document::StoredCell& progress = page->cells.emplace_back();
  progress.key = progress_key;
  Writer out(progress.bytes);
  out.bytes(peer.name);
  out.raw(incoming.position);
  state.may_be_staged = true;
  state.staged_at = uses_.log.stage(space, std::move(page->cells), page->restarts);
  writing_.push_back(&space);
}

void Copies::note_durable() {
  std::erase_if(writing_, [&](const SpaceReplica* space) {
    const bool is_durable = spaces_[*space].staged_at <= uses_.log.durable();
    if (is_durable) uses_.timers.hurry(*space, now());
    return is_durable;
  });
}

void Copies::discard(const SpaceReplica& space) {
  State& state = spaces_[space];
  if (!is_paged(space.document) || !std::exchange(state.may_be_staged, false)) return;
  state.incoming.reset();
  if (state.staged_at > uses_.log.durable() || !staged_progress(space).peer.empty()) {
    state.staged_at = uses_.log.drop_staged(space);
  }
}

void Copies::note_agreement(const SpaceReplica& space, const Peer& peer) {
  const State& state = spaces_[space];
  if (!state.may_be_staged || !is_paged(space.document) || is_repairing(space)) return;
  const std::string sender = state.incoming ? state.incoming->peer : staged_progress(space).peer;
  const bool is_abandoned = !state.incoming && uses_.peers.is_away(uses_.peers.find(sender));
  if (sender.empty() || sender == peer.name || is_abandoned) discard(space);
}

Micros Copies::run(SpaceReplica& space) {
  if (!is_repairing(space)) return receive(space);
  const Peer* peer = uses_.peers.find(spaces_[space].repair_from);
  if (peer && peer->alive && uses_.visibility.hears(*peer, space)) request(space, *peer);
  return std::min(receive(space), now() + options().exchange_interval);
}

Micros Copies::receive(SpaceReplica& space) {
  State& state = spaces_[space];
  if (!state.incoming || state.staged_at > uses_.log.durable()) return never;
  Incoming& incoming = *state.incoming;
  const Peer* peer = uses_.peers.find(incoming.peer);
  // The sender may have left or restarted while the last page was written.
  if (peer && peer->incarnation != incoming.incarnation) incoming.header.clear();
  if (peer && !incoming.header.empty()) {
    const std::string header = std::move(incoming.header);
    state.incoming.reset();
    adopt(space, *peer, header);
    return never;
  }
  const bool is_receiving = peer && uses_.transfers.incoming(space, *peer) != nullptr;
  const bool has_stalled = now() - incoming.progress_at >= options().peer_timeout && !is_receiving;
  if (!peer || !peer->alive || has_stalled) {
    state.incoming.reset();  // the next offer resumes it
    return never;
  }
  if (incoming.request_at <= now()) {
    if (!is_receiving) send(space, *peer, CopyKind::request, incoming.position);
    incoming.request_at = now() + uses_.peers.resend_after(*peer);
  }
  return incoming.request_at;
}

void Copies::adopt(SpaceReplica& space, const Peer& peer, const std::string& header) {
  State& state = spaces_[space];
  const Paging paging{context_.paged.store->cells_of(staging_name(space.name)),
                      context_.paged.cache};
  Document copy(space.document.self());
  Status status = open_paged(copy, header, paging, &space.document);
  Delta brought;
  brought.scope = Delta::Scope::whole;
  brought.clock = copy.clock();
  brought.retired = copy.retired();
  brought.retired_hash = copy.retired_hash();
  if (status && !uses_.own_ids.allows(space, peer, copy.seen(space.document.self()))) {
    return discard(space);
  }
  const bool is_rebase = !uses_.rebases.is_level(space, peer);
  if (status && is_rebase && !copy.includes(space.document.clock()) &&
      !uses_.visibility.is_read_only(space)) {
    return discard(space);
  }
  const Clock before = space.document.clock_with_retired();
  if (status) status = adopt_copy(space.document, std::move(copy));
  if (!status) {
    context_.load_failed(space.name, status.error());
    const ErrorCode code = status.error().code;
    if (code != ErrorCode::io) state.retry_at = now() + options().peer_timeout;
    if (code != ErrorCode::io && code != ErrorCode::limit_exceeded) discard(space);
    return;
  }

  ++counters().copies_adopted;
  state.repair_from.clear();
  state.may_be_staged = false;
  state.staged_at = uses_.log.adopt_staged(space, {{std::string(progress_key), {}}});
  uses_.transfers.note_adopted(space, peer, brought, before);
  is_rebase ? uses_.rebases.note_rebased(space, peer) : uses_.reports.ask_again(space, peer);
}

}  // namespace rejoin::node
