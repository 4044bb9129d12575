// Long histories of one sequence, in which replicas collect garbage as early as the rules allow.
// Only the final hashes are checked, so this reaches far more races than element_property_test.cpp.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <array>
#include <random>
#include <stdexcept>

#include "property_runs.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/delta.h"
#include "rejoin/crdt/document.h"

namespace rejoin {
namespace collection_race_test {

[[maybe_unused]] const bool runs_scaled = scale_property_runs(3000);

class Race {
 public:
  explicit Race(std::uint64_t seed) : random_(seed) {
    for (std::size_t i = 0, count = 3 + below(4); i < count; ++i) {
      replicas_.push_back({Document(ReplicaId::from_words(random_(), 1)), i < 2});
    }
  }

  void step() {
    Replica& replica = replicas_[below(replicas_.size())];
    const Replica& other = replicas_[below(replicas_.size())];
    const std::size_t action = below(100);
    if (!replica.is_member) {
      if (action < 12) write(replica.document);
      if (action >= 95 && other.is_member) admit(replica, other);
    } else if (action < 35) {
      write(replica.document);
    } else if (action < 72) {
      if (other.is_member) send(other.document, replica);
    } else if (action < 75) {
      restart(replica.document);
    } else if (action < 85) {
      if (action < 78) converge();
      take_reports();
    } else {
      collect(replica.document);
    }
  }

  void check() {
    for (Replica& replica : replicas_) {
      if (!replica.is_member) admit(replica, replicas_[0]);
    }
    converge();
    for (const Replica& replica : replicas_) {
      RC_ASSERT(replica.document.hash() == never_collects_.hash());
    }
  }

 private:
  struct Replica {
    Document document;
    bool is_member;  // otherwise it writes alone, and no stable clock waits for it
    std::optional<Delta> delayed = {};
  };
  struct Reports {
    Clock meet;  // stable for a replica that has `join`
    Clock join;
  };

  std::size_t below(std::size_t limit) { return random_() % limit; }

  Status edit(MapRef root) {
    const std::size_t kind = below(20);
    if (kind == 0 && removes_subtrees_) return root.remove("m", Type::map);
    MapRef map = root.map("m");
    if (type_ == Type::log) return map.log("s").append(Value(1));
    const bool is_text = type_ == Type::text;
    const std::size_t size = is_text ? map.text("s").size() : map.list("s").size();
    const std::size_t index = below(size + 1);
    if (kind < 11 && index < size) {
      const std::size_t count = 1 + below(size - index);
      return is_text ? map.text("s").remove(index, count) : map.list("s").remove(index, count);
    }
    if (is_text) return map.text("s").insert(index, std::string(1 + below(2), 'x'));
    if (kind < 14 && index < size) return map.list("s").move(index, below(size));
    return map.list("s").insert(index, Value(1));
  }

  void write(Document& document) {
    Transaction transaction = document.begin({HybridTime::from_millis(events_.size() + 1), "", ""});
    RC_ASSERT(edit(transaction.root()).ok());
    const EventPtr event = transaction.commit();
    if (!event) return;
    events_.push_back(event);
    RC_ASSERT(never_collects_.apply(*event).ok());
  }

  static void admit(Replica& newcomer, const Replica& member) {
    RC_ASSERT(newcomer.document.join(member.document).ok());
    newcomer.is_member = true;
  }

  void send_events(const Document& from, Document& to) const {
    for (const EventPtr& event : events_) {
      const Dot last{event->writer(), event->last()};
      if (!from.clock().includes(last) || to.clock().includes(last)) continue;
      RC_ASSERT(to.apply(*event).ok());
    }
  }

  static void reconcile(const Document& from, Document& to) {
    const auto differing = [](const Document& of, const Document& other) {
      const auto theirs = other.cell_hashes(0);
      std::vector<std::uint64_t> places;
      for (const auto& [place, hash] : of.cell_hashes(0)) {
        if (std::ranges::count(theirs, hash, &Document::CellHash::hash) == 0)
          places.push_back(place);
      }
      return places;
    };
    std::optional<Delta> delta = from.delta_of(differing(from, to), 1, from.clock());
    if (!delta) throw std::logic_error("no delta for a current comparison");
    delta->judged = differing(to, from);
    const Result<Applied> joined = to.join(*delta);
    RC_ASSERT(joined.ok());
  }

  void send(const Document& from, Replica& to) {
    const std::size_t kind = below(transfer_kinds_);
    if (kind == 0) return send_events(from, to.document);
    if (kind == 3) return reconcile(from, to.document);
    std::optional<Delta> delta = from.delta_since(to.document.clock());
    if (kind == 2) delta.swap(to.delayed);
    if (delta) RC_ASSERT(to.document.join(*delta).ok());
  }

  void converge() {
    for (Replica& replica : replicas_) {
      if (replica.is_member) send_events(replica.document, replicas_[0].document);
    }
    for (Replica& replica : replicas_) {
      if (replica.is_member) send_events(replicas_[0].document, replica.document);
    }
  }

  static void restart(Document& document) {
    Document loaded(document.self());
    RC_ASSERT(loaded.load_header(document.header()).ok());
    document.make_all_dirty();
    document.take_dirty([&](const Document::StoredCell& cell) {
      if (!cell.bytes.empty()) RC_ASSERT(loaded.load_cell(cell.key, cell.bytes).ok());
    });
    RC_ASSERT(loaded.finish_load().ok());
    document = std::move(loaded);
  }

  void take_reports() {
    Reports& reports = reports_.emplace_back(Reports{replicas_[0].document.clock(), {}});
    for (const Replica& replica : replicas_) {
      if (!replica.is_member) continue;
      reports.meet.meet(replica.document.clock());
      reports.join.join(replica.document.clock());
    }
  }

  void collect(Document& document) {
    Clock stable;
    for (const Reports& reports : reports_) {
      if (document.clock().includes(reports.join)) stable.join(reports.meet);
    }
    const Clock early = below(2) == 0 ? stable : document.clock();
    document.prune(stable, early, has_absences_ && below(3) == 0 ? early : stable);
    document.forget_elements(stable);
  }

  std::mt19937_64 random_;
  const Type type_ =
      std::array{Type::list, Type::list, Type::text, Type::text, Type::log}[below(5)];
  const bool removes_subtrees_ = type_ == Type::log || below(2) == 0;
  const bool has_absences_ = below(3) == 0;
  const std::size_t transfer_kinds_ = 1 + below(4);
  std::vector<Replica> replicas_;
  std::vector<EventPtr> events_;
  std::vector<Reports> reports_;
  Document never_collects_{ReplicaId::from_words(1, 2)};
};

RC_GTEST_PROP(collection_race, replicas_agree_with_one_that_never_collects, ()) {
  Race race(
      *rc::gen::noShrink(rc::gen::resize(rc::kNominalSize, rc::gen::arbitrary<std::uint64_t>())));
  for (int i = 0; i < 200; ++i) race.step();
  race.check();
}

}  // namespace collection_race_test
}  // namespace rejoin
