#include "catch_up/comparisons.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "catch_up/exchange.h"
#include "catch_up/reports.h"
#include "fleet/rebases.h"
#include "garbage/retirement.h"
#include "membership/interest.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "scheduler.h"
#include "sending/sender.h"
#include "space/own_ids.h"
#include "timers.h"
#include "transfers/transfers.h"

namespace rejoin::node {

namespace {

// The first symbols tell up to some forty differences apart, in less than 1 KB; then there are
// twice as many each time.
constexpr std::size_t first_symbols = 64;
constexpr std::size_t symbol_bytes = 14;
// Whole states are mostly packed to this part of their estimate, or less.
constexpr std::uint64_t packing_usual = 4;
// As the number of symbols that one has: too much differs for telling it apart to pay.
constexpr std::uint32_t too_many = std::numeric_limits<std::uint32_t>::max();

}  // namespace

// ---- The side that has more ----

void Comparisons::start(SpaceReplica& space, const Peer& peer) {
  std::uint64_t id = 0;
  while (id == 0) id = context_.random.next();
  std::unique_ptr<OutgoingComparison>& comparing = links_.at(space, peer).outgoing;
  comparing = std::make_unique<OutgoingComparison>(id, space.document, now());
  uses_.transfers.count(space, peer);
  ++counters().comparisons;
  comparing->to = first_symbols;
  send_symbols(space, peer);
}

bool Comparisons::is_sending(const SpaceReplica& space, const Peer& peer) const {
  const Link* link = links_.find(space, peer);
  return link && link->outgoing;
}

void Comparisons::stop_sending(const SpaceReplica& space, const Peer& peer) {
  if (Link* link = links_.find(space, peer)) link->outgoing.reset();
}

void Comparisons::send_symbols(SpaceReplica& space, const Peer& peer) {
  OutgoingComparison& comparing = *links_.at(space, peer).outgoing;
  const std::size_t cells = comparing.cells.size();
  const auto& symbols = comparing.sketch.symbols(comparing.to);
  comparing.sent_at = now();
  uses_.sender.send(peer,
                    transport::Sketch{space.name, comparing.id, comparing.clock, cells,
                                      static_cast<std::uint32_t>(comparing.from),
                                      encode_symbols(symbols, comparing.from, comparing.to, cells),
                                      comparing.retired},
                    space.gate());
  uses_.timers.hurry(space, now() + uses_.peers.resend_after(peer));
}

void Comparisons::on_sketch_answer(const Peer& peer, const transport::SketchAnswer& message) {
  SpaceReplica* found = uses_.visibility.find_for(peer, message.space);
  if (!found) return uses_.interest.tell_absent(peer, message.space);
  SpaceReplica& space = *found;
  Link& link = links_.at(space, peer);
  if (!link.outgoing || link.outgoing->id != message.comparison) return;
  OutgoingComparison& comparing = *link.outgoing;
  comparing.progress_at = now();
  comparing.silences = 0;
  if (message.done) {
    // What was left out only later may be news since.
    const auto then = space.document.seen_there(comparing.clock, comparing.retired);
    const bool knew_all = then && !then->lacks_retired;
    if (!knew_all) {
      link.outgoing.reset();
      return start(space, peer);
    }
    auto delta = space.document.delta_of(places_of(comparing.cells, message.wanted), comparing.id,
                                         then ? then->clock : comparing.clock,
                                         uses_.holdings.at(space, peer).may_lack_retired());
    link.outgoing.reset();
    if (delta) return uses_.transfers.start(space, peer, *std::move(delta));
    return start(space, peer);  // more was forgotten meanwhile
  }
  // Twice as many symbols each time, as long as they cost much less than everything would, which
  // can be packed.
  const std::uint64_t symbols_cost = symbol_bytes * 2 * comparing.to;
  if (message.have == too_many || comparing.to > transport::sketch_symbols_max ||
      symbols_cost > space.document.delta_bytes_estimate({}) / packing_usual) {
    link.outgoing.reset();
    return uses_.transfers.start_whole(space, peer);
  }
  if (message.have != comparing.to) return;  // late
  comparing.from = comparing.to;
  comparing.to *= 2;
  send_symbols(space, peer);
}

// ---- The side that lacks something ----

bool Comparisons::needs_nothing(const SpaceReplica& space, const Peer& peer, const Clock& theirs,
                                const StateHash& retired) const {
  return Retirement::has_all(space, theirs, retired) && !uses_.rebases.is_wanted(space, peer);
}

void Comparisons::on_sketch(const Peer& peer, const transport::Sketch& message) {
  SpaceReplica* found = uses_.visibility.find_for(peer, message.space);
  if (!found) return uses_.interest.tell_absent(peer, message.space);
  SpaceReplica& space = *found;
  Link& link = links_.at(space, peer);
  uses_.exchange.set_lacks(space, peer, false);
  if (!uses_.own_ids.allows(space, peer, message.clock.get(space.document.self()))) return;
  if (needs_nothing(space, peer, message.clock, message.retired)) {
    // The sender keeps a transfer slot until this node's digest shows that it needs nothing.
    return uses_.exchange.doubt(space, peer);
  }
  if (!link.incoming || link.incoming->id != message.comparison) {
    // Each costs a look at every cell.
    if (message.from != 0 ||
        !limit(peer, "compare " + message.space, options().exchange_interval / 2)) {
      return;
    }
    link.incoming = std::make_unique<IncomingComparison>(message.comparison, space.document,
                                                         message.clock, message.retired, now());
  }
  IncomingComparison& compared = *link.incoming;
  if (message.from > compared.decoder.symbol_count()) return;  // nobody honest leaves some out
  compared.progress_at = now();
  // What came again was not heard to have come.
  if (message.from < compared.decoder.symbol_count()) return answer(space, peer);
  const auto symbols = decode_symbols(message.bytes, message.from, message.cells);
  if (!symbols.ok() || message.clock != compared.theirs || message.retired != compared.retired) {
    link.incoming.reset();
    return context_.malformed(
        peer.name, message.space,
        symbols.ok() ? "a sketch changed its clock" : symbols.error().message);
  }
  compared.decoder.add(*symbols);
  answer(space, peer);
  uses_.scheduler.run(space);
}

void Comparisons::answer(const SpaceReplica& space, const Peer& peer) {
  const IncomingComparison& compared = *links_.at(space, peer).incoming;
  transport::SketchAnswer answer{space.name, compared.id, 0, compared.decoder.done(), {}};
  answer.have = static_cast<std::uint32_t>(compared.decoder.symbol_count());
  if (answer.done) {
    answer.wanted = compared.decoder.only_theirs();
    if (answer.wanted.size() > transport::wanted_cells_max) {
      answer = transport::SketchAnswer{space.name, compared.id, too_many, false, {}};
    }
  }
  uses_.sender.send(peer, std::move(answer), 0);
}

std::optional<Micros> Comparisons::received_at(const SpaceReplica& space, const Peer& peer) const {
  const Link* link = links_.find(space, peer);
  return link && link->incoming ? std::optional(link->incoming->progress_at) : std::nullopt;
}

bool Comparisons::say_what_it_judges(const SpaceReplica& space, const Peer& peer, Delta& delta) {
  const std::unique_ptr<IncomingComparison> compared = std::move(links_.at(space, peer).incoming);
  if (!compared || compared->id != delta.comparison || !compared->decoder.done()) return false;
  const ReplicaId& self = space.document.self();
  if (compared->within_theirs(compared->ours, self) !=
      compared->within_theirs(space.document.clock_with_retired(), self)) {
    return false;
  }
  delta.judged = places_of(compared->cells, compared->decoder.only_ours());
  return true;
}

Micros Comparisons::run(SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  Micros next = never;
  if (link.outgoing) {
    OutgoingComparison& comparing = *link.outgoing;
    const Micros end = comparing.progress_at + options().transfer_timeout;
    const Micros patience = uses_.peers.backoff(peer, comparing.silences);
    if (!uses_.holdings.at(space, peer).may_lack_retired() &&
        uses_.holdings.at(space, peer).has(Retirement::listed(space, comparing.clock))) {
      link.outgoing.reset();  // it was told by somebody else
    } else if (end <= now()) {
      ++counters().transfers_abandoned;
      link.outgoing.reset();
    } else {
      if (const Micros due = comparing.sent_at + patience; due > now()) {
        next = due;
      } else if (peer.alive) {
        ++comparing.silences;
        send_symbols(space, peer);
        // A peer that needs nothing does not answer. Its report frees the transfer slot, and must
        // not wait for a catch-up from another peer, which may need that slot.
        if (comparing.silences > 1) uses_.reports.send(space, peer, true);
      }
      next = std::min({next, end, now() + patience});
    }
  }
  if (link.incoming) {
    const Micros end = link.incoming->progress_at + options().transfer_timeout;
    if (end <= now() || needs_nothing(space, peer, link.incoming->theirs, link.incoming->retired)) {
      link.incoming.reset();
    } else {
      next = std::min(next, end);
    }
  }
  return next;
}

}  // namespace rejoin::node
