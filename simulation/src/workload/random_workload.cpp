#include "workload/random_workload.h"

#include <algorithm>
#include <utility>

namespace rejoin::simulation {

namespace {

constexpr char large_space[] = "large";
constexpr std::uint64_t large_writer = 1'000;  // its number among the clients

}  // namespace

std::unique_ptr<Workload> make_random_workload(const WorkloadOptions& options) {
  return std::make_unique<RandomWorkload>(options);
}

std::string RandomWorkload::Client::register_name() const {
  return std::to_string(id) + '-' + std::to_string(session);
}

std::vector<Workload::Space> RandomWorkload::spaces() const {
  std::vector<Space> spaces{{"main", true}};
  if (options_.ephemeral_space) spaces.push_back({"passing", false});
  if (options_.large_bytes.high > 0) spaces.push_back({large_space, true});
  if (options_.expiry) spaces.push_back({expiring_space, true});
  return spaces;
}

void RandomWorkload::start(Cluster& cluster) {
  cluster_ = &cluster;
  Random& random = cluster.random();
  keys_ = std::make_unique<KeySpace>(random.draw(options_.keys), options_.sorted_sets);
  for (const auto& space : spaces()) {
    spaces_[space.name].oracle = std::make_unique<Oracle>(*keys_);
    spaces_[space.name].durable = space.durable;
    begin_history(spaces_[space.name]);
  }
  think_ = random.draw(options_.think);
  writes_max_ = std::max<std::uint64_t>(1, random.draw(options_.writes));
  writes_ =
      std::make_unique<RandomWrites>(options_, cluster, *keys_, random.draw(options_.value_bytes));
  clients_.resize(random.draw(options_.clients));
  ask_again_after_ = Duration(static_cast<std::int64_t>(random.between(20'000, 2'000'000)));
  for (NodeIndex node = 0; node < cluster.node_count(); ++node) {
    for (LeafIndex leaf = 0; leaf < keys_->leaves().size(); ++leaf) {
      if (keys_->leaves()[leaf].type != Type::bounded_counter || random.chance(percent(25)))
        continue;
      keeps_[{node, leaf}] = random.between_signed(0, 4);
    }
    if (cluster.up(node)) answer_requests(node);
  }
  for (std::size_t i = 0; i < clients_.size(); ++i) {
    if (!cluster.begin_step(i, 0)) continue;
    clients_[i].id = i;
    clients_[i].space = i % 4 == 3 && options_.ephemeral_space ? "passing" : "main";
    clients_[i].node = cluster.draw_node();
    begin_session(clients_[i]);
    cluster.after(random.exponential(think_), [this, i] { step(clients_[i]); });
  }
  if (options_.large_bytes.high > 0 && cluster.begin_step(large_writer, 0)) {
    large_every_ = random.draw(options_.large_every);
    cluster.after(random.exponential(large_every_), [this] { write_large(1); });
  }
  start_expiring();
}

void RandomWorkload::step(Client& client) {
  if (cluster_->healing()) return;
  const bool taken = cluster_->begin_step(client.id, ++client.steps);
  const Duration pause = cluster_->random().exponential(think_);
  if (taken) take_step(client);
  if (cluster_->failed()) return;
  const std::size_t id = client.id;
  cluster_->after(pause, [this, id] { step(clients_[id]); });
}

void RandomWorkload::take_step(Client& client) {
  if (!cluster_->reachable(client.node)) {
    if (cluster_->random().chance(percent(30))) move(client);
  } else {
    // A client that carries a token waits until its node has caught up.
    if (cluster_->shows(client.node, client.space, client.token)) {
      client.waiting_since = Duration(-1);
      act(client);
    } else if (client.waiting_since < Duration(0)) {
      client.waiting_since = cluster_->now();
      cluster_->count("waits with a token");
    } else if (cluster_->now() - client.waiting_since > options_.token_wait) {
      new_session(client);
      cluster_->count("tokens given up");
    }
  }
}

void RandomWorkload::act(Client& client) {
  Random& random = cluster_->random();
  read(client);
  if (cluster_->failed()) return;
  if (random.chance(options_.move)) {
    move(client);
  } else if (random.chance(options_.abort)) {
    fail_halfway(client);
  } else if (random.chance(percent(20))) {
    ask_receipts(client);
  } else if (random.chance(percent(10))) {
    buy(client);
  } else {
    write(client);
  }
}

void RandomWorkload::move(Client& client) {
  client.node = cluster_->draw_node();
  client.waiting_since = Duration(-1);
}

void RandomWorkload::new_session(Client& client) {
  client.token = Clock();
  client.waiting_since = Duration(-1);
  ++client.session;
  begin_session(client);
}

void RandomWorkload::write(Client& client) {
  Random& random = cluster_->random();
  std::vector<Op> ops;
  const std::uint64_t count = random.between(1, writes_max_);
  const bool signs = random.chance(percent(40));
  commit(client, signs, ops, [&](Transaction& transaction) -> Status {
    for (std::uint64_t i = 0; i < count; ++i) {
      if (auto status = writes_->write_one({client.node, client.space}, transaction, ops);
          !status.ok())
        return status;
    }
    return {};
  });
}

std::optional<Dot> RandomWorkload::commit(Client& client, bool signs, std::vector<Op>& ops,
                                          const std::function<Status(Transaction&)>& write) {
  const Clock before = cluster_->document(client.node, client.space).clock_with_retired();
  const std::int64_t mark = writes_->next_number();
  auto committed = cluster_->transact(
      client.node, client.space, "client " + std::to_string(client.id),
      [&](Transaction& transaction) -> Status {
        if (auto status = write(transaction); !status.ok()) return status;
        if (signs) return transaction.root().map("clients").reg(client.register_name()).set(mark);
        return {};
      });
  if (!committed.ok() && committed.error().code == ErrorCode::busy) return std::nullopt;
  if (!committed.ok()) {
    cluster_->fail(Promise::accepted_writes, "a transaction at " +
                                                 cluster_->node_name(client.node) +
                                                 " was rejected: " + committed.error().to_string());
    return std::nullopt;
  }
  if (committed->event == nullptr) return std::nullopt;
  const Event& event = *committed->event;
  const auto in_history = remember(client, ops, signs ? std::optional(mark) : std::nullopt);
  state(client.space).oracle->record(event, before, std::move(ops));
  client.token.join(committed->clock);
  auto& recent = state(client.space).recent;
  if (options_.shown_within > Duration(0)) expect_shown(client.node, client.space, event.id());
  recent.push_back({client.node, event.id(), in_history});
  if (recent.size() > 64) recent.pop_front();
  ask_receipt(client.space, recent.back());  // too early, most of the time
  return event.id();
}

// Of bytes that nothing packs.
void RandomWorkload::write_large(std::uint64_t step) {
  if (cluster_->healing()) return;
  const bool taken = cluster_->begin_step(large_writer, step);
  Random& random = cluster_->random();
  cluster_->after(random.exponential(large_every_), [this, step] { write_large(step + 1); });
  const NodeIndex node = cluster_->draw_node();
  if (!taken || !cluster_->reachable(node)) return;
  std::string bytes(random.draw(options_.large_bytes), '\0');
  for (std::size_t at = 0; at < bytes.size(); at += 4) {
    const std::uint64_t drawn = random.next();
    for (std::size_t i = 0; i < 4 && at + i < bytes.size(); ++i) {
      bytes[at + i] = static_cast<char>(drawn >> (8 * i));
    }
  }
  const auto committed =
      cluster_->transact(node, large_space, "large values", [&](Transaction& transaction) {
        return transaction.root().reg("value" + std::to_string(step)).set(Value::bytes(bytes));
      });
  cluster_->count("large values written");
  if (committed.ok() || committed.error().code == ErrorCode::busy) return;
  cluster_->fail(Promise::accepted_writes, "a large value at " + cluster_->node_name(node) +
                                               " was rejected: " + committed.error().to_string());
}

void RandomWorkload::expect_shown(NodeIndex writer, const std::string& space, const Dot& dot) {
  cluster_->after(options_.shown_within, [this, writer, space, dot] {
    for (NodeIndex node = 0; node < cluster_->node_count(); ++node) {
      if (!cluster_->up(node)) continue;
      if (cluster_->document(node, space).clock_with_retired().includes(dot)) continue;
      return cluster_->fail(Promise::overtaking,
                            cluster_->node_name(node) + " lacks write " + dot.to_string() +
                                " in space " + space + ", which was committed at " +
                                cluster_->node_name(writer) + ' ' +
                                std::to_string(options_.shown_within.count() / 1'000) + " ms ago");
    }
  });
}

// By a client that comes for this alone.
std::optional<Dot> RandomWorkload::write_at(NodeIndex node, const std::string& space) {
  Client client;
  client.id = clients_.size() + node;
  client.space = space;
  client.node = node;
  begin_session(client);
  std::vector<Op> ops;
  return commit(client, true, ops, [](Transaction&) { return Status(); });
}

// Everything a failed transaction wrote is undone.
void RandomWorkload::fail_halfway(Client& client) {
  const Document& document = cluster_->document(client.node, client.space);
  const Clock clock = document.clock_with_retired();
  const StateHash hash = document.hash();
  std::vector<Op> ops;
  const std::uint64_t count = cluster_->random().between(1, writes_max_);
  auto committed = cluster_->transact(
      client.node, client.space, "client " + std::to_string(client.id),
      [&](Transaction& transaction) -> Status {
        for (std::uint64_t i = 0; i < count; ++i) {
          if (auto status = writes_->write_one({client.node, client.space}, transaction, ops);
              !status.ok())
            return status;
        }
        return make_error(ErrorCode::invalid_argument, "given up on purpose");
      });
  cluster_->count("transactions undone");
  if (committed.ok() || document.clock_with_retired() != clock || document.hash() != hash) {
    cluster_->fail(Promise::accepted_writes, "a failed transaction was not fully rolled back at " +
                                                 cluster_->node_name(client.node));
  }
}

void RandomWorkload::ask_receipts(Client& client) {
  auto& recent = state(client.space).recent;
  if (recent.empty()) return;
  const auto asked = recent[cluster_->random().below(recent.size())];
  if (cluster_->reachable(asked.node) && ask_receipt(client.space, asked)) {
    cluster_->count("receipts");
  }
}

// True when the commit is durable where it was written.
bool RandomWorkload::ask_receipt(const std::string& name, const SpaceState::Asked& asked) {
  SpaceState& space = state(name);
  const auto says_durable_at = [&](NodeIndex keeper) {
    if (!space.durable || !asked.in_history) return;
    space.history->receipt(*asked.in_history, asked.node, keeper, cluster_->now());
  };
  const bool here = cluster_->durable_here(asked.node, name, asked.dot);
  if (here) says_durable_at(asked.node);
  for (const auto& peer : cluster_->durable_at(asked.node, name, asked.dot)) {
    says_durable_at(cluster_->node_index(peer));
  }
  return here;
}

void RandomWorkload::changed(NodeIndex node, const std::string& space) {
  check_pairs(node, space);
  check_funds(node, space);
  for (Client& client : clients_) {
    if (!client.purchase || client.purchase->node != node || client.space != space) continue;
    if (!client.purchase->decrement.needs_step(cluster_->document(node, space))) continue;
    const std::size_t id = client.id;
    const std::uint64_t number = client.purchase->number;
    cluster_->after(Duration(0), [this, id, number] {
      Client& buyer = clients_[id];
      if (buyer.purchase && buyer.purchase->number == number) go_on_buying(buyer);
    });
  }
}

// Transactions are seen whole: registers that are always written together read alike at all times.
void RandomWorkload::check_pairs(NodeIndex node, const std::string& space) {
  const MapView map = cluster_->document(node, space).root().map("pairs");
  for (std::size_t pair = 0; pair < KeySpace::pairs; ++pair) {
    const LeafIndex first = keys_->pair_first(pair);
    const auto one = map.reg(keys_->leaves()[first].name).get();
    const auto other = map.reg(keys_->leaves()[first + 1].name).get();
    if (one == other) continue;
    cluster_->fail(Promise::whole_transactions,
                   cluster_->node_name(node) + " shows a partial transaction in " + space +
                       ": the registers of pair " + std::to_string(pair) + " read " +
                       (one ? one->to_string() : std::string("nothing")) + " and " +
                       (other ? other->to_string() : std::string("nothing")));
    return;
  }
}

void RandomWorkload::lost(NodeIndex, const std::string& space, const ReplicaId& writer,
                          Sequence kept) {
  state(space).oracle->lose(writer, kept);
  std::erase_if(expiring_, [&](const Expiring& entry) {
    return entry.dot.replica == writer && entry.dot.sequence > kept;
  });
  auto& recent = state(space).recent;
  std::erase_if(recent, [&](const auto& asked) {
    return asked.dot.replica == writer && asked.dot.sequence > kept;
  });
  // A token is worth what was durable: who read or wrote what is gone starts anew.
  for (Client& client : clients_) {
    if (client.space == space && client.token.get(writer) > kept) new_session(client);
  }
}

std::optional<std::string> RandomWorkload::wrong_state(NodeIndex node, const std::string& space) {
  if (space == expiring_space) {
    if (auto wrong = wrong_expiry(node)) return wrong;
  }
  const Document& document = cluster_->document(node, space);
  auto wrong = state(space).oracle->compare(document);
  if (!wrong) return std::nullopt;
  if (wrong->leaf) {
    for (const auto& line :
         state(space).oracle->history(*wrong->leaf, document.clock_with_retired())) {
      cluster_->explain("history " + line);
    }
  }
  return std::move(wrong->sentence);
}

}  // namespace rejoin::simulation
