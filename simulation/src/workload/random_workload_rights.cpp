// What the built-in workload does with rights of bounded counters.
#include <algorithm>
#include <utility>

#include "check/former_rights.h"
#include "workload/random_workload.h"

namespace rejoin::simulation {

namespace {

template <class Root>
BoundedCounterView counter_view(Root& root, const Path& path) {
  return root.root().at(path.parent()).bounded_counter(path.steps().back().key.as_string());
}

}  // namespace

// ---- Nodes that answer ----

void RandomWorkload::answer_requests(NodeIndex node) {
  for (const auto& space : spaces()) {
    for (const auto& [who, keep] : keeps_) {
      if (who.first != node) continue;
      cluster_->answer_requests(node, space.name, {keys_->leaves()[who.second].path, keep});
    }
  }
}

void RandomWorkload::answered(NodeIndex node, const std::string& space, const Path& counter,
                              const Event& event, const Clock& before) {
  const std::optional<LeafIndex> leaf = keys_->find(counter);
  const auto keep = leaf ? keeps_.find({node, *leaf}) : keeps_.end();
  if (keep == keeps_.end()) {
    cluster_->fail(Promise::accepted_writes,
                   cluster_->node_name(node) + " answered rights requests at " +
                       counter.to_string() + " without being configured to");
    return;
  }
  Oracle& oracle = *state(space).oracle;
  const Document& document = cluster_->document(node, space);
  const auto owns = [&](const ReplicaId& id) { return document.owns(id); };
  oracle.record(event, before, oracle.answers(*leaf, before, event.writer(), owns, keep->second));
}

// ---- Decrements that wait for rights ----

void RandomWorkload::buy(Client& client) {
  if (client.purchase) return;
  Random& random = cluster_->random();
  node::PatientDecrement::Options options;
  options.ask_again_after = ask_again_after_;
  const std::int64_t amount = random.between_signed(1, 15);
  const Duration patience(static_cast<std::int64_t>(random.between(100'000, 20'000'000)));
  client.purchase.emplace(
      Purchase{node::PatientDecrement(keys_->leaves()[keys_->funds()].path, amount, options),
               client.node, cluster_->now() + patience, next_purchase_++});
  go_on_buying(client);
}

void RandomWorkload::go_on_buying(Client& client) {
  if (cluster_->healing() || cluster_->failed()) return client.purchase.reset();
  Purchase& purchase = *client.purchase;
  const NodeIndex node = purchase.node;
  const Document& document = cluster_->document(node, client.space);
  const Path& path = keys_->leaves()[keys_->funds()].path;

  const auto commit = [&](const std::function<Status(Transaction&)>& write) {
    const Clock before = document.clock_with_retired();
    std::int64_t held = 0;
    std::int64_t own = 0;
    std::vector<RightsHolder> former;
    std::optional<RightsRequest> open;
    auto committed = cluster_->transact(
        node, client.space, "client " + std::to_string(client.id), [&](Transaction& transaction) {
          const BoundedCounterView counter = counter_view(transaction, path);
          held = counter.rights_here();
          own = counter.rights(counter.self());
          former = former_rights(counter);
          open = counter.own_request();
          return write(transaction);
        });
    if (!committed.ok() || committed->event == nullptr) return committed;
    const ReplicaId self = committed->event->writer();
    std::vector<Op> ops;
    const auto note = [&](Op::Kind kind, std::int64_t amount, const ReplicaId& holder) {
      ops.push_back(Op{kind, keys_->funds(), amount, {}, {}, 0, 0});
      ops.back().replica = self;
      ops.back().holder = holder;
    };
    const std::int64_t now_held = counter_view(document, path).rights_here();
    const auto now_open = counter_view(document, path).own_request();
    if (own < held - now_held) {
      for (const RightsHolder& holder : former) {
        note(Op::Kind::rights, -holder.rights, {});
        ops.back().replica = holder.replica;
        note(Op::Kind::rights, holder.rights, {});
      }
    }
    if (now_held != held) note(Op::Kind::rights, now_held - held, {});
    if (now_open && now_open != open) {
      note(Op::Kind::ask, now_open->amount, now_open->asked);
    } else if (open && !now_open) {
      note(Op::Kind::end_request, 0, {});
    }
    state(client.space).oracle->record(*committed->event, before, std::move(ops));
    return committed;
  };

  const bool reachable = cluster_->reachable(node);
  if (reachable) {
    auto outcome = purchase.decrement.step(document, cluster_->now(), commit);
    if (!outcome && cluster_->now() >= purchase.deadline) {
      outcome = purchase.decrement.give_up(commit);
    }
    if (outcome) {
      cluster_->count(outcome->ok() ? "decrements that waited" : "decrements given up");
      if (!outcome->ok() && outcome->error().code != ErrorCode::timeout &&
          outcome->error().code != ErrorCode::busy) {
        cluster_->fail(Promise::accepted_writes, "a decrement waiting for rights failed with " +
                                                     outcome->error().to_string());
      }
      client.purchase.reset();
      return;
    }
  }
  Duration next = std::min(purchase.deadline, purchase.decrement.look_again());
  next = std::max(next, cluster_->now() + std::chrono::milliseconds(reachable ? 1 : 500));
  const std::size_t id = client.id;
  const std::uint64_t number = purchase.number;
  cluster_->after(next - cluster_->now(), [this, id, number] {
    Client& buyer = clients_[id];
    if (buyer.purchase && buyer.purchase->number == number) go_on_buying(buyer);
  });
}

void RandomWorkload::crashed(NodeIndex node) {
  for (Client& client : clients_) {
    if (client.purchase && client.purchase->node == node) client.purchase.reset();
  }
  for (auto& [name, space] : spaces_) space.history->process_ended(node);
}

// Never below its bound, at no node and at no time: what is shown is what was ever put in, less
// what was taken out. No right is used twice.
void RandomWorkload::check_funds(NodeIndex node, const std::string& space) {
  const Document& document = cluster_->document(node, space);
  const std::int64_t expected = state(space).oracle->funds(document.clock_with_retired());
  const BoundedCounterView funds = counter_view(document, keys_->leaves()[keys_->funds()].path);
  const std::int64_t shown = funds.value();
  if (shown == expected && funds.debt() > 0) {
    cluster_->fail(Promise::bound, cluster_->node_name(node) + " shows that " +
                                       std::to_string(funds.debt()) + " of the funds in " + space +
                                       " were spent twice");
    return;
  }
  if (shown == expected && expected >= 0) return;
  cluster_->fail(Promise::bound, cluster_->node_name(node) + " shows " + std::to_string(shown) +
                                     " of the funds in " + space +
                                     ", but the writes that it has applied leave " +
                                     std::to_string(expected));
}

}  // namespace rejoin::simulation
