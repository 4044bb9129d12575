#include "scheduler.h"

#include <algorithm>

#include "replica/expired_entries.h"
#include "replica/machine.h"
#include "replica/push.h"
#include "replica/transfers.h"

namespace rejoin::node {

// ---- Messages ----

void Scheduler::flush() {
  uses_.gossip.send_news();
  for (OpenSpace* space : uses_.agenda.take_unflushed()) {
    if (space->replica.take_or_defer()) uses_.driver.run(*space, push::flush);
  }
}

// Chunks go last, and get the room that other messages leave.
std::vector<Send> Scheduler::take_sends() {
  flush();
  std::vector<Send> leaving;
  do {
    uses_.sender.take(leaving);
  } while (send_chunks());
  return leaving;
}

// The transfers take turns, so that none waits for another's end.
bool Scheduler::send_chunks() {
  std::vector<TransferSlots::Entry>& turns = uses_.slots.outgoing();
  bool has_sent = false;
  for (auto turn = turns.begin(); turn != turns.end();) {
    OpenSpace* space = uses_.catalog.find(turn->space);
    const Peer& peer = uses_.peers.at(turn->peer);
    const Progress* progress = space ? space->replica.find(peer) : nullptr;
    if (progress == nullptr || !progress->is_sending()) {
      turn = turns.erase(turn);
    } else if (space->replica.take_or_defer() &&
               uses_.driver.run(*space, transfers::send_chunk, peer)) {
      has_sent = true;
      std::rotate(turn, turn + 1, turns.end());
      turn = turns.begin();
    } else {
      ++turn;
    }
  }
  return has_sent;
}

// ---- Time ----

void Scheduler::tick() {
  uses_.removals.tick();
  uses_.log.tick();
  if (uses_.members.review_at <= now()) review_cluster();
  uses_.uplink.report();
  tick_links();
  if (uses_.devices.review_at <= now()) uses_.registry.tick();
  if (uses_.recovery.deadline() <= now()) uses_.recovery.tick();
  if (uses_.members.return_seats_at <= now()) uses_.seats.tick();
  tick_spaces();
  if (uses_.dormancy.deadline() > now()) return;
  uses_.dormancy.tick();
  tick_spaces();  // those that it has woken
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.alive) uses_.walk.advance(peer);
  }
}

void Scheduler::review_cluster() {
  uses_.members.review_at = never;
  uses_.rare.review();
  uses_.membership.read();
  if (!uses_.members.has_overlay()) return;
  uses_.gossip.confirm_suspicions();
  uses_.absences.review();
  uses_.hub_settings.review();
  is_device() ? uses_.uplink.review() : uses_.search.review();
}

void Scheduler::tick_links() {
  for (Slot slot = 0; slot < uses_.peers.all().size(); ++slot) tick_link(uses_.peers.at(slot));
  order_devices();
  while (!device_order_.empty() && device_order_.begin()->first <= now()) {
    tick_link(uses_.peers.at(device_order_.extract(device_order_.begin()).value().second));
  }
}

void Scheduler::tick_link(const Peer& peer) {
  if (uses_.links.time_out(peer)) uses_.neighbours.on_unreachable(peer);
  uses_.links.tick(peer);
  uses_.sender.tick(peer);
}

void Scheduler::tick_spaces() {
  Agenda& agenda = uses_.agenda;
  const auto is_taken = [&](OpenSpace& space) {
    if (space.replica.take_or_defer()) return true;
    agenda.suspend_deadlines(space);
    return false;
  };
  for (OpenSpace* space : agenda.take_expired()) {
    if (is_taken(*space)) {
      uses_.driver.run(*space, expired_entries::visit);
    } else {
      space->loan->has_missed_expiry = true;
    }
  }
  for (;;) {
    uses_.router.route_all();
    if (uses_.succession.deadline() <= now()) {
      uses_.succession.tick();
    } else if (agenda.next_timer() <= now()) {
      if (OpenSpace& space = agenda.next_space(); is_taken(space))
        uses_.driver.run(space, machine::tick);
    } else {
      return;
    }
  }
}

// The space may be in use again at the next tick, so nothing is left for then.
void Scheduler::resume(OpenSpace& space) {
  uses_.driver.run(space, [](Step& step) {
    step.effects.has_progressed = true;
    if (step.replica.log.needs_checkpoint) step.checkpoint_soon();
    if (step.replica.writer.awaits_rights)
      step.effects.cluster.emplace_back(cluster_effect::ReviewWriter{});
  });
  const std::optional<WallTime>& expiry = space.replica.expiry.next;
  if (std::exchange(space.loan->has_missed_expiry, false) ||
      (expiry && *expiry <= WallTime(std::chrono::milliseconds(wall_millis())))) {
    uses_.driver.run(space, expired_entries::visit);
  }
  if (space.replica.deadline <= now()) uses_.driver.run(space, machine::tick);
  uses_.driver.run(space, push::flush);
}

Micros Scheduler::deadline() const {
  Micros earliest = std::min(
      {uses_.log.deadline(), uses_.members.review_at, uses_.devices.review_at,
       uses_.agenda.deadline(), uses_.succession.deadline(), uses_.removals.deadline(),
       uses_.dormancy.deadline(), uses_.recovery.deadline(), uses_.members.return_seats_at});
  for (const Peer& peer : uses_.peers.all())
    earliest = std::min(earliest, uses_.links.deadline(peer));
  order_devices();
  return device_order_.empty() ? earliest : std::min(earliest, device_order_.begin()->first);
}

void Scheduler::order_devices() const {
  for (const Slot slot : uses_.peers.take_edited_devices()) {
    Micros& deadline = device_deadlines_[slot];
    device_order_.erase({deadline, slot});
    deadline = uses_.links.deadline(uses_.peers.at(slot));
    if (deadline != never) device_order_.emplace(deadline, slot);
  }
}

}  // namespace rejoin::node
