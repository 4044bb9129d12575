#include "replica/ownership.h"

#include <algorithm>
#include <string>
#include <utility>

#include "host/paging.h"
#include "rejoin/crdt/reserved.h"
#include "replica/commits.h"
#include "replica/heirs.h"
#include "replica/reports.h"

namespace rejoin::node::ownership {
namespace {

Applicant this_process(const Step& step) {
  const NodeKey node = node_key(step.options().name);
  return {.node = node,
          .process = step.node.peers.incarnation(),
          .term = step.holders.successors().term_of(node),
          .is_device = step.is_device()};
}

const Applicant* own_claim(const Step& step) {
  const OwnerRecord& record = step.replica.ownership.record;
  if (record.requests.empty()) return nullptr;
  const Applicant* request = record.request_of(node_key(step.options().name));
  return request != nullptr && record.is_claim(*request) ? request : nullptr;
}

void review_by(Step& step, Micros when) {
  Micros& due = step.replica.ownership.review_at;
  due = std::min(due, when);
  step.wake_by(due);
}

void retry_soon(Step& step) { review_by(step, step.now() + step.options().gap_report_interval); }

std::string quoted_name(const std::string& name) {
  return name.empty() ? "its owner" : "'" + name + "'";
}

// Returns whether the record has changed. While it cannot be read, this node does not own.
bool read_record(Step& step, Micros arrived_at) {
  Replica::Ownership& state = step.replica.ownership;
  const Dot owner_before = state.record.owner.dot;
  const bool had_rivals = state.record.has_rivals;
  bool has_changed = false;
  state.is_unread =
      !catch_load_error([&] { has_changed = state.record.read(step.document.root(), arrived_at); });
  if (state.is_unread) retry_soon(step);
  if (state.is_unread || has_changed) state.held_in.reset();
  if (state.record.has_rivals && !had_rivals) ++step.counters().owners_met;
  if (state.record.owner.dot != owner_before && state.demand.expired()) state.waits_since = never;
  // A claim waits for this node's report, which waits for its disk.
  const auto is_claim = [&](const Applicant& request) { return state.record.is_claim(request); };
  step.effects.is_urgent |= has_changed && std::ranges::any_of(state.record.requests, is_claim);
  return has_changed;
}

// Another review follows, because the record has changed.
Status commit_record(Step& step, const char* note, const commits::Write& write) {
  const Status written = commits::transact(step, std::string(owner_map), note, write);
  step.effects.is_urgent = true;
  if (!written) retry_soon(step);
  return written;
}

// One review. It commits at most once.
class Review {
 public:
  explicit Review(Step& step)
      : step_(step),
        state_(step.replica.ownership),
        record_(state_.record),
        self_(this_process(step)),
        is_wanted_(!state_.demand.expired()) {}

  void run() {
    if (step_.holders.is_handing_over()) return refuse("this node is stopping");
    if (step_.holders.is_leaving()) return refuse("this node has left the cluster");
    if (step_.is_read_only()) return refuse("the space is read-only on this device");
    if (const std::string device = heirs::sole_writer(step_); !device.empty()) {
      return device == step_.options().name ? hold() : leave_to(device);
    }
    if (state_.is_unread) return wait_for("the disk");
    if (is_owner()) return serve();
    const NodeKey acting = heirs::acting_node(step_);
    const Applicant* rival = first_rival();
    const bool is_outranked = rival != nullptr && rival->node < self_.node;
    if (acting == self_.node && !is_outranked) return take_over(rival);
    if (own_claim(step_) != nullptr) return write_request(0);
    if (is_wanted_) ask(acting == self_.node && rival != nullptr ? rival->node : acting);
  }

 private:
  // ---- The owner ----

  bool is_owner() const {
    if (!record_.exists())
      return !step_.is_device() &&
             step_.holders.names() == std::vector<std::string>{step_.options().name};
    return record_.owner.is_process_of(self_) && first_rival() == nullptr &&
           own_claim(step_) == nullptr;
  }

  void hold() {
    state_.held_in = version(step_, step_.node, step_.holders);
    state_.waits_since = never;
  }

  // Members without the hub's rules would otherwise take the space.
  void leave_to(const std::string& device) {
    const Applicant owner{.node = node_key(device), .is_device = true};
    if (!record_.requests.empty() && record_.owner.node != owner.node) pass_to(owner);
    refuse("it belongs to the device '" + device + "'");
  }

  // The writes that were waiting go first.
  void serve() {
    const Applicant* next = is_wanted_ ? nullptr : next_in_turn();
    if (next == nullptr && !record_.has_rivals) return hold();
    pass_to(next != nullptr ? *next : self_);
  }

  void pass_to(const Applicant& next) {
    const Status passed =
        commit_record(step_, "passes ownership", [&](Transaction& transaction) -> Status {
          REJOIN_TRY(OwnerRecord::remove_request(transaction, self_.node));
          return record_.write_owner(transaction, next);
        });
    if (!passed) return wait_for("the disk");
    ++step_.counters().ownership_transfers;
  }

