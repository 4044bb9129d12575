#include "runner/runner.h"

#include <algorithm>
#include <utility>

#include "measure/goals.h"
#include "wire/message.h"
#include "wording/counter_names.h"
#include "wording/exception_failure.h"

namespace rejoin::simulation {

namespace {

constexpr std::uint64_t steps_a_progress = 8'192;

}  // namespace

RunResult Runner::run() {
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

void Runner::run_steps() {
  for (auto& host : hosts_) {
    if (!members_.joins_later(host->index())) host->start();
  }
  members_.schedule();
  orchestrator_.start();
  workload_->start(*this);
  removable_.start();
  if (attachments_) attachments_->start();
  faults_.start();
  queue_.at(scenario_.duration, [this] { healing_.begin(); });
  const auto broken_off = [&] { return result_.steps >= steps_end_; };
  while (!failed() && !healing_.is_over() && !queue_.empty() && !broken_off()) step();
  if (!failed() && !healing_.is_over() && !broken_off())
    fail(Promise::rest, "the event queue is empty before the end of the run");
}

void Runner::step() {
  const auto action = queue_.pop();
  if (place_ != nullptr) {
    place_->step = result_.steps + 1;
    place_->now = queue_.now();
  }
  const std::uint64_t misses = faults_.misses();
  action();
  ++result_.steps;
  // A deep check fills the caches, so it must come at the same step if the faults are planned.
  const bool is_counted = faults_.misses() == misses;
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

void Runner::answered(Host& host, const node::RightsAnswers::Answer& answer) {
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

void Runner::sending(Host& from, NodeIndex to, const node::Send& send) {
  healing_.overhear(from.index(), to, send);
  if (fleet_ != nullptr) fleet_->note_send(from, to, send);
  auto known = std::find_if(sent_kinds_.begin(), sent_kinds_.end(),
                            [&](const auto& sent) { return sent.first == send.kind; });
  if (known == sent_kinds_.end()) known = sent_kinds_.insert(known, {send.kind, 0});
  ++known->second;
}

void Runner::expired(Host&) {
  count("entries expired", 1);
  healing_.restart_deadline();
}

// With a copy of a disk its ids may go over to another node, but two never write under one.
void Runner::writes_as(Host& host, const std::string& space, const ReplicaId& replica) {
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

void Runner::crash(NodeIndex node, bool keep_disk) {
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

void Runner::restart(NodeIndex node) {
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

void Runner::check_disk(Host& host, std::uint64_t betrayals_before) {
  if (host.disk_betrayals() == betrayals_before) return;
  note_losses(host);
  workload_->disk_lost(host.index());
}

// What an operator does who sees that the node cannot write any more.
void Runner::store_damaged(Host& host) {
  count("damage found while writing", 1);
  healing_.restart_deadline();
  queue_.after(Duration(0), [this, node = host.index()] {
    if (!hosts_[node]->up()) return;
    crash(node, true);
    if (!failed()) restart(node);
    if (!failed()) healing_.note_late_damage();
  });
}

void Runner::clock_moved(Host& host, const std::string& space) {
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

void Runner::history(Host& host, const node::HistoryMessage& message) {
  if (fleet_ != nullptr) fleet_->note_history(host, message);
}

void Runner::attachment(Host& host, const node::AttachmentMessage& message) {
  if (attachments_) attachments_->node(host.index()).receive(message);
}

void Runner::notice(Host& host, const node::Notice& notice) {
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

std::vector<std::string> Runner::durable_at(NodeIndex node, const std::string& space,
                                            const Dot& dot) {
  Host& host = running_host(node, "durable_at");
  host.wake(space);
  auto peers = host.core().durable_at(space, dot);
  for (const auto& peer : peers) {
    const auto had_it = [&](const Host& there) {
      return there.space(space).ever_on_disk.includes(dot);
    };
    if (is_durable(space) && !clones_.any_named(peer, had_it)) {
      std::string what = host.name() + " reported that " + dot.to_string() + " in " + space;
      what.append(" is durable at ").append(peer).append(", whose disk never had it");
      fail(Promise::receipt, what);
    }
  }
  // Workloads identify hosts by name.
  std::erase_if(peers, [&](const std::string& peer) { return clones_.was_shared(peer); });
  return peers;
}

bool Runner::is_gone(NodeIndex node) const {
  return members_.has_left(node) || (fleet_ != nullptr && fleet_->is_switched_off(node));
}

void Runner::finish() {
  healing_.hooks.heal_application = nullptr;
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
  result_.faults = faults_.counts();
  result_.struck = faults_.struck();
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
