#include "garbage/census.h"

#include <algorithm>

#include "parts.h"

namespace rejoin::node {

namespace {
// In exchange intervals: until a tally is sent again, and between two censuses at least.
constexpr int census_intervals = 4;
// So many within `forget_after` at most, of complete ones and of those that fail.
constexpr int censuses_max = 4;
constexpr int failed_censuses_max = 64;
// A peer that was just started has one part in so many of it to hear all members.
constexpr int grace_parts = 1000;
}  // namespace

Census::Census(Parts& parts, Context& context) : Part(parts, context), links_(context) {
  read_members();
}

// ---- Who takes part ----

void Census::read_members() {
  members_ = options().members;
  std::ranges::sort(members_);
  members_.erase(std::unique(members_.begin(), members_.end()), members_.end());
  std::string names;
  for (const std::string& name : members_) names += name + '\n';
  members_hash_ = hash_bytes(names).low;
  const bool fits = members_.size() > 1 && members_.size() <= transport::census_members_max;
  self_ = fits ? place_of(options().name) : std::nullopt;
}

void Census::members_changed() {
  read_members();
  for (const auto& space : parts_.spaces.all()) {
    if (spaces_[*space].tally.join({})) changed(*space);
  }
}

std::optional<std::size_t> Census::place_of(const std::string& member) const {
  const auto found = std::ranges::lower_bound(members_, member);
  if (found == members_.end() || *found != member) return std::nullopt;
  return static_cast<std::size_t>(found - members_.begin());
}

void Census::note_view(const Peer& peer, std::uint64_t view) {
  const bool misses = view == 0 && place_of(peer.name);
  if (misses && !is_needed()) needed_since_ = now();
  if (std::exchange(peers_[peer].misses_members, misses) == misses) return;
  for (const auto& space : parts_.spaces.all()) {
    parts_.collection.look_soon(*space);
    parts_.retirement.look_soon(*space);
  }
}

bool Census::is_needed() const {
  return self_ && (parts_.peers.view() == 0 || !parts_.membership.has_full_mesh() ||
                   std::ranges::any_of(parts_.peers.all(), [&](const Peer& peer) {
                     return peer.incarnation != 0 && peers_[peer].misses_members;
                   }));
}

bool Census::takes_part(const SpaceReplica& space, const Peer& peer) const {
  return self_ && peer.alive && peers_[peer].takes_part && parts_.hears(peer, space) &&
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

void Census::look_by(const SpaceReplica& space, Micros when) {
  Micros& due = spaces_[space].due;
  due = std::min(due, when);
  parts_.timers.hurry(space, due);
}

void Census::want(SpaceReplica& space, Micros when) {
  State& state = spaces_[space];
  // Where all hear each other, that shows before.
  const Micros after_start =
      context_.started_at + pause(options().forget_after / failed_censuses_max);
  const Micros grace =
      std::chrono::floor<std::chrono::seconds>(options().forget_after / grace_parts);
  state.wanted_at = std::max({when, state.allowed_at, after_start, needed_since_ + grace});
  if (state.tally.is_over()) look_by(space, std::max(state.wanted_at, now() + Micros{1}));
}

void Census::run(SpaceReplica& space) {
  State& state = spaces_[space];
  if (state.due > now()) return;
  Micros next = never;
  for (const Peer& peer : parts_.peers.all()) {
    Link* link = links_.find(space, peer);
    if (!link || !link->waiting) continue;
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
    if (is_needed() && state.number < transport::census_number_max) enter(space, state.number + 1);
  }
  while (state.tally.may_go_on() && shut_out_others(space)) {
    state.tally.go_on();
    changed(space);
  }
  if (state.tally.may_go_on()) next = now() + step();
  if (state.tally.is_over()) next = std::min(next, state.wanted_at);
  for (const Peer& peer : parts_.peers.all()) {
    if (takes_part(space, peer)) next = std::min(next, tell(space, peer));
  }
  state.due = next;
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
  state.members = members_hash_;
  state.tally = Tally(members_.size(), *self_,
                      {1, writer_of(space.document.self()), parts_.peers.incarnation()});
  state.counted = {space.durable_part(), space.document.retired_hash(), now(), now()};
  state.has_shut_out = false;
  state.unanswered_since = std::min(state.unanswered_since, now());
  parts_.collection.look_soon(space);
  changed(space);
}

void Census::changed(SpaceReplica& space) {
  State& state = spaces_[space];
  ++state.version;
  look_by(space, now() + step());
  if (!state.tally.is_over()) return;
  const bool has_failed = state.tally.has_failed();
  state.wanted_at = never;
  state.allowed_at =
      now() + pause(options().forget_after / (has_failed ? failed_censuses_max : censuses_max));
  parts_.collection.look_soon(space);
  if (has_failed) return;
  state.kept = std::exchange(state.counted, {});
  state.kept->at = now();
  state.is_taken = false;
  state.unanswered_since = never;
  state.writers.clear();
  for (const Tally::Entry& entry : state.tally.entries()) state.writers.push_back(entry.writer);
  std::ranges::sort(state.writers);
  parts_.retirement.look_soon(space);
}

// What an earlier process of a member wrote may be on its way for any time. False while another one
// than that of the tally is heard: it falls silent, or makes the census fail.
bool Census::shut_out_others(SpaceReplica& space) {
  State& state = spaces_[space];
  if (state.has_shut_out) return true;
  for (const Peer& peer : parts_.peers.all()) {
    const std::optional<std::size_t> place = place_of(peer.name);
    if (place && peer.incarnation == state.tally.entries()[*place].incarnation) continue;
    if (place && peer.alive) return false;
    if (place) parts_.peers.stop_listening(peer);
    if (peer.incarnation == 0) space.waiting.drop_from(peer.slot);
  }
  return state.has_shut_out = true;
}

// ---- Messages ----

void Census::on_census(const Peer& peer, transport::Census& message) {
  SpaceReplica* space = parts_.find_for(peer, message.space);
  if (!space) return;
  if (!self_ || !place_of(peer.name)) {  // it has other members than we
    if (message.want_reply)
      parts_.sender.send(peer, transport::Census{message.space, message.number}, 0);
    return;
  }
  std::unique_ptr<transport::Census>& waiting = links_.at(*space, peer).waiting;
  // With each newer clock, who is always a little behind would never take it in.
  const bool is_repeated = waiting && waiting->number == message.number &&
                           waiting->entries == message.entries &&
                           space->document.seen_there(waiting->applied, waiting->retired);
  if (!is_repeated) waiting = std::make_unique<transport::Census>(std::move(message));
  look_by(*space, now() + step());
}

bool Census::counts(const SpaceReplica& space, const transport::Census& message) const {
  const auto seen = space.document.seen_there(message.applied, message.retired);
  return seen && space.document.includes(seen->clock) &&
         space.retired_gate() <= parts_.log.durable() &&
         space.durable_part().includes(Retirement::listed(space, seen->clock));
}

void Census::take_in(SpaceReplica& space, Link& link) {
  const std::unique_ptr<transport::Census> message = std::move(link.waiting);
  State& state = spaces_[space];
  if (message->number > state.number) enter(space, message->number);
  const bool is_ours = message->number == state.number;
  if (is_ours) {
    const bool are_same_members = message->members == state.members;
    if (are_same_members ? state.tally.join(message->entries) : state.tally.join({}))
      changed(space);
    if (!state.tally.is_news_to(message->entries)) link.known = state.version;
  }
  link.owes_reply = message->want_reply || !is_ours;
}

Micros Census::tell(const SpaceReplica& space, const Peer& peer) {
  const State& state = spaces_[space];
  Link& link = links_.at(space, peer);
  const Micros patience = pause(parts_.peers.resend_after(peer));
  const bool is_known = link.known == state.version;
  const bool is_repeated =
      !is_known && link.told == state.version && link.told_at + patience <= now();
  if (std::exchange(link.owes_reply, false) || link.told != state.version || is_repeated) {
    link.told = state.version;
    link.told_at = now();
    parts_.sender.send(
        peer,
        transport::Census{space.name, state.number, state.members, state.tally.entries(),
                          space.document.clock(), space.document.retired_hash(), is_repeated},
        space.gate());
  }
  return is_known ? never : link.told_at + patience;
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
  return std::ranges::binary_search(spaces_[space].writers, writer_of(id));
}

Micros Census::vouches_until(const SpaceReplica& space) const {
  const State& state = spaces_[space];
  if (!state.kept || !is_needed()) return Micros{0};
  return state.unanswered_since == never ? never
                                         : state.unanswered_since + options().member_away_after;
}

void Census::leave_out(const SpaceReplica& space, const std::function<void(Clock&)>& drop) {
  State& state = spaces_[space];
  drop(state.counted.clock);
  if (state.kept) drop(state.kept->clock);
}

}  // namespace rejoin::node
