// Each write to a float counter is repeated on an integer counter, which says what it must show.
// Each entry gets a TTL when it is created, so none may ever be shown without one.
#include "workload/spending_workload.h"

#include <array>
#include <chrono>
#include <optional>
#include <string>

#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/types/float_counter.h"
#include "rejoin/crdt/types/subtree.h"

namespace rejoin::simulation {
namespace {

constexpr std::uint64_t user_count = 4;
constexpr std::int64_t amount_picos_max = 3'000'000'000'000;
constexpr std::chrono::hours spending_ttl{24};  // it outlasts the run

std::string user_name(std::uint64_t number) { return "user" + std::to_string(number); }

FixedDecimal from_picos(std::int64_t picos) {
  return FixedDecimal({.nanos = picos / 1'000, .attos = picos % 1'000 * 1'000'000});
}

class Spending {
 public:
  Spending(Transaction& transaction, Random& random)
      : transaction_(transaction),
        users_(transaction.root().map("users")),
        name_(user_name(random.below(user_count))),
        picos_(random.between_signed(-amount_picos_max, amount_picos_max)) {}

  Status add() {
    return write([&](FloatCounterRef cost, CounterRef picos) -> Status {
      REJOIN_TRY(cost.add(from_picos(picos_)));
      return picos.add(picos_);
    });
  }
  Status assign() {
    return write([&](FloatCounterRef cost, CounterRef picos) -> Status {
      REJOIN_TRY(cost.set(from_picos(picos_)));
      return picos.set(picos_);
    });
  }
  Status remove() { return users_.remove(name_, Type::map); }
  Status remove_all() { return users_.clear(); }

 private:
  template <class Change>
  Status write(Change change) {
    MapRef user = users_.map(name_);
    const bool is_new = !user.exists();
    // The order in which handles are made is that of the cells in a delta, and so of the trace.
    const FloatCounterRef cost(user.map("cost"));
    REJOIN_TRY(change(cost, user.counter("picos")));
    if (!is_new) return {};
    if (expiry_of(user)) return make_error(ErrorCode::malformed, "a new entry has an old TTL");
    return expire_after(transaction_, user.path(), spending_ttl);
  }

  Transaction& transaction_;
  MapRef users_;
  const std::string name_;
  const std::int64_t picos_;
};

constexpr std::array spending_kinds{&Spending::add,    &Spending::add,    &Spending::add,
                                    &Spending::add,    &Spending::add,    &Spending::assign,
                                    &Spending::remove, &Spending::remove, &Spending::remove_all};

class SpendingWorkload final : public Workload {
 public:
  explicit SpendingWorkload(const WorkloadOptions& options) : every_(options.spending_every) {}

  void start(Cluster& cluster) override {
    cluster_ = &cluster;
    for (NodeIndex node = 0; node < cluster.node_count(); ++node) {
      if (!cluster.begin_step(node, 0)) continue;
      const Duration every = cluster.random().draw(every_);
      cluster.after(Duration(0), [this, node, every] { step(node, 1, every); });
    }
  }

  std::optional<Dot> write_at(NodeIndex node, const std::string& /*space*/) override {
    return write(node, &Spending::add);
  }

  std::optional<std::string> wrong_state(NodeIndex node, const std::string& space) override {
    const MapView users = cluster_->document(node, space).root().map("users");
    for (std::uint64_t number = 0; number < user_count; ++number) {
      const MapView user = users.map(user_name(number));
      if (!user.exists()) continue;
      if (!expiry_of(user)) return user_name(number) + " has lost its TTL";
      const FixedDecimal cost = FloatCounterView(user.map("cost")).exact();
      const FixedDecimal expected = from_picos(user.counter("picos").value());
      if (cost != expected || user.type_of("cost") != Type::counter) {
        return user_name(number) + " has spent " + cost.to_string() + ", not " +
               expected.to_string();
      }
    }
    return std::nullopt;
  }

  void finished() override {
    for (NodeIndex node = 0; node < cluster_->node_count(); ++node) {
      if (!cluster_->up(node)) continue;
      const Document& document = cluster_->document(node, "main");
      if (has_due_expiries(document)) continue;  // a member is gone, so collection waits
      const MapView users = document.root().map("users");
      for (std::uint64_t number = 0; number < user_count; ++number) {
        const std::string name = user_name(number);
        if (!expiry_of_name(users, name) || users.contains(name, Type::map)) continue;
        cluster_->fail("the TTL of the removed " + name + " was not collected");
      }
    }
  }

 private:
  void step(NodeIndex node, std::uint64_t number, Duration every) {
    if (cluster_->healing()) return;
    const bool is_taken = cluster_->begin_step(node, number);
    cluster_->after(cluster_->random().exponential(every) + Duration(1),
                    [this, node, number, every] { step(node, number + 1, every); });
    if (!is_taken || !cluster_->reachable(node)) return;
    const auto kind = spending_kinds[cluster_->random().below(spending_kinds.size())];
    if (write(node, kind) && kind == &Spending::remove)
      cluster_->count("entries with a TTL removed");
  }

  std::optional<Dot> write(NodeIndex node, Status (Spending::*kind)()) {
    const std::string& name = cluster_->node_name(node);
    const auto committed = cluster_->transact(node, "main", name, [&](Transaction& transaction) {
      return (Spending(transaction, cluster_->random()).*kind)();
    });
    if (!committed && committed.error().code != ErrorCode::busy) {
      cluster_->fail(Promise::accepted_writes,
                     name + " refuses a write: " + committed.error().to_string());
    }
    if (!committed || !committed->event) return std::nullopt;
    return committed->event->id();
  }

  const Range<Duration> every_;
  Cluster* cluster_ = nullptr;
};

}  // namespace

std::unique_ptr<Workload> make_spending_workload(const WorkloadOptions& options) {
  return std::make_unique<SpendingWorkload>(options);
}

}  // namespace rejoin::simulation
