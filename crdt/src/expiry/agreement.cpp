// How members agree that something has expired. Each votes in a register of its name: "my clock has
// passed this time, and I had seen these expiries". A vote depends on all that its member wrote
// before, and the member cannot renew what it does not show. So whoever has all votes has all
// renewals, and may remove.
#include <algorithm>
#include <set>

#include "expiry/timetable.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/reserved.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

constexpr std::size_t collected_at_once_max = 1000;

struct ExpiryVote {
  std::int64_t passed = 0;
  Clock seen;
  std::vector<std::string> lacking;  // members for which the voter answers

  Value encoded() const {
    std::string bytes;
    Writer out(bytes);
    out.varint(static_cast<std::uint64_t>(passed));
    seen.encode(out);
    for (const std::string& member : lacking) out.bytes(member);
    return Value::bytes(bytes);
  }
  // For nothing, where there is none.
  static ExpiryVote of(const RegisterView& cell) {
    const Value value = cell.get().value_or(Value());
    Reader in(value.contents());
    ExpiryVote vote;
    vote.passed = static_cast<std::int64_t>(in.varint_at_most(Lifetime::time_max));
    Result<Clock> clock = Clock::decode(in);
    if (!clock) return {};
    vote.seen = *std::move(clock);
    while (in.ok() && !in.at_end()) vote.lacking.emplace_back(in.bytes(in.remaining()));
    return in.ok() ? vote : ExpiryVote();
  }
};

class ExpiryCollector : StoreWorker {
 public:
  ExpiryCollector(MapRef root, const ExpiryMembers& members)
      : StoreWorker(*ViewAccess::store(root)),
        expiries_(store_.expiries),
        timetable_(store_),
        votes_(root.map(expiry_map)),
        members_(members) {
    for (const std::string& name : members.dependents) {
      ExpiryVote vote = ExpiryVote::of(votes_.reg(name));
      if (!dependents_) dependents_ = vote;
      dependents_->passed = std::min(dependents_->passed, vote.passed);
      dependents_->seen.meet(vote.seen);
    }
  }

  Result<ExpiryCollection> run() {
    if (bring_back()) return ExpiryCollection{0, true};
    const std::vector<NodeIndex> records = agreed_records();
    for (const NodeIndex record : records) {
      if (Status done = timetable_.collect(record); !done) return done.error();
    }
    if (records.size() == collected_at_once_max) return ExpiryCollection{0, true};
    return members_.votes ? vote() : ExpiryCollection();
  }

 private:
  Clock dots_of(NodeIndex record) const {
    Clock dots;
    for (const Entry& entry : std::get<Entries>(tree_.node(record).cell)) {
      dots.advance(writers_.to_dot(entry.dot()));
    }
    return dots;
  }

  bool awaits_dependents(std::int64_t due, NodeIndex record) const {
    if (!dependents_) return false;
    if (due <= dependents_->passed && dependents_->seen.includes(dots_of(record))) return false;
    std::int64_t latest = due;
    for (const Entry& entry : std::get<Entries>(tree_.node(record).cell)) {
      // A writer's clock may be far ahead.
      const auto written = static_cast<std::int64_t>(entry.time.millis());
      if (written <= expiries_.now()) latest = std::max(latest, written);
    }
    return expiries_.trusted_now() - latest < members_.patience.count();
  }

  // Only who set it aside does, so that it comes back once. True when anything did.
  bool bring_back() {
    std::vector<std::pair<std::int64_t, NodeIndex>> own;
    for (const auto& [mirror, record] : expiries_.copies()) {
      const Result<Dot> by = Dot::parse(tree_.node(record).key.contents());
      const bool is_own = by && by->replica.is_kin_of(writers_.self());
      if (is_own && timetable_.was_too_early(record)) {
        own.emplace_back(timetable_.lifetime_of_copy(record).since, record);
      }
    }
    std::ranges::sort(own, std::greater());  // each goes under the later ones
    std::size_t count = 0;
    for (const auto& [until, record] : own) {
      // One that does not fit into this transaction stays for the next.
      if (timetable_.bring_back(record) && ++count == collected_at_once_max) break;
    }
    return count > 0;
  }

