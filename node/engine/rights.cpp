#include "core/rights.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/types/map.h"

namespace rejoin::node {

Status check_counter_path(const Path& counter) {
  const bool fits = counter.type() == Type::bounded_counter &&
                    std::ranges::all_of(counter.steps(), [](const Step& step) {
                      return step.key.is_string() &&
                             (step.type == Type::map || step.type == Type::bounded_counter);
                    });
  if (fits && counter.parent().type() == Type::map) return {};
  return make_error(
      ErrorCode::wrong_type,
      "expected the path of a bounded counter whose ancestors are all maps, such as /stock/tokens",
      counter.to_string());
}

// ---- Answers ----

// What cannot be given stays asked for: a refusal would be answered by the next request at once.

Status RightsAnswers::add(const std::string& space, const AnswerRule& rule) {
  if (Status fits = check_counter_path(rule.counter); !fits.ok()) return fits;
  if (rule.keep < 0) {
    return make_error(
        ErrorCode::invalid_argument,
        "the number of rights to keep must not be negative, got " + std::to_string(rule.keep),
        rule.counter.to_string());
  }
  Space& known = spaces_[space];
  known.rules[rule.counter] = rule.keep;
  known.at_rest.reset();
  changed_.insert(space);  // what was asked before is answered as well
  return {};
}

std::vector<RightsAnswers::Answer> RightsAnswers::run(const Core& core, const Commit& commit) {
  std::vector<Answer> answers;
  for (const std::string& space : std::exchange(changed_, {})) {
    const auto found = spaces_.find(space);
    if (found == spaces_.end() || !core.keeps_replica_id(space)) continue;
    Space& known = found->second;
    const Document& document = core.document(space);
    const AtRest now{document.hash(), document.self(), document.has_inherited()};
    if (known.at_rest == now) continue;
    known.at_rest = now;
    for (const auto& [counter, keep] : known.rules) {
      bool can_give = true;  // after a failed load, the commit reports the error
      (void)catch_load_error([&, &counter = counter, keep = keep] {
        const BoundedCounterView view = counter_at(document.root(), counter);
        can_give = view.rights_here() > keep && !view.requests().empty();
      });
      if (!can_give) continue;
      known.at_rest.reset();
      std::int64_t given = 0;
      Result<Committed> committed =
          commit(space, [&, &counter = counter, keep = keep](Transaction& transaction) -> Status {
            Result<std::int64_t> answered = counter_at(transaction.root(), counter).answer(keep);
            if (!answered.ok()) return answered.error();
            given = *answered;
            return {};
          });
      answers.push_back({space, counter, given, std::move(committed)});
    }
  }
  return answers;
}

// ---- A decrement that waits ----

PatientDecrement::PatientDecrement(Path counter, std::int64_t amount, Options options)
    : counter_(std::move(counter)), amount_(amount), options_(std::move(options)) {}

// The one that seems to hold the most of those that were not asked in this round.
std::optional<ReplicaId> PatientDecrement::next_holder(const BoundedCounterView& counter) const {
  std::optional<ReplicaId> unreachable;
  bool reaches_any = false;
  for (const auto& [holder, rights] : counter.holders()) {
    if (counter.owns(holder)) continue;
    const bool is_reachable = may_reach(holder);
    reaches_any |= is_reachable;
    if (asked_.contains(holder)) continue;
    if (is_reachable) return holder;
    if (!unreachable) unreachable = holder;
  }
  return reaches_any ? std::nullopt : unreachable;
}

Result<Committed> PatientDecrement::decrement(const Commit& commit) const {
  return commit([&](Transaction& transaction) -> Status {
    BoundedCounterRef counter = counter_at(transaction.root(), counter_);
    if (Status done = counter.decrement(amount_); !done.ok()) return done;
    if (with_it_) {
      if (Status done = with_it_(transaction); !done.ok()) return done;
    }
    return asked_last_ ? counter.withdraw() : Status();
  });
}

bool PatientDecrement::needs_step(const Document& document) const {
  const BoundedCounterView counter = counter_at(document.root(), counter_);
  if (counter.rights_here() >= amount_) return true;
  return waits_for_answer_ ? !counter.own_request() : next_holder(counter).has_value();
}

std::optional<Result<Committed>> PatientDecrement::step(const Document& document,
                                                        std::chrono::microseconds now,
                                                        const Commit& commit) {
  if (counter_at(document.root(), counter_).rights_here() >= amount_) {
    Result<Committed> outcome = decrement(commit);
    // Refused all the same: the commit took a new replica id, under which there are no rights yet.
    const bool lost_rights = !outcome.ok() && outcome.error().code == ErrorCode::out_of_range &&
                             counter_at(document.root(), counter_).rights_here() < amount_;
    if (!lost_rights) return outcome;
  }
  const Status asked = ask(counter_at(document.root(), counter_), now, commit);
  return asked ? std::nullopt : std::optional<Result<Committed>>(asked.error());
}

std::optional<Status> PatientDecrement::fetch(const Document& document,
                                              std::chrono::microseconds now, bool is_late,
                                              const Commit& commit) {
  const BoundedCounterView counter = counter_at(document.root(), counter_);
  if (counter.rights_here() >= amount_) return Status();
  const std::int64_t left = std::max<std::int64_t>(counter.value() - counter.bound(), 0);
  std::int64_t missing = amount_;
  for (const auto& [holder, rights] : counter.holders()) {
    if (missing > 0 && (holder.is_kin_of(counter.self()) || may_reach(holder))) missing -= rights;
  }
  if (left >= amount_ && missing <= 0 && !is_late) {
    const Status asked = ask(counter, now, commit);
    return asked ? std::nullopt : std::optional(asked);
  }
  if (!counter.exists())
    return Status(make_error(ErrorCode::out_of_range, "only 0 remain", counter_.to_string()));
  Error error = counter.refusal(amount_);
  error.retryable = left >= amount_;
  error.message.insert(0, left >= amount_ ? "the rest is out of reach: "
                                          : "only " + std::to_string(left) + " remain: ");
  return Status(std::move(error));
}

Status PatientDecrement::ask(const BoundedCounterView& counter, std::chrono::microseconds now,
                             const Commit& commit) {
  const std::int64_t here = counter.rights_here();
  const std::optional<RightsRequest> request = counter.own_request();
  waits_for_answer_ = request.has_value();
  // A request that was not made here is not worth waiting for if it cannot be answered.
  const bool open = request && (asked_last_ == request->asked ||
                                (may_reach(request->asked) && counter.rights(request->asked) > 0));
  // A request that is open before we asked is of another decrement at this replica: it gets the
  // same time to be answered.
  if (open && ask_at_.count() == 0) ask_at_ = now + options_.ask_again_after;
  const bool is_due = now >= ask_at_;
  if (open && !is_due) return {};

  std::optional<ReplicaId> holder = next_holder(counter);
  if (!holder && !is_due) return {};
  if (!holder && !asked_.empty()) {
    asked_.clear();
    options_.ask_again_after = std::min(2 * options_.ask_again_after, options_.ask_again_after_max);
    holder = next_holder(counter);
  }
  ask_at_ = now + options_.ask_again_after;
  if (!holder) return {};  // nobody is known to hold any, yet
  const Result<Committed> asked = commit([&](Transaction& transaction) -> Status {
    BoundedCounterRef there = counter_at(transaction.root(), counter_);
    // The commit took a new replica id, and with it what the former ones hold.
    if (there.owns(*holder)) return {};
    // A holder that has restarted notices only a new write.
    if (request && request->asked == *holder) REJOIN_TRY(there.withdraw());
    return there.ask(amount_ - here, *holder);
  });
  if (!asked.ok()) {
    // When the disk does not keep up it is tried again as if there had been no answer.
    if (asked.error().code == ErrorCode::busy) return {};
    return asked.error();
  }
  asked_.insert(*holder);
  asked_last_ = holder;
  waits_for_answer_ = true;
  return {};
}

Result<Committed> PatientDecrement::give_up(const Commit& commit) {
  Result<Committed> last = decrement(commit);
  if (last.ok() || last.error().code != ErrorCode::out_of_range) return last;
  Error error = last.error();
  error.code = ErrorCode::timeout;
  if (asked_last_) {
    error.message += "; the last request went to " + asked_last_->short_name() +
                     ", and not enough rights arrived in time";
    const Result<Committed> taken_back = commit(
        [&](Transaction& transaction) { return counter_at(transaction.root(), counter_).withdraw(); });
    if (!taken_back.ok()) {
      error.message += "; the request stays open (" + taken_back.error().to_string() + ")";
    }
  }
  return error;
}

}  // namespace rejoin::node
