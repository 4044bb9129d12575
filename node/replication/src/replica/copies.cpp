#include "replica/copies.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "host/hosting.h"
#include "host/paging.h"
#include "rejoin/crdt/codec.h"
#include "replica/patching.h"
#include "replica/staleness.h"
#include "replica/transfers.h"

namespace rejoin::node::copies {

namespace {

using Kind = transport::Copy::Kind;

// More than any key, and little enough to be sent back in a request.
constexpr std::size_t position_bytes_max = transport::message_bytes_max / 2;
// Each request of a partial copy contains the receiver's clock.
constexpr std::size_t first_position_bytes_max = 64U << 10;

void send(Step& step, const Peer& peer, Kind kind, const std::string& position = {}) {
  step.send(peer, transport::Copy{step.replica.name, kind, position});
}

// Each page takes a round trip, so its size limits the rate. A leaf must finish its upload before
// it becomes stale, because a rebase inserts its elements again.
std::size_t page_bytes(const Step& step, const Peer& peer) {
  constexpr int bytes_per_second_min = 4096;
  constexpr int uploads_per_patience = 8;
  constexpr std::size_t parts_per_page_max = 16;
  constexpr std::size_t small_page_bytes = 64U << 10;
  const std::size_t part = step.options().part_bytes;
  const Micros round_trip = std::max(peer.round_trip.estimate(), Micros{1});
  auto least =
      static_cast<std::size_t>(bytes_per_second_min * round_trip / std::chrono::seconds(1));
  if (step.is_leaf()) {
    const auto pages =
        static_cast<std::size_t>(peer.policy.patience / uploads_per_patience / round_trip);
    least = std::max(least, std::min(total_bytes(step.document) / std::max<std::size_t>(pages, 1),
                                     std::max(parts_per_page_max * part, small_page_bytes)));
  }
  return std::max(part, least);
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
  if (!staleness::may_send_writes(step, peer, true)) return;
  progress.reconciliation.outgoing.reset();
  progress.transfer.backoff = progress.transfer.next_at = Micros{0};
  progress.copy.copies_until = step.now() + 2 * step.node.peers.resend_after(peer);
  if (progress.is_sending()) return;
  const Position current_at =
      progress.copy.current_at ? *progress.copy.current_at : checkpoint_if_behind(step);
  progress.copy.current_at = current_at;
  const auto read = [position, bytes = page_bytes(step, peer)](const Document& document) {
    return copy_page(document, position, bytes);
  };
  const auto resume = [position](Step& later, const Peer* to, bool has_slot) {
    if (has_slot) send_page(later, *to, position);
  };
  if (step.reads_first({ReadAhead::Purpose::copy_page, &peer, read, resume})) return;
  Result<CopyPage> page = read(step.document);
  if (!page) {
    if (page.error().code == ErrorCode::busy) return;
    if (page.error().code == ErrorCode::not_found) return step.checkpoint();
    return step.load_failed(step.replica.name, page.error());
  }
  if (!page->header.empty()) {
    // An earlier checkpoint could give a new member only a part of the stable writes.
    if (!step.is_durable(current_at)) return;
    progress.copy.current_at.reset();
    progress.copy.copies_until = {};
  }
  transfers::start_page(step, peer, page_format + page->encoded());
  step.wake_by(step.now());
}

// After a failure to read, the copy starts again.
Replica::IncomingCopy staged_progress(const Step& step) {
  Replica::IncomingCopy progress;
  const auto source = step.context().paged.store->cells_of(staging_name(step.replica.name));
  (void)source->scan(progress_key, [&](std::string_view key, std::string_view bytes) {
    Reader in(bytes);
    if (key == staged_bytes_key) progress.bytes = in.varint();
    if (key != progress_key) return false;
    progress.peer = in.bytes(in.remaining());
    progress.position = in.raw(in.remaining());
    return true;
  });
  return progress;
}

bool takes_copy_from(const Step& step, const Peer& peer) {
  const LinkPolicy& policy = peer.policy;
  const Progress* progress = step.replica.find(peer);
  if (step.replica.repair) return step.replica.repair->peer == peer.name && policy.primary;
  if (!policy.primary || (progress && progress->staleness.is_stale)) return false;
  if (!policy.trusted && !policy.may_write(step.replica.name)) return false;
  if (staleness::is_level(step, peer) || staleness::wants_rebase(step, peer)) return true;
  return policy.trusted &&
         ((progress && progress->has(step.document.clock())) || step.is_read_only());
}

// A small replica asks a trusted peer for a complete copy, which it can adopt without a merge.
std::string first_position(const Step& step, const Peer& peer) {
  const bool is_small = total_bytes(step.document) <= step.options().delta_bytes_max;
  if ((is_small && peer.policy.trusted) || !staleness::is_level(step, peer) ||
      !step.replica.copy.repair_from.empty() || step.replica.repair) {
    return {};
  }
  std::string position = partial_copy_position(step.document);
  return position.size() <= first_position_bytes_max ? position : std::string();
}

void drop_merge(Step& step) {
  if (!std::exchange(step.replica.copy.merge, nullptr)) return;
  patching::drop(step);
  step.wake_by(step.now());  // garbage collection has waited
}

// Returns false if an untrusted peer has staged more than its space may hold.
bool admits_page(Step& step, const Peer& peer, Replica::IncomingCopy& incoming, CopyPage& page) {
  if (page.restarts) incoming.bytes = 0;
  for (const auto& [key, bytes] : page.cells) incoming.bytes += key.size() + bytes.size();
  Document::StoredCell& staged = page.cells.emplace_back();
  staged.key = staged_bytes_key;
  Writer(staged.bytes).varint(incoming.bytes);
  if (peer.policy.trusted ||
      incoming.bytes + page.header.size() <= peer.policy.permissions.space_bytes_max)
    return true;
  step.tell_link(peer, LinkEffect::Kind::denial, {},
                 "a copy of '" + step.replica.name + "' beyond space_bytes_max");
  step.progress(peer).copy.refused_until = step.now() + step.options().transfer_timeout;
  return false;
}

// Updates the shortage, and ends it if there is enough space.
bool has_disk_space(Step& step, const std::string& peer, std::uint64_t staged) {
  std::optional<Replica::DiskShortage>& shortage = step.replica.copy.shortage;
  const std::uint64_t wanted = shortage ? shortage->wanted : step.part_bytes();
  const std::int64_t spare = step.context().paged.store->spare_disk().bytes;
  if (std::cmp_greater_equal(spare, wanted)) {
    shortage.reset();
  } else {
    const auto missing = static_cast<std::uint64_t>(static_cast<std::int64_t>(wanted) - spare);
    shortage = Replica::DiskShortage{peer, wanted, missing, staged};
  }
  return !shortage;
}

void note_share(Replica::IncomingCopy& incoming, const CopyPage& page, Micros now) {
  const double share = static_cast<double>(std::min(page.passed, page.total)) /
                       static_cast<double>(std::max<std::uint64_t>(page.total, 1));
  if (!incoming.first_share || (page.restarts && !incoming.is_at_start)) {
    incoming.first_share = share;
    incoming.since = now;
  }
  incoming.share = share;
}

Replica::IncomingCopy new_copy(const Step& step, std::string peer, std::string position) {
  return {.peer = std::move(peer),
          .position = std::move(position),
          .progress_at = step.now(),
          .request_at = step.now(),
          .is_at_start = true,
          .first_share = 0,
          .since = step.now()};
}

Micros request_next_page(Step& step) {
  Replica::Copy& state = step.replica.copy;
  const bool needs_page = state.merge ? state.merge->phase == Replica::Merge::Phase::confirming
                                      : step.is_durable(state.staged_at);
  if (!state.incoming || !needs_page) return never;
  Replica::IncomingCopy& incoming = *state.incoming;
  if (incoming.verifier) return step.now() + Micros{1};
  if (step.replica.repair && !incoming.header.empty()) return never;
  // Its sender has left or restarted while the last page was written.
  if (!state.merge) incoming.header.clear();
  const Peer* peer = step.node.peers.find(incoming.peer);
  const bool is_receiving = peer && step.progress(*peer).transfer.incoming;
  const bool has_stalled =
      step.now() - incoming.progress_at >= step.options().peer_timeout && !is_receiving;
  if (!peer || (!peer->alive && !state.merge) || has_stalled) {
    interrupt(step);
    return never;
  }
  if (incoming.request_at <= step.now()) {
    if (!is_receiving && peer->alive) send(step, *peer, Kind::request, incoming.position);
    incoming.request_at = step.now() + step.node.peers.resend_after(*peer);
  }
  return incoming.request_at;
}

}  // namespace

// ---- Sending ----

std::size_t delta_bytes_max(const Step& step, const Clock& reported) {
  const CoreOptions& options = step.options();
  return std::min(reported.empty() ? options.copy_from_bytes : SIZE_MAX, options.delta_bytes_max);
}

bool offer_if_needed(Step& step, const Peer& peer, const Clock& reported, bool needs_whole) {
  const Document& document = step.document;
  const CoreOptions& options = step.options();
  Progress::Copy& state = step.progress(peer).copy;
  if (!peer.policy.takes_copies || !is_paged(document) || step.now() < state.refused_until)
    return false;
  if (step.now() < state.copies_until) return true;
  const std::size_t limit = delta_bytes_max(step, reported);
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
    const std::optional<Replica::IncomingCopy>& incoming = step.replica.copy.incoming;
    if (incoming && incoming->peer == peer.name && peer.policy.primary && incoming->header.empty())
      interrupt(step);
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

bool request(Step& step, const Peer& peer) {
  Replica::Copy& state = step.replica.copy;
  if (state.is_folding()) return true;
  if (!peer.policy.takes_copies || !takes_copy_from(step, peer) || !is_paged(step.document) ||
      state.incoming ||
      step.now() < std::max(state.retry_at, step.progress(peer).copy.refused_until) ||
      !step.is_durable(state.staged_at)) {
    return state.incoming.has_value();
  }
  Replica::IncomingCopy incoming = staged_progress(step);
  if (!has_disk_space(step, peer.name, incoming.bytes)) return true;
  if (incoming.peer == peer.name) {
    ++step.counters().copies_resumed;
  } else {
    // After a restart, the sender of the staged pages gets time to come back.
    const bool may_return = step.now() - step.context().started_at < step.options().peer_timeout;
    if (!incoming.peer.empty() && may_return) return false;
    incoming = new_copy(step, peer.name, first_position(step, peer));
  }
  incoming.progress_at = incoming.request_at = step.now();
  state.incoming = std::move(incoming);
  step.doubt(peer);  // if the offer was late, the next agreement ends the copy
  step.wake_by(step.now());
  return true;
}

void request_complete(Step& step) {
  drop_merge(step);
  std::optional<Replica::IncomingCopy>& incoming = step.replica.copy.incoming;
  if (incoming) incoming = new_copy(step, incoming->peer, {});
}

void request_confirmation(Step& step) {
  std::optional<Replica::IncomingCopy>& incoming = step.replica.copy.incoming;
  if (incoming) incoming->progress_at = incoming->request_at = step.now();
}

void stage(Step& step, const std::string& name, StoredCells cells, bool restarts) {
  if (restarts) {
    step.append_now(DropRecord{name});
    step.append_now(SpaceRecord{name, step.document.self()});
  }
  step.append_now(CellsRecord{name, std::move(cells)});
  step.effects.joins_batch = true;  // so that it learns when they are durable
  step.replica.copy.may_be_staged = true;
  step.replica.copy.staged_at = step.node.log.next();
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
  if (page->after != incoming.position) return;  // a duplicate
  if (state.merge && state.merge->phase == Replica::Merge::Phase::confirming) {
    state.merge->phase = Replica::Merge::Phase::confirmed;
    step.wake_by(step.now());
  }
  if (!incoming.header.empty()) return;
  if (incoming.is_at_start && !page->restarts) {
    return step.malformed(peer, "a copy does not begin with its first page");
  }
  if (!admits_page(step, peer, incoming, *page)) return discard(step);
  note_share(incoming, *page, step.now());
  incoming.is_at_start = false;
  incoming.position = std::move(page->position);
  incoming.header = std::move(page->header);
  incoming.incarnation = peer.incarnation;
  incoming.progress_at = incoming.request_at = step.now();
  Document::StoredCell& progress = page->cells.emplace_back();
  progress.key = progress_key;
  Writer out(progress.bytes);
  out.bytes(peer.name);
  out.raw(incoming.position);
  stage(step, staging_name(step.replica.name), std::move(page->cells), page->restarts);
}

void on_agreement(Step& step, const Peer& peer) {
  Replica::Copy& state = step.replica.copy;
  if (step.replica.repair) return;  // another peer may have the same wrong state
  if (state.shortage && state.repair_from.empty()) {
    const Peer* source = step.node.peers.find(state.shortage->peer);
    if (source == &peer || source == nullptr || !source->alive) state.shortage.reset();
  }
  if (!state.may_be_staged || !is_paged(step.document) || !state.repair_from.empty()) return;
  const std::string sender = state.incoming ? state.incoming->peer : staged_progress(step).peer;
  const PeerTable& peers = step.node.peers;
  const bool is_abandoned = !state.incoming && peers.is_away(peers.find(sender));
  const bool is_sender = sender == peer.name && peer.policy.primary;  // its twin has the same name
  if (sender.empty() || is_sender || is_abandoned) discard(step);
}

void interrupt(Step& step) {
  drop_merge(step);
  step.replica.copy.incoming.reset();
}

void discard(Step& step) {
  Replica::Copy& state = step.replica.copy;
  interrupt(step);
  if (!is_paged(step.document) || !std::exchange(state.may_be_staged, false)) return;
  if (step.is_durable(state.staged_at) && staged_progress(step).peer.empty()) return;
  step.append_now(DropRecord{staging_name(step.replica.name)});
  patching::drop(step);
  state.staged_at = step.node.log.next();
}

// What a stopped copy gives back must not let it start again, so it then wants more than that.
void check_disk(Step& step) {
  Replica::Copy& state = step.replica.copy;
  const Position durable = step.node.log.durable();
  if (std::exchange(state.measured_at, durable) == durable) return;
  std::optional<Replica::DiskShortage>& shortage = state.shortage;
  if (const auto& incoming = state.incoming;
      incoming && (state.merge || incoming->header.empty())) {
    if (has_disk_space(step, incoming->peer, incoming->bytes)) return;
    if (shortage && state.patch) shortage->wanted += state.patch->bytes;
    interrupt(step);
  }
  if (!shortage) return;
  if (shortage->staged > 0 && step.context().paged.store->spare_disk().is_overdrawn) {
    shortage->wanted += std::exchange(shortage->staged, 0);
    discard(step);
  }
  const Replica::DiskShortage last = *shortage;
  has_disk_space(step, last.peer, last.staged);
}

Micros tick(Step& step) {
  const std::string& repair_from = step.replica.copy.repair_from;
  if (repair_from.empty()) return request_next_page(step);
  const Peer* peer = step.node.peers.find(repair_from);
  if (peer && step.replica.reaches(*peer)) request(step, *peer);
  return std::min(request_next_page(step), step.now() + step.options().exchange_interval);
}

}  // namespace rejoin::node::copies
