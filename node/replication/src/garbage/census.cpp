#include "garbage/census.h"

#include <algorithm>

#include "garbage/collection.h"
#include "garbage/retirement.h"
#include "membership/membership.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "sending/sender.h"
#include "space/log.h"
#include "space/spaces.h"
#include "timers.h"

namespace rejoin::node {

namespace {
// In exchange intervals: until a tally is sent again, and between two censuses at least.
constexpr int census_intervals = 4;
// So many within `forget_after` at most, of complete ones and of those that fail.
constexpr int censuses_max = 4;
constexpr int failed_censuses_max = 64;
// A peer that was just started has one part in so many of it to hear all members.
constexpr int pace_parts = 16;  // of the time that a round has taken so far
// A round has stalled if its tally does not change for this many peer timeouts.
constexpr int stall_timeouts = 6;
}  // namespace

Census::Census(Context& context, const Uses& uses) : Part(context), uses_(uses), links_(context) {
  read_members();
}

// ---- Who takes part ----

void Census::read_members() {
  members_ = options().members;
  if (!std::ranges::is_sorted(members_)) std::ranges::sort(members_);
  members_.erase(std::unique(members_.begin(), members_.end()), members_.end());
  std::string names;
  for (const std::string& name : members_) names.append(name).push_back('\n');
  members_hash_ = hash_bytes(names).low;
  const bool fits = members_.size() > 1 && members_.size() <= transport::census_members_max;
  self_ = fits ? place_of(options().name) : std::nullopt;
}

void Census::members_changed() {
  const std::vector<std::string> before = std::move(members_);
  read_members();
  for (const auto& space : uses_.spaces.all()) {
    State& state = spaces_[*space];
    if (!self_) {
      state.number = 0;
      state.tally = {};
      continue;
    }
    const bool was_over = state.tally.is_over();
    state.tally.change_members(before, members_);
    if (!was_over) changed(*space);
    look_by(*space, now() + step());  // a tally may have waited for these members
  }
}

std::optional<std::size_t> Census::place_of(const std::string& member) const {
  const auto found = std::ranges::lower_bound(members_, member);
  if (found == members_.end() || *found != member) return std::nullopt;
  return static_cast<std::size_t>(found - members_.begin());
}

void Census::note_lacks(SpaceReplica& space, const Peer& peer) {
  spaces_[space].was_lacked = true;
  links_.at(space, peer).lacks_since = now();
  if (!spaces_[space].tally.is_over()) look_by(space, now() + step());
  uses_.collection.look_soon(space);
}

bool Census::is_needed(const SpaceReplica&) const {
  return self_.has_value();
}

bool Census::is_lacked(const SpaceReplica& space) const {
  const auto lacks = [&](const Peer& peer) {
    return uses_.holdings.lacks(space, peer) && place_of(peer.name);
  };
  return was_lacked(space) && std::ranges::any_of(uses_.peers.all(), lacks);
}

bool Census::takes_part(const SpaceReplica& space, const Peer& peer) const {
  return self_ && peer.alive && uses_.visibility.hears(peer, space) &&
         place_of(peer.name);
}

void Census::greet(const SpaceReplica& space, const Peer& peer) {
  const Link* link = links_.find(space, peer);
  const bool knows_all = (link ? link->known : 0) == std::as_const(spaces_)[space].version;
  if (!knows_all) look_by(space, now() + step());
}

// ---- When ----

// News of several neighbours goes on together.
Micros Census::step() const { return std::max(Micros{1}, options().exchange_interval / 4); }

Micros Census::pause(Micros usual) const {
  return std::max(usual, census_intervals * options().exchange_interval);
}

// A round that waits for somebody passes on what else happens ever more slowly.
Micros Census::pace(const SpaceReplica& space) const {
  return std::min((now() - spaces_[space].round_began) / pace_parts,
                  options().forget_after / failed_censuses_max);
}

void Census::look_by(const SpaceReplica& space, Micros when) {
  Micros& due = spaces_[space].due;
  due = std::min(due, when);
  uses_.timers.hurry(space, due);
}

void Census::want(SpaceReplica& space, Micros when) {
  State& state = spaces_[space];
  // Where all hear each other, that shows before.
  const Micros after_start =
      context_.started_at + pause(options().forget_after / failed_censuses_max);
  state.wanted_at = std::max({when, state.allowed_at, after_start});
  if (state.tally.is_over()) look_by(space, std::max(state.wanted_at, now() + Micros{1}));
}

void Census::run(SpaceReplica& space) {
  State& state = spaces_[space];
  if (state.due > now()) return;
  Micros next = never;
  for (const Peer& peer : uses_.peers.all()) {
    Link* link = links_.find(space, peer);
    if (!link || !link->waiting) continue;
    // One of us has yet to learn who has joined or left.
    if (link->waiting->members != members_hash_ && !link->waiting->entries.empty()) continue;
    if (!takes_part(space, peer)) {
      link->waiting.reset();  // it says so again
    } else if (counts(space, *link->waiting)) {
      take_in(space, *link);
    } else {
      next = now() + step();
    }
  }
  if (state.tally.is_over() && state.wanted_at <= now()) {
    state.wanted_at = never;
    if (is_needed(space) && state.number < transport::census_number_max)
      enter(space, state.number + 1);
  }
  for (const Peer& peer : uses_.peers.all()) next = std::min(next, excuse(space, peer));
  while (state.tally.may_go_on() && shut_out_others(space)) {
    state.tally.go_on();
    state.round_began = now();
    changed(space);
  }
  if (state.tally.may_go_on()) next = now() + step();
  if (state.tally.is_over()) next = std::min(next, state.wanted_at);
  for (const Peer& peer : uses_.peers.all()) {
    if (state.number > 0 && takes_part(space, peer)) next = std::min(next, tell(space, peer));
  }
  state.due = std::min(next, check_stall(space));
}

// ---- Rounds ----

Census::Writer Census::writer_of(const ReplicaId& id) {
  Writer writer;
  std::copy_n(id.bytes.begin(), writer.size(), writer.begin());
  return writer;
}

void Census::enter(SpaceReplica& space, std::uint64_t number) {
  State& state = spaces_[space];
  state.number = number;
  state.tally = Tally(members_.size(), *self_,
                      {1, writer_of(space.document.self()), uses_.peers.incarnation()});
  state.counted = {space.durable_part(), space.document.retired_hash(), now(), now()};
  state.round_began = now();
  state.unanswered_since = std::min(state.unanswered_since, now());
  uses_.collection.look_soon(space);
  changed(space);
}

void Census::changed(SpaceReplica& space) {
  State& state = spaces_[space];
  ++state.version;
  restart_stall_timer(state);
  look_by(space, now() + step());
  if (!state.tally.is_over()) return;
  const bool has_failed = state.tally.has_failed();
  state.round_began = now();
  state.wanted_at = never;
  state.allowed_at =
      now() + pause(options().forget_after / (has_failed ? failed_censuses_max : censuses_max));
  uses_.collection.look_soon(space);
  if (!has_failed) state.unanswered_since = never;
  if (!state.tally.speaks_for_self()) return;
  state.kept = std::exchange(state.counted, {});
  state.kept->at = now();
  state.is_taken = false;
  state.writers.clear();
  for (const Tally::Entry& entry : state.tally.entries()) state.writers.push_back(entry.writer);
  std::ranges::sort(state.writers);
  uses_.retirement.look_soon(space);
}

// A neighbour also says that it lacks a space while it does not know that we are a member. Gives
// when to look again.
Micros Census::excuse(SpaceReplica& space, const Peer& peer) {
  Tally& tally = spaces_[space].tally;
  if (!peer.alive || !uses_.holdings.lacks(space, peer) || tally.is_over()) return never;
  const std::optional<std::size_t> place = place_of(peer.name);
  if (!place || tally.entries()[*place].round == transport::census_rounds) return never;
  Micros& since = links_.at(space, peer).lacks_since;
  if (uses_.membership.has_overlay()) {
    const SpaceReplica& members = *uses_.spaces.find(members_space);
    if (!uses_.holdings.at(members, peer).has(members.document.clock())) since = now();
  }
  const Micros certain_at = std::max(since, peer.alive_since) + pause(2 * options().peer_timeout);
  if (certain_at > now()) return certain_at;
  tally.excuse(*place);
  changed(space);
  return never;
}

// The timeout grows with the round's age, as pace() does.
void Census::restart_stall_timer(State& state) const {
  state.stalls_at = now() + pause(std::max(stall_timeouts * options().peer_timeout,
                                           (now() - state.round_began) / 2));
}

// Only its neighbours watch a member of an overlay. If they fail or restart when it does, it still
// counts as alive, and nothing removes it. Returns when to check again.
Micros Census::check_stall(const SpaceReplica& space) {
  State& state = spaces_[space];
  if (!uses_.membership.has_overlay() || state.tally.is_over()) return never;
  if (state.stalls_at > now()) return state.stalls_at;
  restart_stall_timer(state);
  if (is_lacked(space)) return state.stalls_at;  // members without the space never answer
  std::vector<std::string> awaited;
  for (std::size_t place = 0; place < members_.size(); ++place) {
    if (state.tally.waits_for(place)) awaited.push_back(members_[place]);
  }
  uses_.membership.suspect_unwatched(awaited);
  return state.stalls_at;
}

// What an earlier process of a member wrote may be on its way for any time. False while one is
// heard that is not known to be in this census: it falls silent, or shows that it is.
bool Census::shut_out_others(SpaceReplica& space) {
  const State& state = spaces_[space];
  for (const Peer& peer : uses_.peers.all()) {
    const std::optional<std::size_t> place = place_of(peer.name);
    if (place && peer.incarnation != 0) {
      if (peer.incarnation == state.tally.entries()[*place].incarnation ||
          links_.at(space, peer).number == state.number || uses_.holdings.lacks(space, peer)) {
        continue;
      }
      if (peer.alive) return false;
    }
    if (place) uses_.peers.stop_listening(peer);
    if (peer.incarnation == 0) space.waiting.drop_from(peer.slot);
  }
  return true;
}

// ---- Messages ----

void Census::on_census(const Peer& peer, transport::Census& message) {
  SpaceReplica* space = uses_.visibility.find_for(peer, message.space);
  if (!space) return;
  links_.at(*space, peer).number = message.number;
  std::unique_ptr<transport::Census>& waiting = links_.at(*space, peer).waiting;
  // With each newer clock, who is always a little behind would never take it in.
  const bool is_repeated = waiting && waiting->number == message.number &&
                           waiting->members == message.members &&
                           waiting->entries == message.entries &&
                           space->document.seen_there(waiting->applied, waiting->retired);
  if (!is_repeated) waiting = std::make_unique<transport::Census>(std::move(message));
  look_by(*space, now() + step());
}

bool Census::counts(const SpaceReplica& space, const transport::Census& message) const {
  const auto seen = message.retired == StateHash{}
                        ? Document::Seen{message.applied, false}
                        : space.document.seen_there(message.applied, message.retired);
  return seen && space.document.includes(seen->clock) &&
         space.retired_gate() <= uses_.log.durable() &&
         space.durable_part().includes(Retirement::listed(space, seen->clock));
}

void Census::take_in(SpaceReplica& space, Link& link) {
  const std::unique_ptr<transport::Census> message = std::move(link.waiting);
  State& state = spaces_[space];
  if (message->number > state.number) enter(space, message->number);
  const bool is_ours = message->number == state.number;
  if (is_ours) {
    if (state.tally.join(message->entries)) changed(space);
    link.known = state.tally.is_news_to(message->entries) ? 0 : state.version;
  }
  link.owes_reply = message->want_reply || !is_ours;
}

Micros Census::tell(const SpaceReplica& space, const Peer& peer) {
  const State& state = spaces_[space];
  Link& link = links_.at(space, peer);
  const Micros patience = pause(std::max(uses_.peers.resend_after(peer), 2 * pace(space)));
  const bool is_back = link.told_at < peer.alive_since;
  const Micros turn = link.told_at + pace(space);
  if (link.told != state.version && !link.owes_reply && !is_back && turn > now())
    return turn + step();
  const bool is_known = link.known == state.version;
  const bool is_repeated =
      !is_known && link.told == state.version && (is_back || link.told_at + patience <= now());
  if (std::exchange(link.owes_reply, false) || link.told != state.version || is_repeated) {
    link.told = state.version;
    link.told_at = now();
    transport::Census message{space.name, state.number, members_hash_, state.tally.entries()};
    message.want_reply = is_repeated;
    const Holding& holding = uses_.holdings.at(space, peer);
    if (holding.may_lack_retired()) {
      message.applied = space.document.clock();
      message.retired = space.document.retired_hash();
    } else {
      message.applied = holding.durable().lacks_of(space.document.clock());
    }
    uses_.sender.send(peer, std::move(message), space.gate());
  }
  return is_known ? never : std::max(link.told_at + patience, now() + step());
}

bool Census::has_long_waited_for(const SpaceReplica& space, const std::string& member) const {
  const State& state = spaces_[space];
  if (state.unanswered_since > now() - options().member_away_after) return false;
  const std::optional<std::size_t> place = place_of(member);
  return place && state.tally.waits_for(*place);
}

// ---- What was found ----

const StableClock::Kept* Census::kept(const SpaceReplica& space) const {
  const State& state = spaces_[space];
  return state.kept ? &*state.kept : nullptr;
}

std::optional<StableClock::Kept> Census::take_kept(const SpaceReplica& space) {
  State& state = spaces_[space];
  return std::exchange(state.is_taken, true) ? std::nullopt : state.kept;
}

bool Census::is_written_under(const SpaceReplica& space, const ReplicaId& id) const {
  const State& state = spaces_[space];
  const Writer writer = writer_of(id);
  if (!std::ranges::binary_search(state.writers, writer)) return false;
  if (!state.tally.is_complete()) return true;
  const auto has_left = [&](const std::string& member, const ReplicaId& current) {
    const auto place = place_of(member);
    return place && state.tally.entries()[*place].writer == writer && !current.is_nil() && current != id;
  };
  return !has_left(options().name, space.document.self()) && std::ranges::none_of(uses_.peers.all(), [&](const Peer& peer) {
    const Holding* holding = uses_.holdings.find(space, peer);
    return holding && !peer.is_twin && has_left(peer.name, holding->writes_as());
  });
}

Micros Census::vouches_until(const SpaceReplica& space) const {
  const State& state = spaces_[space];
  if (!state.kept || !is_needed(space)) return Micros{0};
  return state.unanswered_since == never ? never
                                         : state.unanswered_since + options().member_away_after;
}

void Census::leave_out(const SpaceReplica& space, const std::function<void(Clock&)>& drop) {
  State& state = spaces_[space];
  drop(state.counted.clock);
  if (state.kept) drop(state.kept->clock);
}

}  // namespace rejoin::node
