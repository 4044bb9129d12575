#include "attachments/attachment_clients.h"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "attachments/content.h"

namespace rejoin::simulation {
namespace {

namespace attached = node::attachments;

constexpr Duration client_pause_mean = std::chrono::milliseconds(150);
constexpr std::uint64_t reference_slots = 6;
constexpr std::uint64_t simulated_cache_bytes = 2 * attached::chunk_bytes;

template <class Map>
const typename Map::value_type& random_entry(const Map& map, Random& random) {
  return *std::next(map.begin(), static_cast<std::ptrdiff_t>(random.below(map.size())));
}

// Mostly small; sometimes at the edge of a chunk, or larger than the window of requests.
std::string random_content(Random& random) {
  const std::uint64_t kind = random.below(40);
  std::uint64_t size = random.below(2000);
  if (kind < 12) size = random.below(4) * attached::chunk_bytes + random.below(2);
  if (kind == 12) size = random.between(33, 40) * attached::chunk_bytes;
  std::string bytes(size, '\0');
  for (std::size_t at = 0; at < size; at += 256) bytes[at] = static_cast<char>(random.next());
  return bytes;
}

// Three nodes in four have limits that the few attachments of a run exceed.
attached::Limits random_limits(Random random) {
  attached::Limits limits;
  if (random.below(4) == 0) return limits;
  limits.working_set = random.between(1, 4);
  limits.marks = random.between(2, 6);
  return limits;
}

}  // namespace

AttachmentClients::AttachmentClients(Cluster& cluster,
                                     const std::vector<std::unique_ptr<Host>>& hosts, Random random)
    : cluster_(cluster),
      random_(random),
      erases_former_references_(random_.fork(hosts.size()).below(4) == 0) {
  nodes_.reserve(hosts.size());
  for (const std::unique_ptr<Host>& host : hosts) {
    const node::AttachmentRule rule{.on_demand = random_.coin(),
                                    .cache_bytes = simulated_cache_bytes};
    nodes_.push_back(std::make_unique<AttachmentNode>(cluster, *host, rule,
                                                      random_limits(random_.fork(host->index()))));
  }
}

void AttachmentClients::start() {
  for (const auto& node : nodes_) {
    if (node->machine().up()) node->start();
  }
  act();
}

void AttachmentClients::crashed(NodeIndex index, bool keeps_disk) {
  AttachmentNode& node = *nodes_[index];
  for (auto& [reference, content] : contents_) {
    const bool is_lost_here = !keeps_disk && node.disk()->contains(attached::file_name(reference));
    if (is_lost_here && !has_other_keeper(node, reference)) content.may_be_lost = true;
  }
  node.crash(keeps_disk, random_);
}

// ---- The clients ----

void AttachmentClients::act() {
  if (cluster_.healing()) {
    for (const auto& node : nodes_) node->disk()->set_full(false);
    return;
  }
  cluster_.after(random_.exponential(client_pause_mean), [this] { act(); });
  check_referenced_content();
  AttachmentNode& node = *nodes_[random_.below(nodes_.size())];
  if (!node.is_running()) return;
  node.disk()->set_full(random_.below(25) == 0);
  const std::map<std::string, Reference> references = references_at(node);
  const std::uint64_t action = random_.below(20);
  if (action < 3 || references.empty()) return upload(node);
  const auto& [slot, reference] = random_entry(references, random_);
  if (action < 13) return change_reference(node, slot, reference);
  if (action < 18) return void(read(node, reference));
  if (action < 19) {
    return node.with_space([&, &wanted = reference](auto& space) {
      (void)space.require(wanted, random_.below(4) > 0);
    });
  }
  damage(node, reference);
}

// A reference counts anywhere within a value.
Status AttachmentClients::store(MapRef root, const Reference& reference) {
  const std::string text = "[\"" + reference.to_string() + "\"]";
  const std::string slot = std::to_string(random_.below(reference_slots));
  contents_.at(reference).slots.insert(slot);
  return root.map("slots").reg(slot).set(random_.coin() ? Value(text) : Value::bytes(text));
}

void AttachmentClients::upload(AttachmentNode& node) {
  const bool is_repeated = !contents_.empty() && random_.below(4) == 0;
  const std::string bytes =
      is_repeated ? random_entry(contents_, random_).second.bytes : random_content(random_);
  Status added;
  Reference reference;
  node.with_space([&](attached::SpaceSync& space) {
    attached::Upload file(node.disk(), ++uploads_);
    (void)file.write(bytes);
    const Result<Reference> finished = file.finish();
    if (finished) reference = *finished;
    added = finished ? space.add(reference, file.name()) : Status(finished);
  });
  if (!added) return;
  contents_.try_emplace(reference, Content{bytes});
  cluster_.count("attachments uploaded", 1);
  (void)node.transact(
      [&](Transaction& transaction) { return store(transaction.root(), reference); });
}

// Copies, moves, removes or erases it.
void AttachmentClients::change_reference(AttachmentNode& node, const std::string& slot,
                                         const Reference& reference) {
  const std::uint64_t kind = random_.below(20);
  if (kind == 0) return erase(node, slot, reference);
  (void)node.transact([&](Transaction& transaction) -> Status {
    if (kind < 16) {
      if (Status removed = transaction.root().map("slots").remove(slot, Type::reg); !removed) {
        return removed;
      }
    }
    return kind < 8 ? Status() : store(transaction.root(), reference);
  });
}

void AttachmentClients::erase(AttachmentNode& node, const std::string& slot,
                              const Reference& reference) {
  const Path path = Path().map("slots").child(Type::reg, Value(slot));
  std::set<Reference> erased = {reference};
  node.with_space([&](attached::SpaceSync& space) {
    (void)space.holdings().read([&](const Document& document) {
      for (std::optional<std::string> page = ""; page && erases_former_references_;)
        page = attached::collect_former_references(document, path, *page, erased);
    });
  });
  for (const Reference& one : erased) {
    Content& content = contents_.at(one);
    content.may_be_lost = true;
    if (content.slots.contains(slot)) continue;
    cluster_.fail(Promise::durability,
                  "an erasure covers the unrelated " + attached::describe(one));
  }
  (void)node.transact([&](Transaction& transaction) -> Status {
    REJOIN_TRY(transaction.root().map("slots").remove(slot, Type::reg));
    return attached::mark_erased(transaction, erased, path);
  });
}

bool AttachmentClients::read(AttachmentNode& node, const Reference& reference) {
  bool is_read = false;
  node.with_space([&](attached::SpaceSync& space) {
    const Result<node::AttachmentStatus> status = space.status(reference, true);
    if (!status || !status->is_complete) return;
    const Result<std::string> bytes = attached::read_range(*node.disk(), reference, 0, SIZE_MAX);
    const Content& content = contents_.at(reference);
    is_read = bytes && *bytes == content.bytes;
    if (is_read) return cluster_.count("attachments read", 1);
    if (bytes || !content.was_damaged) {
      return cluster_.fail(Promise::state, node.machine().name() + " has a wrong copy of " +
                                               attached::describe(reference));
    }
    cluster_.count("damaged attachments found", 1);
    space.holdings().note_damage(reference, bytes.error());
  });
  return is_read;
}

void AttachmentClients::damage(AttachmentNode& node, const Reference& reference) {
  if (!is_intact_at(node, reference) || !has_other_keeper(node, reference)) return;
  contents_.at(reference).was_damaged = true;
  node.disk()->flip_bit(attached::file_name(reference), random_);
}

// ---- The checks ----

std::map<std::string, node::AttachmentReference> AttachmentClients::references_at(
    const AttachmentNode& node) {
  std::map<std::string, Reference> references;
  const MapView slots = node.machine().document(attachment_space).root().map("slots");
  for (const Child& slot : slots.children()) {
    attached::find_references(slots.reg(slot.name).get().value_or(Value()).contents(),
                              [&](const Reference& found) { references[slot.name] = found; });
  }
  return references;
}

bool AttachmentClients::is_intact_at(const AttachmentNode& node, const Reference& reference) const {
  if (!node.disk()->contains(attached::file_name(reference))) return false;
  return !contents_.at(reference).was_damaged ||
         attached::read_range(*node.disk(), reference, 0, SIZE_MAX).ok();
}

bool AttachmentClients::has_other_keeper(const AttachmentNode& node,
                                         const Reference& reference) const {
  return std::ranges::any_of(nodes_, [&](const auto& other) {
    return other.get() != &node && !other->rule().on_demand && is_intact_at(*other, reference);
  });
}

void AttachmentClients::check_referenced_content() {
  for (const auto& node : nodes_) {
    if (!node->is_running()) continue;
    for (const auto& [slot, reference] : references_at(*node)) {
      const auto has_it = [&, &wanted = reference](const auto& other) {
        return other->disk()->contains(attached::file_name(wanted));
      };
      const Content& content = contents_.at(reference);
      if (content.may_be_lost || content.was_damaged || std::ranges::any_of(nodes_, has_it))
        continue;
      cluster_.fail(Promise::durability, node->machine().name() + " refers to " +
                                             attached::describe(reference) + ", which no node has");
    }
  }
}

std::string AttachmentClients::unsettled() {
  check_referenced_content();
  const Document& first = nodes_.front()->machine().document(attachment_space);
  for (const auto& node : nodes_) {
    const Document& document = node->machine().document(attachment_space);
    if (!node->is_running() || document.clock_with_retired() != first.clock_with_retired()) {
      return node->machine().name() + " is not in sync in " + attachment_space;
    }
  }
  std::set<Reference> referenced;
  attached::collect_references(first, Path().map("slots"), referenced);
  for (const Child& entry : first.root().map(node::attachments_map).children()) {
    const Reference listed = attached::parse_file_name(entry.name).value_or(Reference());
    if (!referenced.contains(listed))
      return "the catalog still lists " + attached::describe(listed);
  }
  std::string wrong;
  for (const auto& node : nodes_) {
    if (std::string here = unsettled(*node, referenced); !here.empty()) {
      wrong = node->machine().name() + ' ' + here;
    }
  }
  return wrong;
}

std::string AttachmentClients::unsettled(AttachmentNode& node,
                                         const std::set<Reference>& referenced) {
  const auto is_required = [&](const Reference& reference) {
    return attached::read_entry(node.machine().document(attachment_space), reference).is_required;
  };
  std::string wrong;
  for (const Reference& reference : referenced) {
    Content& content = contents_.at(reference);
    const NodeIndex index = node.machine().index();
    if (content.may_be_lost) continue;
    if (content.final_readers.contains(index)) {
      if (is_required(reference) && !node.disk()->contains(attached::file_name(reference)))
        wrong = "has evicted the required " + attached::describe(reference);
      continue;
    }
    // A node that fetches everything must get it without being asked, and so must any node if it
    // is required.
    const bool may_ask = (node.rule().on_demand && !is_required(reference)) ||
                         content.was_damaged ||
                         node.disk()->contains(attached::file_name(reference));
    if (may_ask && read(node, reference)) {
      content.final_readers.insert(index);
    } else {
      wrong = "cannot read " + attached::describe(reference);
    }
  }
  const std::vector<std::string> neighbours = node.machine().neighbours();
  std::uint64_t bytes = 0;
  bool can_evict = false;
  for (std::string file : node.disk()->names()) {
    if (file == attached::schedule_file) continue;
    if (file.ends_with(attached::partial_suffix))
      file.resize(file.size() - attached::partial_suffix.size());
    const Reference reference = attached::parse_file_name(file).value_or(Reference());
    if (!referenced.contains(reference)) return "still stores " + attached::describe(reference);
    bytes += reference.size;
    if (is_required(reference)) continue;
    can_evict = can_evict || std::ranges::any_of(neighbours, [&](const std::string& name) {
                  const AttachmentNode& peer = *nodes_[cluster_.node_index(name)];
                  return !peer.rule().on_demand && is_intact_at(peer, reference);
                });
  }
  const bool is_overfull = node.rule().on_demand && bytes > node.rule().cache_bytes;
  return is_overfull && can_evict ? "has an overfull cache" : wrong;
}

}  // namespace rejoin::simulation