  // Passing the space to a process that has ended would make it unavailable.
  bool is_running(const Applicant& request) const {
    const heirs::Contact contact = heirs::contact(step_, request.node);
    if (contact.peer != nullptr) return contact.peer->incarnation == request.process;
    return !contact.is_unreachable &&
           request.arrived_at > step_.now() - step_.options().ownership_wait;
  }

  // Round robin, by node.
  const Applicant* next_in_turn() const {
    const Applicant* first = nullptr;
    for (const Applicant& request : record_.requests) {
      if (request.node == self_.node || !is_running(request)) continue;
      if (request.node > self_.node) return &request;
      if (first == nullptr) first = &request;
    }
    return first;
  }

  // ---- Taking over ----

  bool is_handed_over(const Applicant& request) const {
    return request.term < step_.holders.successors().term_of(request.node);
  }

  const Applicant* first_rival() const {
    const auto found = std::ranges::find_if(record_.requests, [&](const Applicant& request) {
      return request.node != self_.node && record_.is_claim(request) && !is_handed_over(request) &&
             !heirs::is_gone(step_, request);
    });
    return found == record_.requests.end() ? nullptr : &*found;
  }

  // A rival may have taken the space already, so this node waits until it has withdrawn.
  void take_over(const Applicant* rival) {
    const Applicant* claim = own_claim(step_);
    const Applicant* next = next_in_turn();
    if (claim == nullptr && !is_wanted_ && next == nullptr) return;
    if (claim == nullptr || !claim->is_process_of(self_)) {
      state_.confirm_at = Micros{0};
      return write_request(record_.owner.turn + 1);
    }
    if (!are_peers_confirmed(*claim) || !are_others_excused()) return;
    if (rival != nullptr) return wait_for(quoted_name(heirs::contact(step_, rival->node).name));
    pass_to(is_wanted_ || next == nullptr ? self_ : *next);
  }

  bool has_confirmed(const Peer& peer, const Dot& claim) {
    Progress& progress = step_.progress(peer);
    const bool is_level =
        progress.is(Progress::State::in_sync) ||
        (progress.claim.reported == claim &&
         (step_.replica.is_absent_at(peer) || step_.document.includes(*progress.applied())));
    if (is_level && peer.policy.may_read(step_.replica.name)) progress.claim.confirmed = claim;
    return progress.claim.confirmed == claim;
  }

  bool are_peers_confirmed(const Applicant& claim) {
    const std::vector<std::string> members = step_.holders.names();
    const bool is_due = state_.confirm_at <= step_.now();
    const Peer* awaited = nullptr;
    for (const Peer& peer : step_.node.peers.all()) {
      const bool shares = peer.policy.may_read(step_.replica.name);
      const bool is_witness = (shares || std::ranges::count(members, peer.name) > 0) &&
                              !step_.holders.successors().has_stopped(peer.incarnation) &&
                              !step_.holders.has_just_left(node_key(peer.name));
      if (!peer.alive || !peer.policy.primary || !is_witness || has_confirmed(peer, claim.dot))
        continue;
      awaited = &peer;
      if (is_due && shares) reports::send(step_, peer, true);
    }
    if (awaited == nullptr) return true;
    if (is_due) {
      const Micros age = step_.now() - std::max(claim.arrived_at, step_.context().started_at);
      state_.confirm_at = step_.now() + step_.options().gap_report_interval +
                          2 * awaited->round_trip.estimate() + age / 2;
    }
    review_by(step_, state_.confirm_at);
    wait_for(quoted_name(awaited->name));
    return false;
  }

  // The members that are not connected. An earlier process of this node may have passed an
  // ephemeral space to any of them, and has left no record of it.
  bool are_others_excused() {
    const bool has_no_record =
        !step_.replica.durable && (record_.owner.node == 0 || record_.owner.node == self_.node);
    const Micros connected_at = heirs::connecting_until(step_);
    for (const std::string& member : step_.holders.names()) {
      const Peer* peer = step_.node.peers.find(member);
      if (member == step_.options().name || (peer != nullptr && peer->alive)) continue;
      const NodeKey key = node_key(member);
      if (step_.holders.successors().holder(key, 0) != key) continue;  // it has stopped gracefully
      if (step_.now() < connected_at) {
        review_by(step_, connected_at);
        wait_for(quoted_name(member));
        return false;
      }
      const bool is_linked =
          step_.holders.has_overlay() ? step_.holders.has_full_mesh() : peer != nullptr;
      if (has_no_record && is_linked) {
        refuse(quoted_name(member) + " is unreachable, and may own it");
        return false;
      }
    }
    return true;
  }

  // ---- Asking ----

  void write_request(std::uint64_t turn) {
    Applicant request = self_;
    request.turn = turn;
    const Status written = commit_record(
        step_, "asks for ownership",
        [&](Transaction& transaction) { return OwnerRecord::write_request(transaction, request); });
    if (!written) wait_for("the disk");
  }

