// Random histories of a sorted set, against an executable specification.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <set>
#include <tuple>

#include "property_runs.h"
#include "site.h"

namespace rejoin::sorted_set_property_test {

const bool scaled = scale_property_runs(300);

struct Write {
  enum class Kind : std::uint8_t { assign, increment, remove, remove_all };
  Kind kind;
  std::int64_t member;
  double number;
  std::pair<HybridTime, ReplicaId> stamp;
  std::set<std::size_t> saw;  // indexes of writes

  bool cancels(std::size_t index, const Write& other) const {
    return kind != Kind::increment && saw.contains(index) &&
           (kind == Kind::remove_all || member == other.member);
  }
};

// The specification. A write counts until an assignment or a removal of its member has seen it. A
// member exists while one of its writes counts. Its score is the last assignment plus the
// increments.
std::vector<ScoredMember> specified(const std::vector<Write>& all,
                                    const std::set<std::size_t>& known) {
  std::map<std::int64_t, std::pair<const Write*, double>> members;
  for (const std::size_t index : known) {
    const Write& write = all[index];
    if (write.kind == Write::Kind::remove || write.kind == Write::Kind::remove_all) continue;
    if (std::ranges::any_of(known, [&](std::size_t by) { return all[by].cancels(index, write); })) {
      continue;
    }
    auto& [assignment, increments] = members[write.member];
    if (write.kind == Write::Kind::increment) {
      increments += write.number;
    } else if (assignment == nullptr || assignment->stamp < write.stamp) {
      assignment = &write;
    }
  }
  std::vector<ScoredMember> ranked;
  ranked.reserve(members.size());
  for (const auto& [member, parts] : members) {
    ranked.push_back({member, (parts.first != nullptr ? parts.first->number : 0) + parts.second});
  }
  std::ranges::stable_sort(ranked, {}, &ScoredMember::score);
  return ranked;
}

void perform(MapRef root, const Write& write) {
  SortedSetRef set = root.sorted_set("z");
  switch (write.kind) {
    case Write::Kind::assign:
      RC_ASSERT(set.set(write.member, write.number).ok());
      break;
    case Write::Kind::increment:
      RC_ASSERT(set.increment(write.member, write.number).ok());
      break;
    case Write::Kind::remove:
      RC_ASSERT(set.remove(write.member).ok());
      break;
    case Write::Kind::remove_all:
      RC_ASSERT(root.remove("z", Type::sorted_set).ok());
      break;
  }
}

void expect_members(const SortedSetView& set, const std::vector<ScoredMember>& expected) {
  RC_ASSERT(set.range(0, SIZE_MAX) == expected);
  RC_ASSERT(set.size() == expected.size());
  RC_ASSERT(set.exists() == !expected.empty());
  for (std::size_t rank = 0; rank < expected.size(); ++rank) {
    const auto& [member, score] = expected[rank];
    RC_ASSERT(set.score(member) == score);
    RC_ASSERT(set.rank(member) == rank);
    const auto equal = std::ranges::equal_range(expected, score, {}, &ScoredMember::score);
    RC_ASSERT(set.lower_bound(score) == static_cast<std::size_t>(equal.begin() - expected.begin()));
    RC_ASSERT(set.upper_bound(score) == static_cast<std::size_t>(equal.end() - expected.begin()));
  }
}

template <class T>
T draw(T from, T to) {
  return *rc::gen::resize(rc::kNominalSize, rc::gen::inRange(from, to));
}

class Replicas {
 public:
  static constexpr std::size_t count = 3;

  Replicas() {
    for (std::uint64_t i = 0; i < count; ++i) sites_.emplace_back(ReplicaId::from_words(i + 1, 1));
  }

  void write(std::size_t at, std::int64_t members, bool aborts) {
    using enum Write::Kind;
    Site& site = sites_[at];
    Transaction transaction = site.begin();
    const Write write{*rc::gen::weightedElement<Write::Kind>(
                          {{15, assign}, {20, increment}, {8, remove}, {1, remove_all}}),
                      draw<std::int64_t>(0, members),
                      0.25 * draw(-20, 20),
                      {HybridTime{site.time}, site.document.self()},
                      known_[at]};
    perform(transaction.root(), write);
    writes_.push_back(write);
    known_[at].insert(writes_.size() - 1);
    check(at);  // updates the index inside the transaction
    if (aborts) known_[at].erase(writes_.size() - 1);
    events_.push_back(aborts ? nullptr : transaction.commit());
  }

  void sync(std::size_t to, std::size_t from) {
    if (*rc::gen::arbitrary<bool>()) {
      sites_[to].pull(sites_[from]);
    } else {
      for (const std::size_t index : known_[from]) {
        if (events_[index] && !known_[to].contains(index)) sites_[to].receive(events_[index]);
      }
    }
    known_[to].insert(known_[from].begin(), known_[from].end());
  }

  void converge_and_prune() {
    for (std::size_t i = 1; i < count; ++i) sync(0, i);
    for (std::size_t i = 1; i < count; ++i) sync(i, 0);
    for (Site& site : sites_) {
      if (*rc::gen::arbitrary<bool>()) site.document.prune(site.document.clock());
      RC_ASSERT(site.document.canonical_state() == sites_[0].document.canonical_state());
    }
  }

  void check(std::size_t at) const {
    expect_members(sites_[at].root().sorted_set("z"), specified(writes_, known_[at]));
  }

 private:
  std::vector<Site> sites_;
  std::vector<std::set<std::size_t>> known_{count};
  std::vector<Write> writes_;
  std::vector<EventPtr> events_;  // by write; null if it wrote nothing
};

RC_GTEST_PROP(sorted_set_property, replicas_show_what_the_specification_does, ()) {
  Replicas replicas;
  const auto members = *rc::gen::element<std::int64_t>(2, 30);
  for (int step = *rc::gen::inRange(0, 120); step > 0; --step) {
    const auto at = draw<std::size_t>(0, Replicas::count);
    const int action = draw(0, 30);
    if (action == 0) {
      replicas.converge_and_prune();
    } else if (action < 7) {
      replicas.sync(at, (at + draw<std::size_t>(1, Replicas::count)) % Replicas::count);
    } else {
      replicas.write(at, members, action == 7);
    }
    replicas.check(at);
  }
  replicas.converge_and_prune();
  for (std::size_t at = 0; at < Replicas::count; ++at) replicas.check(at);
}

RC_GTEST_PROP(sorted_set_property, one_writer_rounds_like_a_double_even_across_restarts, ()) {
  constexpr double infinity = std::numeric_limits<double>::infinity();
  Site site(ReplicaId::from_words(1, 1));
  double expected = 0;
  for (std::uint64_t step = 2; step < 40; ++step) {
    const double number = *rc::gen::oneOf(
        rc::gen::arbitrary<double>(),
        rc::gen::element(0.1, -0.3, 1e-300, 1e20, -1e20, 1.7e308, -1.7e308, infinity, -infinity));
    if (draw(0, 5) == 0) site.document.become(ReplicaId::from_words(step, 1));
    site.commit([&](MapRef root) {
      if (draw(0, 5) == 0) {
        RC_ASSERT(root.sorted_set("z").set("m", expected = number).ok());
        return;
      }
      const bool is_number = !std::isnan(expected + number);
      RC_ASSERT(root.sorted_set("z").increment("m", number).ok() == is_number);
      if (is_number) expected += number;
    });
    RC_ASSERT(site.root().sorted_set("z").score("m") == expected);
  }
}

}  // namespace rejoin::sorted_set_property_test