  // What all others have voted for; no clock where there are none.
  std::pair<std::int64_t, std::optional<Clock>> common_vote() {
    std::vector<ExpiryVote> votes;
    std::set<std::string> lacking(members_.lacking.begin(), members_.lacking.end());
    for (const std::string& member : members_.others) {
      const ExpiryVote& vote = votes.emplace_back(ExpiryVote::of(votes_.reg(member)));
      lacking.insert(vote.lacking.begin(), vote.lacking.end());
    }
    std::int64_t passed = expiries_.now();
    std::optional<Clock> seen;
    for (std::size_t i = 0; i < votes.size(); ++i) {
      if (lacking.contains(members_.others[i])) continue;
      passed = std::min(passed, votes[i].passed);
      if (!seen) seen = votes[i].seen;
      seen->meet(votes[i].seen);
    }
    return {passed, seen};
  }

  std::vector<NodeIndex> agreed_records() {
    std::vector<NodeIndex> records;
    if (!members_.are_complete) return records;
    const auto [passed, seen] = common_vote();
    const std::int64_t trusted = std::min(passed, expiries_.trusted_now());
    const std::int64_t steady_since = expiries_.doubt().steady_since.time_since_epoch().count();
    const Expiries::ByTime& all = expiries_.by_time();
    for (auto at = all.begin(); at != all.end() && records.size() < collected_at_once_max;) {
      const auto [due, record] = *at++;
      if (due > passed) break;
      // Beyond the trusted time, only a TTL that this node has seen run from start to end counts.
      if (due > trusted && due <= steady_since) {
        at = all.upper_bound({steady_since, no_node});
        continue;
      }
      if (due > trusted && timetable_.first_set_at(record) < steady_since) continue;
      if (seen && !seen->includes(dots_of(record))) continue;
      if (awaits_dependents(due, record)) continue;
      if (!is_needed(record, due > trusted ? passed : trusted)) records.push_back(record);
    }
    return records;
  }

  // A copy that may come back; and an endless expiry beside one, which may be what says so.
  bool is_needed(NodeIndex record, std::int64_t passed) const {
    if (expiries_.is_of_copy(record)) return timetable_.lifetime_of_copy(record).until > passed;
    return expiries_.until(record) == Lifetime::endless &&
           !expiries_.copies_at(tree_.node(record).parent).empty();
  }

  Result<ExpiryCollection> vote() {
    ExpiryCollection outcome;
    ExpiryVote vote{0, {}, members_.lacking};
    const std::int64_t now = expiries_.trusted_now();
    for (const auto& [due, record] : expiries_.by_time()) {
      if (due > now) break;
      if (awaits_dependents(due, record)) continue;
      const std::int64_t time =
          expiries_.is_of_copy(record) ? timetable_.lifetime_of_copy(record).until : due;
      if (time <= now) vote.passed = std::max(vote.passed, time);
      vote.seen.join(dots_of(record));
      ++outcome.waiting;
    }
    RegisterRef own = votes_.reg(members_.self);
    const ExpiryVote before = ExpiryVote::of(own);
    const bool stands = vote.passed <= before.passed && before.passed <= now &&
                        before.seen.includes(vote.seen) && before.lacking == vote.lacking;
    Status done;
    if (expiries_.by_time().empty()) {
      done = votes_.clear();
    } else if (!stands) {
      done = outcome.waiting == 0 ? own.clear() : own.set(vote.encoded());
    }
    if (done && !stands) done = drop_votes_of_strangers();
    if (!done) return done.error();
    return outcome;
  }

  // Those that are too old to count for anything, should they be members elsewhere.
  Status drop_votes_of_strangers() {
    std::set<std::string> others(members_.others.begin(), members_.others.end());
    others.insert(members_.dependents.begin(), members_.dependents.end());
    for (const Child& child : votes_.children()) {
      if (child.type != Type::reg || child.name == members_.self || others.contains(child.name))
        continue;
      RegisterRef cell = votes_.reg(child.name);
      if (ExpiryVote::of(cell).passed >= expiries_.by_time().begin()->first) continue;
      if (Status done = cell.clear(); !done) return done;
    }
    return {};
  }

  const Expiries& expiries_;
  Timetable timetable_;
  MapRef votes_;
  const ExpiryMembers& members_;
  std::optional<ExpiryVote> dependents_;  // what all of them have voted for
};

}  // namespace

bool awaits_collection(const Document& document, const std::string& self) {
  const Expiries& expiries = ViewAccess::store(document.root())->expiries;
  const MapView votes = document.root().map(expiry_map);
  if (expiries.by_time().empty()) return votes.exists();
  if (expiries.is_any_due() || !expiries.copies().empty()) return true;
  return votes.contains(self, Type::reg) && ExpiryVote::of(votes.reg(self)).passed > expiries.now();
}

Result<ExpiryCollection> collect_expired(Transaction& transaction, const ExpiryMembers& members) {
  return ExpiryCollector(transaction.root(), members).run();
}

}  // namespace rejoin