  // A node that is not linked with this one believes only a recent request.
  void ask(NodeKey acting) {
    const heirs::Contact owner = heirs::contact(step_, acting);
    if (owner.is_unreachable) {
      state_.waits_since = never;
      return refuse(quoted_name(owner.name) + " is unreachable");
    }
    wait_for(quoted_name(owner.name));
    const Applicant* request = record_.request_of(self_.node);
    if (request == nullptr || !request->is_process_of(self_) ||
        request->arrived_at <= step_.now() - step_.options().ownership_wait) {
      write_request(0);
    }
  }

  void wait_for(const std::string& awaited) {
    if (!is_wanted_) return;
    const Micros patience = step_.options().ownership_wait;
    state_.waits_since = std::min(state_.waits_since, step_.now());
    if (step_.now() < state_.waits_since + patience)
      return review_by(step_, state_.waits_since + patience);
    const auto millis = std::chrono::ceil<std::chrono::milliseconds>(patience).count();
    refuse(awaited + " has not answered within " + std::to_string(millis) + " ms");
  }

  void refuse(std::string reason) { state_.refusal = std::move(reason); }

  Step& step_;
  Replica::Ownership& state_;
  const OwnerRecord& record_;
  const Applicant self_;
  const bool is_wanted_;
};

void request_review(Step& step) {
  step.effects.cluster.emplace_back(cluster_effect::ReviewOwner{});
}

}  // namespace

void review(Step& step) {
  Replica::Ownership& state = step.replica.ownership;
  state.review_at = never;
  state.held_in.reset();
  state.refusal.clear();
  read_record(step, step.now());  // the step may have applied writes
  Review(step).run();
  if (state.demand.expired()) return;
  state.wanted_at = step.now();
  step.effects.has_progressed = true;
  review_by(step, step.now() + step.options().resend_after);  // a peer may have timed out by then
}

// An owner that has not answered counts as unreachable for as long as writes keep asking for it.
void want(Step& step) {
  Replica::Ownership& state = step.replica.ownership;
  if (step.now() - state.wanted_at >= step.options().ownership_wait) state.waits_since = never;
  review(step);
}

void release(Step& step) {
  const OwnerRecord& record = step.replica.ownership.record;
  const Applicant self = this_process(step);
  if (!record.owner.is_process_of(self)) return;
  (void)commit_record(step, "releases ownership", [&](Transaction& transaction) {
    return record.write_owner(transaction, {});
  });
}

Status reclaim(Step& step) {
  const std::string& space = step.replica.name;
  const Applicant self = this_process(step);
  if (const std::string device = heirs::sole_writer(step); !device.empty()) {
    return make_error(ErrorCode::invalid_argument,
                      "the space belongs to the device '" + device + "' until that is revoked",
                      space);
  }
  const NodeKey acting = heirs::acting_node(step);
  if (const Peer* owner = heirs::contact(step, acting).peer) {
    return make_error(
        ErrorCode::invalid_argument,
        "the owner '" + owner->name + "' is running, and passes the space on by itself", space);
  }
  return commit_record(step, "reclaims ownership", [&](Transaction& transaction) {
    return step.replica.ownership.record.write_owner(transaction, self);
  });
}

// The review waits for the next tick, which reads the member list first.
void on_load(Step& step) {
  if (step.is_system()) return;
  read_record(step, Micros::min());
  if (!step.replica.ownership.record.requests.empty()) review_by(step, step.now());
}

void on_change(Step& step) {
  if (step.is_system()) return;
  const bool has_changed = read_record(step, step.now());
  if (has_changed || (own_claim(step) != nullptr && step.replica.ownership.confirm_at > Micros{0}))
    request_review(step);
}

void on_peer_up(Step& step) {
  Replica::Ownership& state = step.replica.ownership;
  if (state.demand.expired()) state.waits_since = never;
  state.confirm_at = Micros{0};
  if (!state.record.requests.empty() || !state.demand.expired()) request_review(step);
}

void on_report(Step& step, const Peer& peer, const Clock* applied) {
  const Applicant* claim = own_claim(step);
  if (claim != nullptr && (applied == nullptr || applied->includes(claim->dot)))
    step.progress(peer).claim.reported = claim->dot;
  const bool may_be_first_now =
      applied == nullptr && !step.replica.ownership.record.requests.empty();
  if (claim != nullptr || may_be_first_now) request_review(step);
}

bool is_known_to(const Step& step, const Peer& peer) {
  const Replica::Ownership& state = step.replica.ownership;
  if (state.is_unread || own_claim(step) != nullptr) return false;
  if (state.record.owner.turn == 0 || !step.replica.is_shared_with(peer)) return true;
  const Progress* progress = step.replica.find(peer);
  return progress != nullptr && progress->stores(state.record.owner.dot, step.document);
}

}  // namespace rejoin::node::ownership
