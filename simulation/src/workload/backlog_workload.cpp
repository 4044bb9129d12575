// Each node writes below its own name, and to a shared log. Its counters say what must be there, so
// the expected state needs no model of lost writes.
#include "workload/backlog_workload.h"

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "rejoin/crdt/expiry.h"

namespace rejoin::simulation {

namespace {

constexpr std::uint64_t items_per_step = 4;
constexpr std::int64_t ttl_millis_max = 10'000;

std::string content(std::int64_t number) {
  constexpr std::size_t bytes = 200;
  std::string text = std::to_string(number);
  text.resize(bytes, static_cast<char>('a' + number % 26));
  return text;
}

// What one write adds to or removes from a node's data.
class Writes {
 public:
  Writes(Transaction& transaction, const std::string& node, Random& random)
      : transaction_(transaction), own_(transaction.root().map(node)), random_(random) {}

  Status add_session() {
    REJOIN_TRY_ASSIGN(const std::int64_t number, count("sessions added"));
    MapRef session = own_.map("sessions").map(std::to_string(number));
    REJOIN_TRY(session.reg("number").set(number));
    return session.list("turns").insert(0, content(number));
  }
  Status remove_session() {
    if (!has_more("sessions added", "sessions removed")) return {};
    REJOIN_TRY_ASSIGN(const std::int64_t number, count("sessions removed"));
    return own_.map("sessions").remove(std::to_string(number), Type::map);
  }
  Status push_job() {
    REJOIN_TRY_ASSIGN(const std::int64_t number, count("jobs added"));
    return own_.list("jobs").insert(own_.list("jobs").size(), content(number));
  }
  Status pop_job() {
    if (!has_more("jobs added", "jobs removed")) return {};
    REJOIN_TRY(count("jobs removed"));
    return own_.list("jobs").remove(0, 1);
  }
  Status refill_list() {
    REJOIN_TRY(own_.remove("refilled", Type::list));
    return own_.list("refilled").insert(0, "new");
  }
  Status append_entry() {
    REJOIN_TRY(transaction_.root().counter("entries").add(1));
    return transaction_.root().log("audit").append(content(0));
  }
  Status cache_value() {
    REJOIN_TRY_ASSIGN(const std::int64_t number, count("values cached"));
    MapRef entry = own_.map("cache").map(std::to_string(number));
    REJOIN_TRY(entry.reg("value").set(content(number)));
    const std::chrono::milliseconds ttl(random_.between_signed(1, ttl_millis_max));
    return expire_after(transaction_, entry.path(), ttl);
  }

 private:
  // Returns the value before the increment.
  Result<std::int64_t> count(const char* name) {
    const std::int64_t before = own_.counter(name).value();
    REJOIN_TRY(own_.counter(name).add(1));
    return before;
  }
  bool has_more(const char* added, const char* removed) {
    return own_.counter(added).value() > own_.counter(removed).value();
  }

  Transaction& transaction_;
  MapRef own_;
  Random& random_;
};

constexpr std::array kinds{&Writes::add_session,  &Writes::add_session, &Writes::remove_session,
                           &Writes::push_job,     &Writes::push_job,    &Writes::pop_job,
                           &Writes::append_entry, &Writes::cache_value, &Writes::refill_list};

std::optional<std::string> wrong_data(const MapView& own) {
  const std::int64_t first_session = own.counter("sessions removed").value();
  const std::int64_t sessions_end = own.counter("sessions added").value();
  for (std::int64_t number = 0; number < sessions_end; ++number) {
    const MapView session = own.map("sessions").map(std::to_string(number));
    const bool is_right = number < first_session ? !session.exists()
                                                 : session.list("turns").values() ==
                                                       std::vector{Value(content(number))};
    if (!is_right) return "session " + std::to_string(number) + " is wrong";
  }
  std::int64_t job = own.counter("jobs removed").value();
  for (const Value& value : own.list("jobs").values()) {
    if (value != Value(content(job++))) return "job " + std::to_string(job - 1) + " is missing";
  }
  if (job != own.counter("jobs added").value()) return "the last jobs are missing";
  if (own.list("refilled").size() > 1) return "a removed list has come back";
  return std::nullopt;
}

class BacklogWorkload final : public Workload {
 public:
  explicit BacklogWorkload(const WorkloadOptions& options) : every_(options.backlog_every) {}

  void start(Cluster& cluster) override {
    cluster_ = &cluster;
    for (NodeIndex node = 0; node < cluster.node_count(); ++node) {
      if (!cluster.begin_step(node, 0)) continue;
      ++awaited_writes_;
      const Duration every = cluster.random().draw(every_);
      cluster.after(Duration(0), [this, node, every] { step(node, 1, every); });
    }
  }

  std::optional<Dot> write_at(NodeIndex node, const std::string& /*space*/) override {
    return write(node, &Writes::add_session);
  }

  std::optional<std::string> wrong_state(NodeIndex node, const std::string& space) override {
    const MapView root = cluster_->document(node, space).root();
    for (NodeIndex writer = 0; writer < cluster_->node_count(); ++writer) {
      const std::string& name = cluster_->node_name(writer);
      if (const auto wrong = wrong_data(root.map(name))) return "of " + name + ", " + *wrong;
    }
    if (std::cmp_equal(root.log("audit").size(), root.counter("entries").value())) return {};
    return "the log has the wrong length";
  }

  void finished() override {
    if (awaited_writes_ > 0)
      cluster_->fail(Promise::accepted_writes, "a node accepts no write after the faults ended");
  }

 private:
  void write_last(NodeIndex node) {
    constexpr Duration retry_after = std::chrono::milliseconds(20);
    if (cluster_->reachable(node) && write_at(node, "")) {
      --awaited_writes_;
    } else {
      cluster_->after(retry_after, [this, node] { write_last(node); });
    }
  }

  void step(NodeIndex node, std::uint64_t number, Duration every) {
    if (cluster_->healing()) return write_last(node);
    const bool is_taken = cluster_->begin_step(node, number);
    cluster_->after(cluster_->random().exponential(every) + Duration(1),
                    [this, node, number, every] { step(node, number + 1, every); });
    if (is_taken && cluster_->reachable(node))
      write(node, kinds[cluster_->random().below(kinds.size())]);
  }

  std::optional<Dot> write(NodeIndex node, Status (Writes::*kind)()) {
    const std::string& name = cluster_->node_name(node);
    const auto committed = cluster_->transact(node, "main", name, [&](Transaction& transaction) {
      Writes writes(transaction, name, cluster_->random());
      Status written;
      for (std::uint64_t i = 0; i < items_per_step && written; ++i) written = (writes.*kind)();
      return written;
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
  std::size_t awaited_writes_ = 0;  // one of each node after the faults
};

}  // namespace

std::unique_ptr<Workload> make_backlog_workload(const WorkloadOptions& options) {
  return std::make_unique<BacklogWorkload>(options);
}

}  // namespace rejoin::simulation
