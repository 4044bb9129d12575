// How a node starts and stops: store, archive, transport, threads.
#include <ctime>
#include <filesystem>
#include <random>
#include <utility>

#include "base/encryption/keyring.h"
#include "base/owner_only.h"
#include "config/config.h"
#include "config/spellings.h"
#include "config/startup.h"
#include "engine/device/unset_clock.h"
#include "engine/fleet/device_keys.h"
#include "engine/fleet/proofs.h"
#include "engine/migration_log.h"
#include "engine/monitoring/log.h"
#include "engine/prepared_store.h"
#include "engine/runtime.h"
#include "platform/spare_memory.h"
#include "storage/badge_file.h"
#include "storage/clock_file.h"
#include "storage/sqlite_storage.h"
#include "storage/unlock.h"

namespace rejoin::node {
namespace {

constexpr std::size_t callback_threads_max = 256;

std::uint64_t random_word(std::random_device& device) {
  return std::uint64_t{device()} << 32 | device();
}

CoreOptions options_of_process(const NodeOptions& options) {
  CoreOptions core = core_options(options);
  core.badge = load_badge(options.directory);
  core.clock_record = load_clock_record(options.directory);
  if (options.overlay && !options.overlay->discover.empty() && !core.badge->settled) {
    core.badge->cluster = std::min(core.badge->cluster, founding_cluster_number(options));
  }
  if (core.overlay && core.overlay->leaf) core.overlay->site_contact = site_contact(options);
  core.public_keys = public_keys_of(options);
  core.authenticate = proof_authenticator(options);
  std::random_device device;
  core.random_seed[0] = random_word(device);
  core.random_seed[1] = random_word(device);
  return core;
}

// A node never leaves behind by itself what it has.
Error damaged_store(const Error& damage) {
  Error out = damage;
  out.message +=
      ". The node will not start with missing data. Restore a backup or, if other nodes have all "
      "the data, start this node with set_aside_damaged_store = true: it then quarantines the "
      "damaged files and resynchronizes from its peers";
  return out;
}

}  // namespace

Result<std::shared_ptr<Runtime>> Runtime::open(NodeOptions options, DecrementCheck check_decrement,
                                               std::shared_ptr<SpaceObserver> observer) {
  canonicalize(options);
  if (auto valid = validate(options); !valid) return valid.error();
  options.admin_socket = options.admin_socket_path();
  REJOIN_TRY_ASSIGN(UnlockedDirectory unlocked,
                    unlock_for_node(options.directory, options.encryption));
  CoreOptions core = options_of_process(options);
  std::shared_ptr<Runtime> runtime(
      new Runtime(std::move(options), std::move(core), check_decrement));
  runtime->unlocked_ = std::move(unlocked);
  runtime->observer_ = std::move(observer);
  if (auto started = runtime->start(); !started) return started.error();
  return runtime;
}

Runtime::Runtime(NodeOptions options, CoreOptions core, DecrementCheck check_decrement)
    : options_(std::move(options)),
      log_(options_),
      callbacks_(callback_threads_max, "callbacks", std::bind_front(&Runtime::log_exception, this)),
      core_(std::move(core),
            {.publish = std::bind_front(&Runtime::publish, this),
             .after_publish =
                 [this] {
                   network_.send_queued();
                   disk_.wake();
                 },
             .wake = [this] { driver_ ? driver_->published() : network_.wake(); }}),
      contacts_(options_, log_),
      histories_(options_, core_, log_),
      disk_(options_.directory, log_,
            {.prepare = [this] { return histories_.begin_deferred(); },
             .archive = [this] { return histories_.archive(); },
             .archived = [this](const PersistBatch& batch) { histories_.note_written(batch); },
             .encoded =
                 [this](const BatchDraft& draft) {
                   if (options_.memory_max != 0) memory_.note_batch(*core_.read(), *draft.batch);
                   for (const auto& checkpoint : draft.checkpoints)
                     core_.collect_later(checkpoint.space);
                 },
             .written =
                 [this](std::uint64_t ticket, const Status& outcome) {
                   const auto moved = core_.move();
                   moved->persisted(ticket, outcome, time_now());
                   if (outcome) note_written(moved);
                   moved.publish(SharedCore::Outputs::messages);
                 }}),
      network_(options_, core_, contacts_, log_, memory_),
      peer_changes_(options_, core_, contacts_, network_, log_),
      check_decrement_(check_decrement) {
  options_.on_log = nullptr;  // it may hold a handle, so only the log keeps it, until stop()
}

Runtime::~Runtime() { stop(); }

Status Runtime::start() {
  for (const std::string& warning : options_.warnings) {
    log_.write({log_warn, "config_adjusted", warning});
  }
  REJOIN_TRY(attachments_.unlock());
  // The store comes first: its lock keeps a second process from this directory.
  auto store = open_store();
  if (!store) return store.error();
  for (const SpaceConfig& space : options_.spaces) {
    if (core_.ask(&Core::is_deleted, space.name)) {
      log_.write({log_warn, "space_deleted",
                  "the space " + space.name + " was deleted; remove it from the configuration",
                  space.name});
      continue;
    }
    if (auto opened = open_space(space.name, SpaceOptions{space.durable, space.history}); !opened) {
      return opened;
    }
    for (const AnswerRule& rule : space.answers) {
      if (auto added = answers_.add(space.name, rule); !added) return added;
    }
  }
  std::vector<std::string> known;
  std::uint64_t last_contact = 0;
  for (const auto& [name, heard_at] : contacts_.known().heard_at(time_now().wall_millis)) {
    known.push_back(name);
    last_contact = std::max(last_contact, heard_at);
  }
  const auto grace = static_cast<std::uint64_t>(options_.forget_after.count());
  readiness_.begin(time_now(), last_contact > 0 && last_contact + grace < time_now().wall_millis);
  if (auto opened = open_member_list(*core_.move(), *store != nullptr, known, time_now()); !opened)
    return opened;
  if (auto opened = network_.open_transport(); !opened) return opened;

  if (const Now now = time_now(); is_clock_unset(now)) {
    log_.write({log_warn, "clock_unset", unset_clock_text(now)});
  }
  if (*store) disk_.start(*std::move(store));
  {
    const auto core = core_.move();
    fills_.start(*core);
    join_cluster(*core, advertised_endpoint(options_, network_.listen_endpoint()), time_now());
    member_changes_.begin(*core);
    has_started_ = true;
    if (observer_) observer_->attach(*core, std::bind_front(&Runtime::publish_changes, this));
    for (const std::string& name : core->awake_spaces()) tell_observer(core, name, {});
    histories_.start(*core);
    attachments_.start(*core);
    for (const std::string& name : core->awake_spaces()) look_for_erasures(core, name);
  }
  network_.start([this](Core& core, std::vector<HistoryMessage> messages) {
    histories_.receive(core, std::move(messages));
    attachments_.take_messages(core);
  });
  started_at_ = steady_now();
  just_started_ = true;
  return {};
}

// Null without a directory.
Result<std::unique_ptr<SqliteStorage>> Runtime::open_store() {
  std::unique_ptr<SqliteStorage> store;
  if (options_.directory.empty()) return store;
  SqliteOptions sqlite;
  sqlite.directory = options_.directory;
  sqlite.without_spoiled_commits = options_.set_aside_damaged_store;
  sqlite.has_sync_window = options_.sync_every.count() > 0;
  sqlite.on_migration = MigrationLog(log_);
  sqlite.loads_on_demand = true;
  fit_to_memory(options_.memory_max, sqlite);

  const CellCache limits = core_.ask(&Core::options).cache;
  const auto cache = std::make_shared<CellCache>(limits);
  cache->load_bytes_max = SIZE_MAX;  // the log must be replayed, however much it loads
  std::vector<StoredSpace> stored;
  const auto open_and_load = [&]() -> Status {
    auto storage = SqliteStorage::open(sqlite);
    if (!storage) return storage.error();
    auto loaded = (*storage)->load_paged(cache);
    if (!loaded) return loaded.error();
    store = std::move(*storage);
    stored = std::move(*loaded);
    return {};
  };
  Status outcome = open_and_load();
  if (!outcome && outcome.error().code == ErrorCode::corrupt) {
    const Error damage = outcome.error();
    if (!options_.set_aside_damaged_store) return damaged_store(damage);
    auto moved = set_aside(options_.directory, static_cast<std::uint64_t>(std::time(nullptr)));
    if (!moved) return moved.error();
    set_aside_store_ = *moved;
    log_.write({log_error, "store_set_aside",
                "the store is damaged (" + damage.to_string() + "); moved to " + *moved +
                    "; starting empty with new replica ids and resynchronizing from peers"});
    outcome = open_and_load();
  }
  if (!outcome) return outcome.error();
  std::error_code ignored;  // an interrupted decryption may have left plaintext there
  std::filesystem::remove_all(conversion_staging_folder(options_.directory), ignored);
  if (store->migrated_from() != 0) {
    log_.write({log_info, "store_migrated",
                "migrated the store from format " + std::to_string(store->migrated_from())});
  }
  const std::string doubt = store->doubt();
  if (!doubt.empty()) {
    log_.write({log_warn, "store_in_doubt",
                "the last writes before this start may be missing from " + options_.directory +
                    ": " + doubt +
                    ". Continuing with the stored data under new replica ids; writes that "
                    "reached other nodes will be recovered from them"});
  }
  if (others_can_enter(options_.directory)) {
    log_.write({log_warn, "directory_open",
                "other users can read " + options_.directory +
                    ", which this user does not own; its owner should run chmod 700 on it"});
  }

  if (auto taken = histories_.take_up(stored, !doubt.empty()); !taken) return taken.error();
  const auto core = core_.move();
  const auto prepare = [this](StoredSpace& space) -> Status {
    REJOIN_TRY(histories_.resume(space));
    return note_stored_erasures(space);
  };
  core->use_store({std::make_shared<PreparedStore>(store->cell_store(), prepare), cache});
  // Loading a user's space can write to local_space.
  std::ranges::stable_partition(stored, is_system_space, &StoredSpace::name);
  for (StoredSpace& space : stored) {
    REJOIN_TRY(note_stored_erasures(space));
    REJOIN_TRY(core->open_space(std::move(space), time_now()));
  }
  if (const Status opened = core->open_catalog(!doubt.empty(), time_now()); !opened)
    return opened.error().code == ErrorCode::corrupt ? damaged_store(opened.error())
                                                     : opened.error();
  REJOIN_TRY(histories_.finish_recovery(*core));
  cache->load_bytes_max = limits.load_bytes_max;
  core->trim_cache();
  give_back_spare_memory();
  return store;
}

StopProgress Runtime::hand_over() {
  const auto core = core_.move();
  if (core.is_closing()) return {};
  StopProgress progress = core->hand_over(time_now());
  core.publish(true);
  return progress;
}

// A callback may call this while another thread does, so no lock is held while callbacks are
// awaited.
void Runtime::stop(const std::function<void()>& stop_clients) {
  stop_step(is_engine_stopped_, [&] { stop_engine(stop_clients); });
  callbacks_.stop();
  watches_.close();
  stop_step(are_files_closed_, [&] { close_files(); });
  log_.stop();
  if (is_driven()) driver_ = nullptr;
}

void Runtime::stop_step(bool& is_done, const std::function<void()>& step) {
  const std::lock_guard only_one(stop_mutex_);
  if (!std::exchange(is_done, true)) step();
}

void Runtime::stop_engine(const std::function<void()>& stop_clients) {
  if (backups_) backups_->stop();
  {
    const auto core = core_.move();
    core.close();
    if (has_started_) core.publish(true);
  }
  attachments_.service().stop();
  disk_.end_scrubbing();
  if (observer_) observer_->stop();
  erasing_.reset();  // before the threads that it waits for
  loads_.end();
  disk_.end();
  network_.end();
  histories_.end_upkeep();
  waits_.close();
  histories_.end_waits();
  stop_clients();
}

void Runtime::close_files() {
  network_.close_transport();
  disk_.close();
  histories_.close();
  unlocked_.reset();
}

}  // namespace rejoin::node
