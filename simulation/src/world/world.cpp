#include "world/world.h"

#include <algorithm>
#include <exception>

#include "host/paging.h"
#include "rejoin/crdt/clock_doubt.h"
#include "timeline/streams.h"
#include "world/misuse.h"

namespace rejoin::simulation {

World::World(const Scenario& scenario, const RunOptions& options)
    : scenario_(scenario),
      has_own_workload_(options.workload != nullptr),
      place_(options.place),
      random_(options.seed),
      workload_random_(random_.fork(for_workload)),
      recorder_(options.recording == nullptr
                    ? nullptr
                    : std::make_unique<Recorder>(*options.recording, scenario.nodes, queue_,
                                                 options.recorded)),
      trace_(options.trace, options.hash_trace, recorder_.get()) {
  result_.seed = options.seed;
}

Network& World::make_network(Endpoints& endpoints) {
  network_ = std::make_unique<Network>(scenario_, random_, queue_, schedule_, trace_, endpoints);
  return *network_;
}

bool World::begin_step(std::uint64_t client, std::uint64_t step) {
  workload_random_ = random_.fork(for_workload).fork(client).fork(step);
  if (!scenario_.workload.takes_step(client, step)) return false;
  if (step > 0) {
    result_.client_steps.push_back({client, step});
    if (place_ != nullptr) {
      place_->last_client_step = {client, step};
      ++place_->client_steps;
    }
  }
  return true;
}

// The highest of one draw for each node (rendezvous hashing).
NodeIndex World::draw_node() {
  const Random drawn(workload_random_.next());
  NodeIndex highest = 0;
  std::uint64_t best = 0;
  for (NodeIndex i = 0; i < hosts_.size(); ++i) {
    const std::uint64_t mine = drawn.fork(label_of(hosts_[i]->name())).next();
    if (mine < best) continue;
    best = mine;
    highest = i;
  }
  return highest;
}

NodeIndex World::node_index(const std::string& name) const {
  const auto found = services_->index_of.find(name);
  if (found == services_->index_of.end()) throw NoSuchNode("there is no node \"" + name + '"');
  return found->second;
}

void World::throw_misuse(NodeIndex node, const char* call) const {
  if (node >= hosts_.size()) {
    throw NoSuchNode("there is no node with index " + std::to_string(node) +
                     "; Cluster::node_count() is " + std::to_string(hosts_.size()));
  }
  throw NodeIsDown(std::string("Cluster::") + call + "() was called for " + node_name(node) +
                   ", which is down; check Cluster::reachable() first");
}

void World::moment(const std::string& text) {
  trace(text);
  if (recorder_) recorder_->moment(text);
}

void World::fail(Promise promise, const std::string& what) {
  if (failed()) return;
  result_.promise = promise;
  result_.failure = what.empty() ? "a check failed" : what;
  result_.failed_at = queue_.now();
  trace("FAILED " + what);
}

void World::fail(const std::string& check, const std::string& what) {
  if (failed()) return;
  fail(Promise::workload, what);
  result_.check = check;
}

void World::check(PropertyKind kind, const std::string& name, bool holds,
                  const std::string& detail) {
  if (failed()) return;
  PropertyCounts& counts = result_.properties.try_emplace(name, PropertyCounts{kind}).first->second;
  ++counts.checks;
  if (holds) ++counts.held;
  if (!holds && kind != PropertyKind::sometimes) fail(name, detail.empty() ? name : detail);
}

void World::narrate(std::optional<NodeIndex> node, const std::string& line) {
  if (node) host_at(*node);
  trace(line);
  if (!recorder_ || !recorder_->is_in_part()) return;
  recorder_->mark(Recording::MarkKind::application, node.value_or(Recording::no_node), line);
}

Result<node::Committed> World::transact(NodeIndex node, const std::string& space,
                                        const std::string& author,
                                        const std::function<Status(Transaction&)>& write) {
  bool is_rejected_by_callback = false;
  std::exception_ptr thrown;  // it is thrown again once the host has ended the transaction
  const auto guarded_write = [&](Transaction& transaction) -> Status {
    try {
      Status status = write(transaction);
      is_rejected_by_callback = !status.ok();
      return status;
    } catch (const LoadError&) {
      throw;
    } catch (...) {
      thrown = std::current_exception();
      return make_error(ErrorCode::invalid_argument, "the transaction threw an exception");
    }
  };
  Host& host = running_host(node, "transact");
  auto committed = has_own_workload_ ? host.transact(space, author, guarded_write)
                                     : host.transact(space, author, write);
  if (thrown) std::rethrow_exception(thrown);
  if (committed.ok() && committed->event != nullptr) {
    note_commit(*hosts_[node], space, *committed->event);
  }
  if (!committed.ok() && committed.error().code == ErrorCode::busy && !is_rejected_by_callback) {
    count("commits refused as busy", 1);
    const bool refuses_ttls = !ttl_correction(hosts_[node]->document(space).root());
    if (!hosts_[node]->is_writing() && !refuses_ttls) {
      fail(Promise::accepted_writes, node_name(node) + " is busy, although its disk is idle");
    }
  }
  return committed;
}

void World::note_commit(const Host& host, const std::string& space, const Event& event) {
  ++result_.commits;
  commits_.add(host, space, is_durable(space), event, now());
  if (meter_) meter_->committed(host, space, event);
}

void World::note_losses(const Host& host) {
  commits_.crashed(host, all_hosts(), now());
  if (meter_) meter_->crashed();
}

void World::answer_requests(NodeIndex node, const std::string& space,
                            const node::AnswerRule& rule) {
  if (auto status = running_host(node, "answer_requests").answer_requests(space, rule); !status.ok()) {
    fail(Promise::accepted_writes,
         hosts_[node]->name() + " cannot answer requests: " + status.error().to_string());
  }
}

bool World::is_durable(const std::string& space) const {
  const auto& all = services_->spaces;
  return std::any_of(all.begin(), all.end(), [&](const auto& declared) {
    return declared.name == space && declared.durable;
  });
}

bool World::durable_here(NodeIndex node, const std::string& space, const Dot& dot) {
  Host& host = running_host(node, "durable_here");
  host.wake(space);
  if (!host.is_durable(space, dot)) return false;
  if (is_durable(space) && !host.space(space).on_disk.includes(dot)) {
    fail(Promise::receipt, host.name() + " reported that " + dot.to_string() + " in " + space +
                               " is durable there, but a power loss now would lose it");
  }
  return true;
}

std::vector<Host*> World::all_hosts() const {
  std::vector<Host*> all;
  for (const auto& host : hosts_) {
    if (!is_gone(host->index())) all.push_back(host.get());
  }
  return all;
}

}  // namespace rejoin::simulation
