#include "fleet/shop_writes.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "history/erasing/erasures.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/held_writes.h"

namespace rejoin::simulation {

namespace {

constexpr std::chrono::hours renewed_for{24 * 365 * 10};

Path session_path(const std::string& label) { return Path().map("sessions").map(label); }

std::string secret_of(const std::string& session) { return "secret of " + session; }

Status open_session(Transaction& transaction, const std::string& label, Duration ttl) {
  Status written =
      transaction.root().at(session_path(label)).reg(label).set(Value(secret_of(label)));
  if (!written) return written;
  return expire_after(transaction, session_path(label),
                      std::chrono::ceil<std::chrono::milliseconds>(ttl));
}

}  // namespace

// ---- Writing ----

Status ShopWrites::add_expiring(Host& host, const std::string& space, Duration ttl) {
  const std::string label = next_label();
  const auto committed = host.transact(
      space, "", [&](Transaction& transaction) { return open_session(transaction, label, ttl); });
  if (committed)
    deadlines_.add(host, space, session_path(label), committed->event->id(), now_ + ttl);
  return committed;
}

Status ShopWrites::write(Host& host, const std::string& space, Duration ttl, Random& random) {
  Write write{.label = next_label(), .node = host.index(), .at = now_};
  const auto committed = host.transact(space, "", [&](Transaction& transaction) {
    switch (random.below(8)) {
      case 0:
        return write_order(transaction.root(), write, random);
      case 1:
      case 2:
        return write_queue(transaction.root(), write, random);
      case 3:
      case 4:
        return write_session(transaction, write, ttl, random);
      case 5:
        write.kind = Kind::sale;
        return transaction.root().counter("sold").add(1);
      default:
        return write_unchecked(transaction.root(), random);
    }
  });
  if (committed && committed->event && write.kind != Kind::other) {
    write.dot = committed->event->id();
    if (write.kind == Kind::session) {
      deadlines_.add(host, space, session_path(write.label), write.dot, now_ + ttl);
    }
    spaces_[space].push_back(std::move(write));
  }
  return committed;
}

Status ShopWrites::erase(Host& host, const std::string& space, Random& random) {
  Write write{.kind = Kind::erasure, .node = host.index(), .at = now_};
  const auto committed = host.transact(space, "", [&](Transaction& transaction) -> Status {
    const std::vector<Child> open = transaction.root().map("sessions").children();
    if (open.empty()) return {};
    write.label = open[random.below(open.size())].name;
    deadlines_.note_erasure(space, session_path(write.label));
    return node::ask_to_erase(transaction, space, host.document(space).clock(),
                              session_path(write.label), {});
  });
  if (committed && committed->event) {
    write.dot = committed->event->id();
    spaces_[space].push_back(std::move(write));
    ++erasures_;
  }
  return committed;
}

Status ShopWrites::write_order(MapRef root, Write& write, Random& random) {
  MapRef orders = root.map("orders");
  const std::vector<Child> open = orders.children();
  if (open.empty() || random.below(5) < 3) {
    write.kind = Kind::order;
    return orders.reg(write.label).set(Value(true));
  }
  write.kind = Kind::removal;
  write.label = open[random.below(open.size())].name;
  return orders.remove(write.label, Type::reg);
}

Status ShopWrites::write_queue(MapRef root, Write& write, Random& random) {
  ListRef queue = root.list("queue");
  if (queue.size() == 0 || random.below(5) < 3) {
    write.kind = Kind::queued;
    if (Status noted = root.log("journal").append(Value(write.label)); !noted) return noted;
    return queue.insert(random.below(queue.size() + 1), Value(write.label));
  }
  const std::size_t index = random.below(queue.size());
  write.kind = Kind::removal;
  write.label = queue.at(index)->contents();
  return queue.remove(index);
}

Status ShopWrites::write_session(Transaction& transaction, Write& write, Duration ttl,
                                 Random& random) {
  const std::vector<Child> open = transaction.root().map("sessions").children();
  if (open.empty() || random.coin()) {
    write.kind = Kind::session;
    return open_session(transaction, write.label, ttl);
  }
  write.session = open[random.below(open.size())].name;
  const Path path = session_path(write.session);
  Status written = transaction.root().at(path).reg(write.label).set(Value(true));
  if (!written || random.below(3) == 0) return written;
  write.kind = Kind::renewal;
  return expire_after(transaction, path, renewed_for);
}

// Only convergence is checked for these. They leave garbage that later writes may refer to.
Status ShopWrites::write_unchecked(MapRef root, Random& random) {
  const Value small(static_cast<std::int64_t>(random.below(3)));
  switch (random.below(5)) {
    case 0:
      return random.below(3) == 0 ? root.counter("stock").reset() : root.counter("stock").add(1);
    case 1: {
      SetRef tags = random.coin() ? root.set("tags") : root.set("bans", Type::remove_wins_set);
      return random.coin() ? tags.add(small) : tags.remove(small);
    }
    case 2: {
      TextRef note = root.text("note");
      if (note.size() > 1 && random.coin()) return note.remove(random.below(note.size() - 1), 2);
      return note.insert(random.below(note.size() + 1), "abc");
    }
    case 3: {
      const bool removes = root.contains("visits", Type::log) && random.below(3) == 0;
      return removes ? root.remove("visits", Type::log) : root.log("visits").append(small);
    }
    default:
      break;
  }
  ListRef baskets = root.list("baskets");
  const std::size_t count = baskets.size();
  const std::uint64_t action = count == 0 ? 0 : random.below(4);
  const std::size_t index = random.below(std::max<std::size_t>(count, 1));
  if (action == 1) return baskets.remove(index);
  if (action == 2) return baskets.move(index, random.below(count));
  Result<MapRef> basket = action == 0 ? baskets.insert_map(index) : baskets.map(index);
  return basket ? basket->reg("items").set(small) : Status(basket);
}

// ---- What happens to them ----

void ShopWrites::note_crash(const Host& host) {
  for (auto& [space, writes] : spaces_) {
    for (Write& write : writes) {
      if (write.node != host.index() || write.fate != Fate::pending) continue;
      write.fate = host.is_durable(space, write.dot) ? Fate::durable : Fate::doubtful;
    }
  }
}

void ShopWrites::note_disk_loss(NodeIndex node, bool has_lost_hub, const Survives& survives) {
  for (auto& [space, writes] : spaces_) {
    for (Write& write : writes) {
      write.is_orphaned |= write.node == node;
      const bool is_at_risk = has_lost_hub ? write.is_orphaned : write.node == node;
      if (is_at_risk && !survives(space, write.dot)) write.fate = Fate::doubtful;
      if (has_lost_hub) write.is_collected = false;  // the removal may be lost
    }
  }
}

void ShopWrites::note_collected(const std::string& space, const std::vector<const Host*>& hubs,
                                const std::function<Duration(NodeIndex)>& cut_off_since) {
  const auto found = spaces_.find(space);
  const auto is_clean = [&](const Host* hub) {
    const Document& document = hub->document(space);
    return hub->core().has_space(space) && !has_due_expiries(document) &&
           hub->is_durable(space, document.clock());
  };
  if (found == spaces_.end() || !std::ranges::all_of(hubs, is_clean)) return;
  for (Write& session : found->second) {
    if (session.kind != Kind::session || session.is_collected) continue;
    const auto has_removed_it = [&](const Host* hub) {
      const Document& document = hub->document(space);
      return document.seen(session.dot.replica) >= session.dot.sequence &&
             !document.exists(session_path(session.label));
    };
    const auto may_be_under_way = [&](const Write& renewal) {
      return renewal.session == session.label && renewal.at <= cut_off_since(renewal.node);
    };
    const auto renews_it = [&](const Write& renewal) { return renewal.session == session.label; };
    session.is_collected = std::ranges::any_of(found->second, renews_it) &&
                           std::ranges::none_of(found->second, may_be_under_way) &&
                           std::ranges::all_of(hubs, has_removed_it);
  }
}

// ---- The final state ----

std::string ShopWrites::wrong_state(const std::string& space, const Document& document) const {
  const auto found = spaces_.find(space);
  if (found == spaces_.end()) return {};
  const MapView root = document.root();
  const std::vector<Value> queue = root.list("queue").values();
  const std::vector<Value> journal = root.log("journal").values();
  const std::string state = erasures_ > 0 ? document.canonical_state() : std::string();
  std::int64_t sold_min = 0, sold_max = 0;
  for (const Write& write : found->second) {
    std::string wrong;
    if (write.kind == Kind::order) {
      const bool is_shown = root.map("orders").contains(write.label, Type::reg);
      wrong = wrong_entry(found->second, write, is_shown ? 1 : 0);
    } else if (write.kind == Kind::queued) {
      const auto shown = static_cast<std::size_t>(std::ranges::count(queue, Value(write.label)));
      wrong = wrong_entry(found->second, write, shown);
      const auto noted = std::ranges::count(journal, Value(write.label));
      if (noted > 1 || (noted == 0 && write.fate != Fate::doubtful)) {
        wrong = "is in the journal " + std::to_string(noted) + " times";
      }
    } else if (write.kind == Kind::sale) {
      sold_min += write.fate == Fate::doubtful ? 0 : 1;
      ++sold_max;
    } else if (write.kind == Kind::erasure) {
      const bool has_arrived = document.seen(write.dot.replica) >= write.dot.sequence;
      if (has_arrived ? state.find(secret_of(write.label)) != std::string::npos
                      : write.fate != Fate::doubtful) {
        wrong = "was erased, and is still there";
      }
    } else {
      wrong = wrong_session(found->second, write, document);
    }
    if (!wrong.empty())
      return "the write " + write.label + " (" + write.dot.to_string() + ") " + wrong;
  }
  const std::int64_t sold = root.counter("sold").value();
  if (sold >= sold_min && sold <= sold_max) return {};
  return "a counter shows " + std::to_string(sold) + " after " + std::to_string(sold_min) + " to " +
         std::to_string(sold_max) + " increments";
}

std::string ShopWrites::wrong_entry(const Writes& writes, const Write& write, std::size_t shown) {
  if (shown > 1) return "is there " + std::to_string(shown) + " times";
  bool may_be_gone = write.fate == Fate::doubtful;
  for (const Write& removal : writes) {
    if (removal.kind != Kind::removal || removal.label != write.label) continue;
    if (shown > 0 && removal.fate != Fate::doubtful) return "was removed, and has come back";
    may_be_gone = true;
  }
  return shown > 0 || may_be_gone ? "" : "is lost";
}

std::string ShopWrites::wrong_session(const Writes& writes, const Write& write,
                                      const Document& document) {
  if (write.is_collected && document.exists(session_path(write.label))) {
    return "expired and was removed by all hubs, and has come back";
  }
  if (write.kind != Kind::renewal || write.fate == Fate::doubtful ||
      document.root().at(session_path(write.session)).contains(write.label, Type::reg)) {
    return {};
  }
  const auto erases_it = [&](const Write& other) {
    return other.kind == Kind::erasure && other.label == write.session;
  };
  if (std::ranges::any_of(writes, erases_it)) return {};
  const auto holds_it = [&](const HeldWrite& held) {
    return held.json.find(write.label) != std::string::npos;
  };
  return std::ranges::any_of(held_writes(document), holds_it) ? "" : "is neither merged nor held";
}

}  // namespace rejoin::simulation
