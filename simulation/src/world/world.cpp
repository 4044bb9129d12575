#include "world/world.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "application/application.h"
#include "attachments/attachment_clients.h"
#include "fleet/fleet.h"
#include "host/paging.h"
#include "measure/goals.h"
#include "rejoin/crdt/clock_doubt.h"
#include "runs/counter_names.h"
#include "runs/exception_failure.h"
#include "wire/message.h"
#include "world/misuse.h"
#include "world/streams.h"

namespace rejoin::simulation {

namespace {

constexpr std::uint64_t steps_a_progress = 8'192;

}  // namespace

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

RunResult World::run() {
  if (has_own_workload_) {
    try {
      run_steps();
    } catch (...) {
      const auto [check, message] = current_exception_failure();
      fail(check, message);
    }
  } else {
    run_steps();
  }
  if (recorder_) {
    recorder_->read_last_commits([this](NodeIndex node, const std::string& space) {
      return hosts_[node]->up() ? &hosts_[node]->document(space) : nullptr;
    });
  }
  finish();
  return std::move(result_);
}

void World::run_steps() {
  for (auto& host : hosts_) {
    if (!members_.joins_later(host->index())) host->start();
  }
  members_.schedule();
  orchestrator_.start();
  workload_->start(*this);
  removable_.start();
  if (attachments_) attachments_->start();
  faults_->start();
  queue_.at(scenario_.duration, [this] { healing_.begin(); });
  const auto broken_off = [&] { return result_.steps >= steps_end_; };
  while (!failed() && !healing_.is_over() && !queue_.empty() && !broken_off()) step();
  if (!failed() && !healing_.is_over() && !broken_off())
    fail(Promise::rest, "the event queue is empty before the end of the run");
}

void World::moment(const std::string& text) {
  trace(text);
  if (recorder_) recorder_->moment(text);
}

void World::step() {
  const auto action = queue_.pop();
  if (place_ != nullptr) {
    place_->step = result_.steps + 1;
    place_->now = queue_.now();
  }
  const std::uint64_t misses = faults_->misses();
  action();
  ++result_.steps;
  // A deep check fills the caches, so it must come at the same step if the faults are planned.
  const bool is_counted = faults_->misses() == misses;
  if (is_counted && (result_.steps - misses) % scenario_.deep_check_every == 0 && !failed()) {
    checks_.look(false);
    for (const auto& host : hosts_) host->trim_after_check();
  }
  if (place_ != nullptr) place_->messages = network_->counters().sent;
  if (progress_ && result_.steps % steps_a_progress == 0) progress_(now());
  const auto asked = std::max<std::uint64_t>(result_.commits, result_.client_steps.size()) +
                     (application_ != nullptr ? application_->activity() : 0);
  if (step_limit_->is_passed(result_.steps, now(), asked)) {
    fail(Promise::rest, step_limit_->why(*this, result_.steps, asked));
  }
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

void World::answered(Host& host, const node::RightsAnswers::Answer& answer) {
  const auto describe = [&] {
    return host.name() + ' ' + answer.space + ' ' + answer.counter.to_string();
  };
  if (!answer.committed.ok()) {
    if (answer.committed.error().code == ErrorCode::busy) return;  // tried again
    fail(Promise::accepted_writes, describe() + ": the answer to a rights request was rejected: " +
                                       answer.committed.error().to_string());
    return;
  }
  const node::Committed& committed = *answer.committed;
  if (committed.event == nullptr || answer.given <= 0) {
    fail(Promise::accepted_writes, describe() + " was answered without granting rights");
    return;
  }
  note_commit(host, answer.space, *committed.event);
  if (recorder_) recorder_->committed(host.index(), answer.space, *committed.event);
  count("requests for rights answered", 1);
  trace("answer " + describe() + ' ' + committed.event->id().to_string() + ' ' +
        std::to_string(answer.given));
  Clock before = committed.clock;
  before.join(host.document(answer.space).retired());
  before.set(committed.event->writer(), committed.event->first() - 1);
  workload_->answered(host.index(), answer.space, answer.counter, *committed.event, before);
}

void World::sending(Host& from, NodeIndex to, const node::Send& send) {
  healing_.overhear(from.index(), to, send);
  if (fleet_ != nullptr) fleet_->note_send(from, to, send);
  auto known = std::find_if(sent_kinds_.begin(), sent_kinds_.end(),
                            [&](const auto& sent) { return sent.first == send.kind; });
  if (known == sent_kinds_.end()) known = sent_kinds_.insert(known, {send.kind, 0});
  ++known->second;
}

void World::expired(Host&) {
  count("entries expired", 1);
  healing_.restart_deadline();
}

// With a copy of a disk its ids may go over to another node, but two never write under one.
void World::writes_as(Host& host, const std::string& space, const ReplicaId& replica) {
  const auto [found, is_new] =
      writers_.try_emplace(replica, Writer{host.index(), space, host.disks_lost()});
  const Host& former = *hosts_[found->second.host];
  const bool is_free = !former.up() || former.document(space).self() != replica;
  if (clones_.any_copied() && is_free) found->second.host = host.index();
  if (!is_new && (found->second.host != host.index() || found->second.space != space)) {
    fail(Promise::invariants, host.name() + " took the replica ID " + replica.short_name() +
                                  " in " + space + ", which is in use elsewhere");
  }
}

void World::crash(NodeIndex node, bool keep_disk) {
  Host& host = *hosts_[node];
  std::map<std::string, Sequence> written;
  for (const auto& [name, view] : host.spaces()) {
    written[name] = host.document(name).clock_with_retired().get(view.writer);
  }
  const std::uint64_t betrayals = host.disk_betrayals();
  if (fleet_ != nullptr) fleet_->note_crash(host);
  if (attachments_) attachments_->crashed(node, keep_disk);
  host.crash(keep_disk);
  note_losses(host);
  network_->crash(node);
  connections_.process_ended(node);
  workload_->crashed(node);
  if (keep_disk) {
    check_disk(host, betrayals);
  } else {
    workload_->disk_lost(node);
  }
  for (const auto& space : services_->spaces) {
    if (!space.durable) continue;
    const Host::SpaceView& view = host.space(space.name);
    const auto writer = writers_.find(view.writer);
    if (writer == writers_.end() || writer->second.host != node) continue;  // of a copied disk
    const Sequence on_disk = view.ever_on_disk.get(view.writer);
    const Sequence kept = std::max(on_disk, view.sent_early.get(view.writer));
    if (kept > on_disk) {  // they survive if they have reached a peer
      count("writes sent before a crash undid them", kept - on_disk);
      workload_->disk_lost(node);
    }
    if (written[space.name] <= kept) continue;
    checks_.forget(space.name);
    count("writes lost in crashes", written[space.name] - kept);
    if (is_of_workload(space.name)) workload_->lost(node, space.name, view.writer, kept);
  }
}

void World::restart(NodeIndex node) {
  if (is_gone(node)) return;
  Host& host = *hosts_[node];
  const std::uint64_t betrayals = host.disk_betrayals();
  network_->disconnect(node);  // the new process needs new connections
  if (meter_) meter_->cuts().look_soon();
  const bool started = host.start();
  if (failed()) return;
  check_disk(host, betrayals);
  if (!started) {
    queue_.after(std::chrono::milliseconds(500), [this, node] {
      if (!failed() && !hosts_[node]->up()) restart(node);
    });
    return;
  }
  for (const auto& space : services_->spaces) checks_.certify(host, space.name);
  if (!failed()) workload_->restarted(node);
  if (!failed() && attachments_) attachments_->node(node).start();
}

void World::check_disk(Host& host, std::uint64_t betrayals_before) {
  if (host.disk_betrayals() == betrayals_before) return;
  note_losses(host);
  workload_->disk_lost(host.index());
}

// What an operator does who sees that the node cannot write any more.
void World::store_damaged(Host& host) {
  count("damage found while writing", 1);
  healing_.restart_deadline();
  queue_.after(Duration(0), [this, node = host.index()] {
    if (!hosts_[node]->up()) return;
    crash(node, true);
    if (!failed()) restart(node);
    if (!failed()) healing_.note_late_damage();
  });
}

void World::clock_moved(Host& host, const std::string& space) {
  const Clock& clock = host.document(space).clock_with_retired();
  const Clock& before = host.space(space).clock;
  if (!clock.includes(before)) {
    fail(Promise::clocks, host.name() + "'s clock of " + space + " regressed from " +
                              before.to_string() + " to " + clock.to_string());
    return;
  }
  checks_.certify(host, space);
  const Clock news = clock.beyond(before);
  checks_.check_origins(host, space, news);
  if (meter_) meter_->clock_moved(host, news);
  if (trace_.enabled()) {
    trace("state " + host.name() + ' ' + space + ' ' + brief(clock.fingerprint()) + ' ' +
          host.document(space).hash().to_string());
  }
  if (failed()) return;
  if (is_of_workload(space)) workload_->changed(host.index(), space);
  healing_.clock_moved();
}

bool World::is_durable(const std::string& space) const {
  const auto& all = services_->spaces;
  return std::any_of(all.begin(), all.end(), [&](const auto& declared) {
    return declared.name == space && declared.durable;
  });
}

void World::history(Host& host, const node::HistoryMessage& message) {
  if (fleet_ != nullptr) fleet_->note_history(host, message);
}

void World::attachment(Host& host, const node::AttachmentMessage& message) {
  if (attachments_) attachments_->node(host.index()).receive(message);
}

void World::notice(Host& host, const node::Notice& notice) {
  if (attachments_ && notice.space == attachment_space) {
    for (const Path& path : notice.paths) attachments_->node(host.index()).changed(path);
  }
  if (fleet_ != nullptr && !fleet_->note(host, notice)) return;
  using Kind = node::Notice::Kind;
  const auto describe = [&](const char* what) {
    return host.name() + ' ' + what + (notice.peer.empty() ? "" : " (peer " + notice.peer + ")") +
           (notice.space.empty() ? "" : " in " + notice.space) + ": " + notice.detail;
  };
  switch (notice.kind) {
    case Kind::divergence:
      fail(Promise::certificate, describe("detected a divergence"));
      break;
    case Kind::repaired:
      fail(Promise::certificate, describe("repaired its state"));
      break;
    case Kind::malformed_message:
      if (!network_->corrupts())
        fail(Promise::good_faith, describe("received a malformed message"));
      break;
    case Kind::rejected:
      if (!network_->corrupts() && !connections_.may_reject(host, notice.peer)) {
        fail(Promise::good_faith, describe("was rejected"));
      }
      break;
    case Kind::clock_ahead:
      count("clocks noticed ahead", 1);
      break;
    case Kind::storage_failed:
      trace("storage_failed " + host.name() + ' ' + notice.detail);
      count("storage failures noticed", 1);
      break;
    case Kind::peer_up:
      count("peers up", 1);
      break;
    case Kind::peer_down:
      count("peers down", 1);
      break;
    case Kind::member_suspected:
      count("members suspected", 1);
      break;
    case Kind::member_dead:
      count("members dead", 1);
      break;
    case Kind::member_alive:
      count("members alive after all", 1);
      break;
    case Kind::disk_copied:
      count("copied disks noticed", 1);
      break;
    case Kind::never_matches:
      fail(Promise::good_faith, describe("reports digests that never match"));
      break;
    case Kind::name_doubled:
      count("duplicate names reported", 1);
      if (clones_.was_shared(notice.peer)) break;
      fail(Promise::good_faith, describe("mistakes one peer for two processes with the same name"));
      break;
    case Kind::space_opened:
      count("spaces found at peers", 1);
      break;
    case Kind::clock_right:
    case Kind::replica_id_changed:
    case Kind::changed:
    case Kind::progress:
      break;
  }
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

std::vector<std::string> World::durable_at(NodeIndex node, const std::string& space,
                                           const Dot& dot) {
  Host& host = running_host(node, "durable_at");
  host.wake(space);
  auto peers = host.core().durable_at(space, dot);
  for (const auto& peer : peers) {
    const auto had_it = [&](const Host& there) {
      return there.space(space).ever_on_disk.includes(dot);
    };
    if (is_durable(space) && !clones_.any_named(peer, had_it)) {
      fail(Promise::receipt, host.name() + " reported that " + dot.to_string() + " in " + space +
                                 " is durable at " + peer + ", whose disk never had it");
    }
  }
  // Workloads identify hosts by name.
  std::erase_if(peers, [&](const std::string& peer) { return clones_.was_shared(peer); });
  return peers;
}

bool World::is_gone(NodeIndex node) const {
  return members_.has_left(node) || (fleet_ != nullptr && fleet_->is_switched_off(node));
}

std::vector<Host*> World::all_hosts() const {
  std::vector<Host*> all;
  for (const auto& host : hosts_) {
    if (!is_gone(host->index())) all.push_back(host.get());
  }
  return all;
}

void World::finish() {
  if (application_ != nullptr) std::exchange(application_, nullptr)->stop();
  result_.losses = commits_.losses(all_hosts());
  for (const Loss& loss : result_.losses) count("acknowledged commits lost", loss.acknowledged);
  if (meter_) {
    measured_ = meter_->finish(all_hosts());
    const std::string missed = healing_.is_over() ? missed_goals(scenario_, measured_) : "";
    if (!missed.empty()) fail(Promise::goal, missed);
  }
  result_.ok = !failed();
  if (recorder_) recorder_->finish();
  result_.simulated = queue_.now();
  result_.trace_hash = trace_.hash();
  const NetworkCounters& network = network_->counters();
  result_.messages = network.sent;
  result_.bytes = network.bytes;
  result_.delivered = network.delivered;
  result_.lost = network.lost;
  result_.duplicated = network.duplicated;
  result_.corrupted = network.corrupted;
  result_.faults = faults_->counts();
  result_.struck = faults_->struck();
  node::CoreCounters sum;
  for (const auto& host : hosts_) {
    add(sum, host->past_counters());
    if (host->up()) add(sum, host->core().counters());
  }
  for (const auto& [name, member] : counter_names) result_.counts[name] += sum.*member;
  result_.counts["connections found silent"] += network.reconnected;
  for (const auto& [kind, times] : sent_kinds_) {
    result_.counts["message " + std::string(kind)] += times;
  }
}

}  // namespace rejoin::simulation
