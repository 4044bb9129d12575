#include "storage/reader_connections.h"

#include <thread>
#include <utility>

#include "storage/snapshot/blocks.h"
#include "storage/sqlite/deferring_vfs.h"

namespace rejoin::node::sqlite {

namespace {
constexpr std::size_t idle_spares_max = 3;  // each has a page cache
}  // namespace

// ---- One connection ----

Result<Connection*> ReaderConnection::open(sqlite3_vfs* vfs) {
  if (!connection_) {
    REJOIN_TRY_ASSIGN(connection_, open_without_journal(vfs, path_));
  }
  return connection_.get();
}

Result<RowReader*> ReaderConnection::rows() {
  if (rows_) return &*rows_;
  REJOIN_TRY(open());
  REJOIN_TRY_ASSIGN(RowReader prepared, RowReader::prepare(*connection_));
  return &rows_.emplace(std::move(prepared));
}

Result<Statement*> ReaderConnection::select_block() {
  if (select_block_) return &*select_block_;
  REJOIN_TRY(open());
  const std::string query = std::string(select_blocks) + covering_block;
  REJOIN_TRY_ASSIGN(Statement prepared, connection_->prepare(query.c_str()));
  return &select_block_.emplace(std::move(prepared));
}

void ReaderConnection::close() {
  rows_.reset();
  select_block_.reset();
  connection_.reset();
}

// ---- Readers ----

Result<ReaderConnections::Reading> ReaderConnections::begin_reading() {
  Reading reading(readers_);
  if (is_closed_) return make_error(ErrorCode::closed, "the store is closed", path_);
  return reading;
}

std::optional<ReaderConnections::Reading> ReaderConnections::try_reading() {
  Reading reading(readers_, std::try_to_lock);
  if (!reading || is_closed_) return std::nullopt;
  return reading;
}

ReaderConnections::Exclusion ReaderConnections::exclude_readers() {
  Exclusion exclusion(readers_);
  const std::scoped_lock lock(first_mutex_, spares_mutex_);
  first_.close();
  spares_.clear();
  return exclusion;
}

ReaderConnections::Exclusion ReaderConnections::close() {
  Exclusion exclusion = exclude_readers();
  is_closed_ = true;
  return exclusion;
}

ReaderConnections::Borrowed::Borrowed(ReaderConnections& all)
    : all_(all), first_lock_(all.first_mutex_, std::try_to_lock) {
  if (first_lock_) return;
  if (all.is_updating_) {
    ++all.waiting_;
    first_lock_.lock();
    --all.waiting_;
    return;
  }
  const std::lock_guard lock(all.spares_mutex_);
  if (all.spares_.empty()) {
    spare_ = std::make_unique<ReaderConnection>(all.vfs_, all.path_);
  } else {
    spare_ = std::move(all.spares_.back());
    all.spares_.pop_back();
  }
}

ReaderConnections::Borrowed::~Borrowed() {
  if (!spare_) return;
  const std::lock_guard lock(all_.spares_mutex_);
  if (all_.spares_.size() < idle_spares_max) all_.spares_.push_back(std::move(spare_));
}

// ---- Updates ----

// Holds the first connection, and keeps readers from opening others.
class ReaderConnections::Update {
 public:
  explicit Update(ReaderConnections& all) : all_(all), lock_(all.first_mutex_, std::defer_lock) {
    const Exclusion exclusion = all.exclude_readers();
    is_closed_ = all.is_closed_;
    all.is_updating_ = true;
    lock_.lock();
  }
  ~Update() { all_.is_updating_ = false; }
  Update(const Update&) = delete;
  Update& operator=(const Update&) = delete;

  Result<Connection*> open(sqlite3_vfs* vfs) {
    if (is_closed_) return make_error(ErrorCode::closed, "the store is closed", all_.path_);
    return all_.first_.open(vfs);
  }
  void let_readers_in(const std::function<void()>& work) {
    lock_.unlock();
    work();
    while (all_.waiting_ > 0) std::this_thread::yield();
    lock_.lock();
  }

 private:
  ReaderConnections& all_;
  std::unique_lock<std::mutex> lock_;
  bool is_closed_ = false;
};

Status ReaderConnections::with_database(const Use& use) {
  Update update(*this);
  REJOIN_TRY_ASSIGN(Connection* const connection, update.open(vfs_));
  Status status = use(*connection, std::bind_front(&Update::let_readers_in, &update));
  first_.close();  // rolls back what `use` has left unfinished
  return status;
}

Status ReaderConnections::with_deferred_writes(const Use& use) {
  DeferringVfs deferring(vfs_, path_);
  Update update(*this);
  REJOIN_TRY_ASSIGN(Connection* const connection, update.open(deferring.get()));
  deferring.begin();
  Status flushed;
  const auto let_readers_in = [&](const std::function<void()>& work) {
    update.let_readers_in([&] {
      flushed = deferring.flush();
      work();
    });
  };
  const Status status = use(*connection, let_readers_in);
  let_readers_in([] {});
  deferring.abandon();
  first_.close();
  if (flushed && status) return {};
  (void)first_.open();  // rolls back now; a later read would try again
  return flushed ? status : flushed;
}

}  // namespace rejoin::node::sqlite
