#include "hosts/host.h"

#include <algorithm>
#include <utility>

#include "config/startup.h"
#include "disks/make_disk.h"
#include "host/hosting.h"
#include "scenario/knobs.h"
#include "wording/counter_names.h"

namespace rejoin::simulation {

namespace {

constexpr std::size_t held_messages_max = 1000;  // as many as a socket would queue
constexpr std::uint64_t slow_sync_factor = 100;

std::string durable_words(const std::map<std::string, Clock>& clocks) {
  std::string words;
  for (const auto& [space, clock] : clocks) {
    words += (words.empty() ? "durable: " : "; ") + space + ' ' + clock.to_string();
  }
  return words;
}

}  // namespace

Host::Host(NodeIndex index, HostOptions options, HostServices& services, Random random)
    : index_(index),
      options_(std::move(options)),
      services_(services),
      random_(random),
      disk_luck_(random),
      disk_(make_disk(options_.disk.store, options_.disk,
                      [this] { return disk_luck_.at(services_.queue.now()); })) {
  sync_median_ = random_.draw(options_.disk.sync);
  wall_skew_ = options_.wall_skew;
  options_.core.badge = complete(options_.core.badge.value_or(node::Badge{}));
  boot_ = Duration(static_cast<std::int64_t>(random_.between(0, 1'000'000'000)));
  for (const auto& space : services_.spaces) {
    if (!space.is_at(index_)) continue;
    declared_.push_back(space);
    spaces_[space.name];
  }
}

Duration Host::clock_error() const {
  return wall_skew_ + services_.queue.now() * options_.drift_ppm / 1'000'000;
}

node::Now Host::local_now() const {
  const std::int64_t now = services_.queue.now().count();
  const std::int64_t run = now + now * options_.drift_ppm / 1'000'000;
  node::Now local;
  local.monotonic = boot_ + Duration(run);
  local.wall_millis = static_cast<std::uint64_t>((epoch_micros + run + wall_skew_.count()) / 1'000);
  return local;
}

// The earliest virtual time at which the local clock shows `monotonic`.
Duration Host::virtual_time_of(Duration monotonic) const {
  const std::int64_t run = (monotonic - boot_).count();
  std::int64_t at = run - run * options_.drift_ppm / (1'000'000 + options_.drift_ppm);
  while (at + at * options_.drift_ppm / 1'000'000 < run) ++at;
  return Duration(at);
}

void Host::trace(const std::string& text) {
  if (services_.trace.enabled()) services_.trace.line(services_.queue.now(), text);
}

void Host::mark(Recording::MarkKind kind, const std::string& text) {
  if (Recorder* recorder = services_.trace.recorder()) recorder->mark(kind, index_, text);
}

bool Host::start() {
  const auto cache = std::make_shared<CellCache>(options_.core.cache);
  std::size_t returned = 0;
  const auto load = [&] { return load_all(cache, returned); };
  auto stored = load();
  const auto disk_fails = [&] {
    if (stored.ok()) return false;
    const ErrorCode code = stored.error().code;
    const bool refuses = code == ErrorCode::io || code == ErrorCode::disk_full;
    return (refuses && disk_->has(DiskFault::refuses_writes)) ||
           (code == ErrorCode::io && disk_->has(DiskFault::unreadable));
  };
  while (!disk_fails() && judge(stored, false)) stored = load();
  if (disk_fails()) {
    trace("no_start " + name());
    mark(Recording::MarkKind::disk, "cannot start: " + stored.error().message);
    services_.observer.count("starts refused by the disk", 1);
    return false;
  }
  if (!stored.ok()) return true;
  keeps_unacknowledged_ = false;  // it is shown from now on, and was made safe before
  disk_->found_whole();
  for (auto& [space_name, space] : spaces_) space.clock = space.on_disk;
  times_.restart_from(last_time_on_disk_);
  ++life_;
  node::CoreOptions options = options_.core;
  Random ids = random_.fork(life_);
  for (auto& word : options.random_seed) word = ids.next();
  if (services_.make_process) {
    process_ = services_.make_process(*this, std::move(options));
    core_ = process_->core();
  } else {
    core_ = std::make_shared<node::Core>(std::move(options), local_now());
  }
  cache_ = cache;
  core_->use_store({disk_->cell_store(), cache_});
  if (lends()) lend_spaces();
  limit_loads(false);  // as in a real node, while it replays its log
  answers_ = {};
  timer_at_ = Duration::max();

  const bool uncertain = disk_->uncertain();
  std::ranges::stable_partition(*stored, node::is_system_space, &node::StoredSpace::name);
  for (auto& space : *stored) {
    const std::string space_name = space.name;
    if (spaces_.contains(space_name)) spaces_.at(space_name).loaded = space.document.hash();
    if (has_new_image_) borrowed_.insert(space.replica);
    if (std::cmp_greater_equal(&space - stored->data(), returned)) {
      dormant_[space_name] = std::make_shared<Document>(std::move(space.document));
      continue;
    }
    if (auto status = core_->open_space(std::move(space), local_now()); !status.ok()) {
      services_.observer.broken(Promise::durability, name() + " cannot open its stored space " +
                                                         space_name + ": " +
                                                         status.error().to_string());
      return true;
    }
  }
  has_new_image_ = false;
  Status opened = core_->open_catalog(uncertain, local_now());
  std::erase_if(dormant_, [&](const auto& space) { return core_->is_awake(space.first); });
  for (const auto& space : declared_) {
    const bool is_skipped = !options_.core.carried.empty() || dormant_.contains(space.name);
    if (!opened.ok() || is_skipped || space.name == node::members_space) continue;
    opened = core_->open_space(space.name, {space.durable}, local_now());
  }
  const bool has_member_list =
      std::ranges::count(services_.spaces, node::members_space, &Workload::Space::name) > 0;
  if (opened.ok() && has_member_list) {
    opened = node::open_member_list(*core_, true, {}, local_now());
  }
  if (!opened.ok()) {
    services_.observer.broken(Promise::invariants,
                              name() + " cannot open a new space: " + opened.error().to_string());
    return true;
  }
  trace("start " + name() + (uncertain ? " uncertain" : ""));
  if (Recorder* recorder = services_.trace.recorder()) {
    recorder->end(Recording::SpanKind::down, {index_});
    if (has_small_cache(options_.core)) recorder->note_small_cache(index_);
    mark(Recording::MarkKind::start,
         uncertain ? "starts; its last writes may not have reached the disk" : "starts");
  }
  for (auto& [space_name, space] : spaces_) find_document(space_name, space);
  node::join_cluster(*core_, "sim://" + member_name(), local_now());
  if (process_) process_->start();
  pump();
  return true;
}

void Host::declare(const Workload::Space& space) {
  declared_.push_back(space);
  spaces_[space.name];
  if (unacknowledged_ && space.durable) unacknowledged_->clocks[space.name];
}

void Host::find_document(const std::string& name, SpaceView& space) {
  if (space.document != nullptr || !core_->is_awake(name)) return;
  space.document = &core_->document(name);
  if (services_.trace.recorder() != nullptr || has_small_cache(options_.core)) {
    core_->track_changes(name, true);
  }
}

bool Host::has_all_spaces() const {
  return std::ranges::all_of(declared_, [&](const auto& space) {
    return core_->is_awake(space.name) || dormant_.contains(space.name);
  });
}

void Host::crash(bool keep_disk) {
  if (process_) std::exchange(process_, nullptr)->crash();
  ++life_;
  const bool lied = disk_->has(DiskFault::lies);
  const auto left = disk_->crash(writing_ ? writing_->batch.get() : nullptr);
  if (left == Disk::Left::and_under_way) note_durable(*writing_);
  if (left == Disk::Left::to_be_found_out && keep_disk) {
    auto found = disk_->look();
    judge(found, lied);
  }
  writing_.reset();
  unacknowledged_.reset();
  write_done_while_paused_ = false;
  if (Recorder* recorder = services_.trace.recorder()) {
    if (paused_ && pause_recorded_) recorder->end(Recording::SpanKind::paused, {index_});
    recorder->begin(Recording::SpanKind::down, {index_}, !keep_disk);
  }
  paused_ = false;
  held_.clear();
  held_loads_.clear();
  add(past_counters_, core_->counters());
  dormant_.clear();
  space_locks_.clear();
  uncollected_.clear();
  core_.reset();
  if (!keep_disk) lose_disk();
  times_.restart_from(last_time_on_disk_);
  for (auto& [name, space] : spaces_) {
    space.clock = space.on_disk;
    space.retired.reset();
    space.document = nullptr;
    space.next_expiry.reset();
  }
  trace(std::string(keep_disk ? "crash " : "disk_loss ") + name());
}

void Host::lose_disk() {
  disk_->wipe();
  ++disks_lost_;
  for (auto& [name, space] : spaces_) space.on_disk = Clock();
  forget_badge();
  options_.core.clock_record.reset();
  last_time_on_disk_ = HybridTime();
}

void Host::become(const std::string& member) {
  lose_disk();
  options_.core.name = member;
  services_.index_of[member] = index_;
  services_.network.unplug(index_);
}

void Host::pause(bool recorded) {
  paused_ = true;
  pause_recorded_ = recorded;
  if (Recorder* recorder = services_.trace.recorder(); recorder != nullptr && recorded) {
    recorder->begin(Recording::SpanKind::paused, {index_});
  }
  trace("pause " + name());
}

void Host::resume() {
  paused_ = false;
  trace("resume " + name());
  if (Recorder* recorder = services_.trace.recorder(); recorder != nullptr && pause_recorded_) {
    recorder->end(Recording::SpanKind::paused, {index_});
  }
  if (write_done_while_paused_) {
    write_done_while_paused_ = false;
    finish_writing();
  }
  for (node::Load& load : std::exchange(held_loads_, {})) finish_load(std::move(load));
  std::deque<Waiting> held;
  held.swap(held_);
  for (auto& message : held) {
    core_->receive(message.from, message.bytes, local_now());
    pump();
  }
  core_->tick(local_now());
  pump();
}

bool Host::receive(const std::string& from, std::string bytes) {
  if (!up()) return false;
  if (paused_) {
    if (held_.size() >= held_messages_max) return false;
    held_.push_back({from, std::move(bytes)});
    return true;
  }
  give_input([&] { core_->receive(from, bytes, local_now()); });
  pump();
  return true;
}

Result<node::Committed> Host::transact(const std::string& space, const std::string& author,
                                       const std::function<Status(Transaction&)>& write) {
  limit_loads(true);
  const bool is_lent = lends() && !node::is_system_space(space);
  auto committed = is_lent ? transact_in_lease(space, author, write)
                           : core_->transact(space, author, {}, write, local_now());
  limit_loads(false);
  if (committed.ok() && committed->event != nullptr) {
    check_write(space, *committed->event);
    record_commit(space, *committed->event);
  }
  // Until then, other inputs find the commit in its lease.
  pump_soon(is_lent ? std::chrono::milliseconds(1) : Duration(0));
  return committed;
}

void Host::record_commit(const std::string& space, const Event& event) {
  if (services_.trace.enabled())
    trace("commit " + name() + ' ' + space + ' ' + event.id().to_string());
  if (Recorder* recorder = services_.trace.recorder()) recorder->committed(index_, space, event);
}

void Host::pump_soon(Duration delay) {
  services_.queue.after(delay, [this, life = life_] {
    if (life == life_ && !paused_) pump();
  });
}

bool Host::take_out(const std::string& member) {
  const bool done = core_->remove_member(member, "operator", local_now()).ok();
  if (done) pump();
  return done;
}

void Host::doubt(const std::string& peer) {
  if (!up() || paused_) return;
  core_->doubt(peer, local_now());
  pump();
}

void Host::set_room(std::size_t bytes) {
  room_ = bytes;
  if (up()) core_->set_room(bytes);
}

bool Host::accepts_key_of(const Host& peer) const {
  return options_.has_key == peer.options_.has_key &&
         (options_.keys.empty() || options_.keys.contains(peer.member_name()));
}

void Host::free_idle_memory() {
  while (up() && !paused_ && core_->pack_idle() > 0) {
  }
}

void Host::meet(const std::string& peer) {
  options_.core.peers.push_back(peer);
  if (!up()) return;
  core_->add_peer(peer, local_now());
  if (!paused_) pump();
}

Status Host::answer_requests(const std::string& space, const node::AnswerRule& rule) {
  wake(space);
  return answers_.add(space, rule);
}

// True when something was written.
bool Host::answer_requests() {
  const auto answers = answers_.run(
      *core_, [&](const std::string& space, const std::function<Status(Transaction&)>& write) {
        return core_->transact(space, {}, {}, write, local_now());
      });
  bool any = false;
  for (const auto& answer : answers) {
    if (answer.committed.ok() && answer.committed->event != nullptr) {
      check_write(answer.space, *answer.committed->event);
    }
    services_.observer.answered(*this, answer);
    any |= answer.committed.ok();
  }
  return any;
}

// Everything the core wants after an input. The observer hears of changes last, when the core is at
// rest, and may call back (transact) then.
void Host::pump() {
  if (process_) process_->collect();
  if (lends() || process_) collect_leases();
  Duration deadline = pump_once();
  while (answer_requests()) deadline = pump_once();
  set_timer(deadline);
  if (lends()) release_spaces();
  look_for_changes();
}

void Host::limit_loads(bool is_limited) const {
  cache_->loaded_bytes = 0;
  cache_->load_bytes_max = is_limited ? options_.core.cache.load_bytes_max : SIZE_MAX;
}

void Host::trim_after_check() {
  if (up() && !paused_ && options_.core.memory_max != 0) pump();
}

void Host::check_memory() {
  const node::CoreOptions& options = core_->options();
  if (options.memory_max == 0) return;
  std::size_t bytes = core_->accounted_bytes() + options.cache.load_bytes_max;
  // These documents exist only for the checks, but share the cache.
  for (const auto& [space, document] : dormant_) {
    if (is_paged(*document)) bytes -= std::min(bytes, resident_bytes(*document));
  }
  if (bytes <= options.memory_max) return;
  services_.observer.broken(Promise::invariants, name() + " may need " + std::to_string(bytes) +
                                                     " bytes of memory, but its memory_max is " +
                                                     std::to_string(options.memory_max));
}

Duration Host::pump_once() {
  for (const auto& [space, view] : spaces_) note_early_sends(space);
  core_->set_room(room_);
  core_->resize_cache(room_);
  limit_loads(true);
  std::shared_ptr<const node::PersistBatch> drafted = lends() ? take_draft() : nullptr;
  node::Outputs outputs = core_->take();
  if (drafted) outputs.batch = std::move(drafted);
  limit_loads(false);
  const bool has_moved_again = process_ && process_->follow(outputs);
  note_dormancy(outputs);
  check_memory();
  for (auto& send : outputs.sends) services_.observer.send(*this, std::move(send));
  for (const node::Dial& dial : outputs.dials) services_.observer.dial(*this, dial);
  for (const auto& message : outputs.history) services_.observer.history(*this, message);
  for (const auto& message : outputs.attachments) services_.observer.attachment(*this, message);
  for (node::Load& load : outputs.loads) begin_load(std::move(load));
  if (options_.core.badge != core_->badge()) options_.core.badge = core_->badge();
  if (auto record = core_->take_clock_record(false)) options_.core.clock_record = record;
  if (outputs.batch) {
    if (writing_) {
      services_.observer.broken(Promise::invariants,
                                name() + " produced a batch while another was being written");
      return outputs.deadline;
    }
    begin_writing(std::move(outputs.batch));
  }
  for (const auto& notice : outputs.notices) {
    // Like a watcher's, these reads affect what is evicted.
    if (has_small_cache(options_.core) && notice.kind == node::Notice::Kind::changed) {
      for (const Path& path : notice.paths) (void)core_->document(notice.space).exists(path);
    }
    Recorder* const recorder = services_.trace.recorder();
    if (recorder != nullptr && notice.kind == node::Notice::Kind::changed) {
      recorder->learned(index_, notice.space, core_->document(notice.space), notice.paths);
    }
    if (notice.kind == node::Notice::Kind::clock_right && notice.peer.empty()) {
      times_.note_reset(wall());
    }
    services_.observer.notice(*this, notice);
    if (!notice.space.empty()) answers_.changed(notice.space);
    if (notice.kind == node::Notice::Kind::progress) continue;
    if (const auto space = spaces_.find(notice.space); space != spaces_.end()) {
      space->second.is_noticed = true;
    }
  }
  return has_moved_again ? pump_once() : outputs.deadline;
}

void Host::begin_writing(std::shared_ptr<const node::PersistBatch> batch) {
  Writing writing;
  if (unacknowledged_ && batch == unacknowledged_->batch) {
    writing = *unacknowledged_;  // refused before, and tried again
  } else {
    writing.batch = std::move(batch);
    for (const auto& space : declared_) {
      if (space.durable) writing.clocks[space.name] = document(space.name).clock_with_retired();
    }
    writing.last_time = times_.last();
  }
  unacknowledged_ = writing;
  writing_ = std::move(writing);
  auto delay =
      disk_luck_.at(services_.queue.now())
          .lognormal(static_cast<std::uint64_t>(sync_median_.count()), options_.disk.spread_ppm);
  auto written = [this, life = life_] {
    if (life != life_) return;
    if (paused_) {
      write_done_while_paused_ = true;
    } else {
      finish_writing();
    }
  };
  if (disk_->has(DiskFault::slow)) {
    delay *= slow_sync_factor;
  } else if (services_.schedule.holds({index_, index_})) {
    return services_.schedule.hold({index_, index_}, services_.queue.now(), std::move(written));
  }
  services_.queue.after(Duration(static_cast<std::int64_t>(delay)), std::move(written));
}

void Host::finish_writing() {
  const Writing writing = *std::move(writing_);
  writing_.reset();
  const Status outcome = disk_->write(*writing.batch);
  if (outcome.ok()) {
    note_durable(writing);
    unacknowledged_.reset();
    if (services_.trace.enabled()) {
      trace("durable " + name() + ' ' + std::to_string(writing.batch->ticket) + ' ' +
            std::to_string(writing.batch->log.size()) + " records " +
            std::to_string(writing.batch->checkpoints.size()) + " checkpoints");
    }
    if (services_.trace.recorder() != nullptr && services_.trace.recorder()->is_in_part()) {
      mark(Recording::MarkKind::durable, durable_words(writing.clocks));
    }
  } else {
    const ErrorCode code = outcome.error().code;
    trace("refuse " + name() + ' ' + std::to_string(writing.batch->ticket));
    mark(Recording::MarkKind::refused_write,
         code == ErrorCode::disk_full ? "the disk is full" : "the disk rejects a write");
    const bool damage_shows = code == ErrorCode::corrupt && disk_->damaged();
    if (damage_shows) services_.observer.store_damaged(*this);
    if (!damage_shows && code != ErrorCode::disk_full && code != ErrorCode::io) {
      services_.observer.broken(
          Promise::durability,
          name() + " produced a batch that its store cannot write: " + outcome.error().to_string());
      return;
    }
  }
  limit_loads(true);
  core_->persisted(writing.batch->ticket, outcome, local_now());
  pump();
}

void Host::note_durable(const Writing& writing) {
  last_time_on_disk_ = writing.last_time;
  for (const auto& [space_name, clock] : writing.clocks) {
    SpaceView& space = spaces_.at(space_name);
    space.on_disk = clock;
    space.ever_on_disk.join(clock);
  }
}

void Host::look_for_changes() {
  for (auto& [space_name, space] : spaces_) {
    const bool is_noticed = std::exchange(space.is_noticed, false) || !space.retired;
    // The clock of the member list has an entry per member, and is too long to compare each time.
    if (!is_noticed && (options_.trusts_notices || space_name == node::members_space)) continue;
    find_document(space_name, space);
    if (space.document == nullptr) continue;
    const Document& document = *space.document;
    if (document.self() != space.writer) {
      space.writer = document.self();
      if (!borrowed_.contains(space.writer)) {
        services_.observer.writes_as(*this, space_name, space.writer);
      }
    }
    if (is_noticed) {
      const auto deadline = std::exchange(space.next_expiry, next_expiry(document));
      const WallTime wall{std::chrono::milliseconds(local_now().wall_millis)};
      if (deadline && *deadline <= wall) services_.observer.expired(*this);
    }
    if (document.retired_hash() == space.retired && document.clock() == space.named) continue;
    space.named = document.clock();
    space.retired = document.retired_hash();
    if (document.clock_with_retired() == space.clock) continue;
    services_.observer.clock_moved(*this, space_name);
    if (!up()) return;
    space.clock = document.clock_with_retired();
  }
}

WriteTimes::Wall Host::wall() const {
  return {local_now().wall_millis,
          static_cast<std::uint64_t>(options_.core.clock_ahead_max.count())};
}

void Host::note_early_sends(const std::string& space) {
  if (!core_->options().sends_before_durable || node::is_system_space(space)) return;
  const auto view = spaces_.find(space);
  const Document& state = document(space);
  if (view != spaces_.end() && !may_hold_rights(state) && state.seen(state.self()) > 0)
    view->second.sent_early.advance({state.self(), state.seen(state.self())});
}

void Host::note_writer(const std::string& space, const Event& event) {
  if (borrowed_.erase(event.writer()) > 0) {
    services_.observer.writes_as(*this, space, event.writer());
  }
  note_early_sends(space);
}

void Host::check_write(const std::string& space, const Event& event) {
  note_writer(space, event);
  const HybridTime time = event.time();
  if (const auto why = times_.check(time, wall())) {
    return services_.observer.broken(Promise::times, name() + " writes " + event.id().to_string() +
                                                         " in " + space + " at " +
                                                         time.to_string() + ", " + *why);
  }
  const auto declared = std::ranges::find_if(
      declared_, [&](const Workload::Space& one) { return one.name == space; });
  if (declared != declared_.end() && declared->durable) times_.note_write(time, wall());
}

void Host::set_timer(Duration deadline) {
  if (deadline == Duration::max()) return;
  const Duration now = services_.queue.now();
  const Duration when = std::max(virtual_time_of(deadline), now + Duration(1));
  if (when >= timer_at_ && timer_at_ > now) return;  // the timer that is set comes first
  timer_at_ = when;
  services_.queue.at(when, [this, life = life_, when] {
    if (life != life_ || when != timer_at_) return;
    timer_at_ = Duration::max();
    if (paused_) return;
    give_input([&] { core_->tick(local_now()); });
    pump();
  });
}

void add(node::CoreCounters& to, const node::CoreCounters& from) {
  for (const auto& [name, member] : counter_names) to.*member += from.*member;
}

}  // namespace rejoin::simulation
