// How members agree that something has expired. Each votes in a register of its name: "my clock has
// passed this time, and I had seen these expiries". A vote depends on all that its member wrote
// before, and the member cannot renew what it does not show. So whoever has all votes has all
// renewals, and may remove.
#include <algorithm>
#include <set>

#include "expiry/sweep_budget.h"
#include "expiry/ttl_corrections.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/large_values.h"
#include "types/expiry/timetable.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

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
        sweep_(expiries_.sweep()),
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

  // After a failure the transaction is rolled back, so the sweep must examine its records again.
  Result<ExpiryCollection> run() {
    const Expiries::Sweep before = sweep_;
    try {
      Result<ExpiryCollection> outcome = take_step();
      if (!outcome) sweep_ = before;
      return outcome;
    } catch (const LoadError&) {
      sweep_ = before;
      throw;
    }
  }

 private:
  Result<ExpiryCollection> take_step() {
    if (expiries_.awaits_corrections()) {
      REJOIN_TRY(correct_ttls(store_));
      expiries_.index().refresh();
      return ExpiryCollection{0, true};
    }
    Result<bool> is_over = sweep_.has_passed_copies ? true : sweep_copies();
    if (is_over && *is_over) is_over = sweep_due_records();
    if (!is_over) return is_over.error();
    if (!*is_over) return ExpiryCollection{0, true};
    const std::size_t kept = std::exchange(sweep_, {}).kept;
    expiries_.index().refresh();
    REJOIN_TRY_ASSIGN(const std::size_t waiting, members_.votes ? vote() : std::size_t{0});
    return ExpiryCollection{waiting + kept, false};
  }

  // The part of a range that the sweep has not examined yet.
  ExpiryIndex::Scan resume(ExpiryIndex::Range range) const {
    range.from = std::max(range.from, sweep_.position + '\0');
    return {expiries_.index(), std::move(range)};
  }

  // Returns false and writes nothing if the writes exceed a limit of the transaction or of memory.
  Result<bool> write_if_it_fits(FunctionRef<Status()> write) {
    const std::size_t savepoint = store_.writes.savepoint();
    Status written;
    try {
      written = write();
    } catch (const LoadError& failure) {
      if (failure.error().code != ErrorCode::limit_exceeded) throw;
      written = failure.error();
    }
    if (written) return true;
    if (written.error().code != ErrorCode::limit_exceeded) return written.error();
    store_.writes.rollback_to(savepoint);
    return false;
  }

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
      // It may also be far behind, and the correction may be on its way.
      const std::int64_t arrival = expiries_.provisional_arrival();
      if (arrival <= expiries_.now() && Lifetime::of(entry.value).provisional_clock != 0) {
        latest = std::max(latest, arrival);
      }
    }
    return expiries_.trusted_now() - latest < members_.patience.count();
  }

  // Only who set it aside brings it back, so that it comes back once.
  bool must_bring_back(NodeIndex record) const {
    if (record == no_node) return false;
    const Result<Dot> by = Dot::parse(tree_.node(record).key.contents());
    return by && by->replica.is_kin_of(writers_.self()) && timetable_.was_too_early(record);
  }

  // Brings back copies, the newest first, because each goes under the later ones. Returns true if
  // all are examined, and this call has brought none back.
  Result<bool> sweep_copies() {
    const bool is_first_step = sweep_.position.empty();
    bool has_brought_back = false;
    SweepBudget budget(store_);
    ExpiryIndex::Scan scan = resume(ExpiryIndex::all_copies());
    std::size_t kept = 0;
    for (std::string key; expiries_.index().has_copies() && scan.next(key); ++kept) {
      if (!budget.take()) {
        sweep_.kept += kept;
        return false;
      }
      const NodeIndex record = expiries_.record_of(key);
      if (must_bring_back(record)) {
        // The renewal may have arrived after the sweep had passed newer copies.
        if (!std::exchange(sweep_.has_found_early_copy, true) && !is_first_step) {
          sweep_.position.clear();
          return false;
        }
        REJOIN_TRY_ASSIGN(const bool fits,
                          write_if_it_fits([&] { return timetable_.bring_back(record); }));
        if (!fits && has_brought_back) return false;  // it may fit into an empty transaction
        has_brought_back |= fits;
      }
      sweep_.position = std::move(key);
    }
    sweep_ = {.has_passed_copies = !has_brought_back, .kept = sweep_.kept};
    return !has_brought_back;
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

  // Removes what all members agree has expired. Returns true if all of that is examined.
  Result<bool> sweep_due_records() {
    if (!members_.are_complete) return true;
    const auto [passed, seen] = common_vote();
    const std::int64_t trusted = std::min(passed, expiries_.trusted_now());
    const std::int64_t steady_since = expiries_.doubt().steady_since.time_since_epoch().count();
    const auto is_agreed = [&, passed = passed, &seen = seen](std::int64_t due, NodeIndex record) {
      // Beyond the trusted time, only a TTL that this node has seen run from start to end counts.
      if (due > trusted && timetable_.first_set_at(record) < steady_since) return false;
      if (seen && !seen->includes(dots_of(record))) return false;
      return !awaits_dependents(due, record) &&
             !is_needed(record, due > trusted ? passed : trusted);
    };
    SweepBudget budget(store_);
    bool has_collected = false;
    std::size_t kept = 0;
    const std::int64_t steady_from = std::max(trusted, std::min(steady_since, passed)) + 1;
    for (const auto& range :
         {ExpiryIndex::due_within(0, trusted), ExpiryIndex::due_within(steady_from, passed)}) {
      ExpiryIndex::Scan scan = resume(range);
      for (std::string key; scan.next(key); sweep_.position = std::move(key)) {
        if (!budget.take()) {
          sweep_.kept += kept;
          return false;
        }
        const NodeIndex record = expiries_.record_of(key);
        if (record == no_node || !is_agreed(ExpiryIndex::due_in(key), record)) {
          ++kept;
          continue;
        }
        const bool is_large = key == sweep_.large_entry;
        bool is_gone = true;
        REJOIN_TRY_ASSIGN(const bool fits, write_if_it_fits([&] {
                            return is_large ? collect_part(record, is_gone)
                                            : timetable_.collect(record);
                          }));
        if (!fits && !has_collected && !is_large) sweep_.large_entry = key;
        // What does not fit may fit into an empty transaction, or in parts.
        if (fits ? !is_gone : has_collected || !is_large) return false;
        sweep_.within_entry.clear();
        has_collected |= fits;
      }
    }
    return true;
  }

  // No member can renew the entry any more, so nobody sees that it shrinks.
  Status collect_part(NodeIndex record, bool& is_gone) {
    const Path path = expiries_.mirrored_path(tree_.node(record).parent);
    const std::vector<NodeIndex> named = expiries_.named(path);
    is_gone = named.empty() || !timetable_.has_expired(record);
    if (is_gone) return timetable_.collect(record);
    const Node& entry = tree_.node(named.front());
    return remove_part(MapRef(&store_, tree_.ref(entry.parent)), path.steps().back().key.contents(),
                       entry.type, sweep_.within_entry);
  }

  // A copy that may come back; and an endless expiry beside one, which may be what says so.
  bool is_needed(NodeIndex record, std::int64_t passed) const {
    if (expiries_.is_of_copy(record)) return timetable_.lifetime_of_copy(record).until > passed;
    return expiries_.until(record) == Lifetime::endless &&
           !expiries_.copies_at(tree_.node(record).parent, 0, 1).empty();
  }

  // Adds the records that are due to the vote, and counts them. Returns false if they are too many.
  bool add_due_records(ExpiryVote& vote, std::size_t& waiting) const {
    const std::int64_t now = expiries_.trusted_now();
    SweepBudget budget(store_);
    ExpiryIndex::Scan scan(expiries_.index(), ExpiryIndex::due_within(0, now));
    for (std::string key; scan.next(key);) {
      if (!budget.take()) return false;
      const std::int64_t due = ExpiryIndex::due_in(key);
      const NodeIndex record = expiries_.record_of(key);
      if (record == no_node || awaits_dependents(due, record)) continue;
      const std::int64_t time =
          expiries_.is_of_copy(record) ? timetable_.lifetime_of_copy(record).until : due;
      if (time <= now) vote.passed = std::max(vote.passed, time);
      vote.seen.join(dots_of(record));
      ++waiting;
    }
    return true;
  }

  // Covers all records that are due without reading them. The time of the previous vote is kept
  // while no other record is due, so that an idle member stops voting.
  void add_all_records(ExpiryVote& vote, std::int64_t voted) const {
    std::int64_t passed = expiries_.trusted_now();
    if (dependents_) {
      passed = std::min(passed, std::max(dependents_->passed, passed - members_.patience.count()));
    }
    const ExpiryIndex& index = expiries_.index();
    if (voted <= passed && index.first_in(ExpiryIndex::due_within(voted + 1, passed)).empty()) {
      passed = voted;
    }
    vote.passed = std::max(vote.passed, passed);
    // It may include writes that were rolled back.
    for (const auto& [id, last] : index.writes()) {
      if (const Sequence seen = std::min(last, writers_.seen(id))) vote.seen.advance({id, seen});
    }
  }

  // Returns how many records are known to wait.
  Result<std::size_t> vote() {
    std::size_t waiting = 0;
    if (!expiries_.has_records()) {
      REJOIN_TRY(drop_votes([](const std::string&) { return true; }));
      REJOIN_TRY(votes_.clear());
      return waiting;
    }
    RegisterRef own = votes_.reg(members_.self);
    const ExpiryVote before = ExpiryVote::of(own);
    ExpiryVote vote{0, {}, members_.lacking};
    const bool are_few = add_due_records(vote, waiting);
    if (!are_few) add_all_records(vote, before.passed);
    const bool stands = vote.passed <= before.passed && before.passed <= expiries_.trusted_now() &&
                        before.seen.includes(vote.seen) && before.lacking == vote.lacking;
    if (stands) return waiting;
    REJOIN_TRY(are_few && waiting == 0 ? own.clear() : own.set(vote.encoded()));
    REJOIN_TRY(drop_votes_of_strangers());
    return waiting;
  }

  // Those that are too old to count for anything, should they be members elsewhere.
  Status drop_votes_of_strangers() {
    std::set<std::string> others(members_.others.begin(), members_.others.end());
    others.insert(members_.dependents.begin(), members_.dependents.end());
    return drop_votes([&](const std::string& name) {
      return name != members_.self && !others.contains(name) &&
             ExpiryVote::of(votes_.reg(name)).passed < expiries_.index().first_due();
    });
  }

  // Neither loads nor removes the other children of their map, which may be many.
  Status drop_votes(FunctionRef<bool(const std::string&)> is_dropped) {
    const NodeIndex map = ViewAccess::held_node(votes_);
    if (tree_.node(map).partial) store_.pager->load_children_of_type(map, Type::reg);
    std::set<std::string> names;
    tree_.for_each_resident_child(map, [&](NodeIndex child) {
      const Node& node = tree_.node(child);
      if (node.type == Type::reg && node.live > 0) names.emplace(node.key.contents());
    });
    for (const std::string& name : names) {
      if (is_dropped(name)) REJOIN_TRY(votes_.reg(name).clear());
    }
    return {};
  }

  Expiries& expiries_;
  Expiries::Sweep& sweep_;
  Timetable timetable_;
  MapRef votes_;
  const ExpiryMembers& members_;
  std::optional<ExpiryVote> dependents_;  // what all of them have voted for
};

}  // namespace

bool awaits_collection(const Document& document, const std::string& self) {
  const Expiries& expiries = ViewAccess::store(document.root())->expiries;
  if (expiries.is_any_due() || expiries.index().has_copies()) return true;
  if (expiries.awaits_corrections()) return true;
  bool awaits = true;  // if the votes cannot be loaded
  (void)catch_load_error([&] {
    const MapView votes = document.root().map(expiry_map);
    awaits = expiries.has_records() ? votes.contains(self, Type::reg) &&
                                          ExpiryVote::of(votes.reg(self)).passed > expiries.now()
                                    : votes.exists();
  });
  return awaits;
}

Result<ExpiryCollection> collect_expired(Transaction& transaction, const ExpiryMembers& members) {
  return ExpiryCollector(transaction.root(), members).run();
}

}  // namespace rejoin
