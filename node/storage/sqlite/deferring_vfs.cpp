#include "storage/sqlite/deferring_vfs.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <new>
#include <system_error>
#include <utility>

#include "storage/sqlite/connection.h"

namespace rejoin::node::sqlite {
namespace {

// A statement that writes more than this waits for the disk.
constexpr std::size_t queued_bytes_max = 8u << 20;

std::string unique_vfs_name() {
  static std::atomic<std::uint64_t> count{0};
  return "rejoin-deferring-" + std::to_string(++count);
}

void close_base_file(sqlite3_file* file) {
  if (file->pMethods != nullptr) file->pMethods->xClose(file);
  ::operator delete(file);
}

}  // namespace

struct DeferringVfs::Calls {
  using Kind = Change::Kind;
  struct Handle : sqlite3_file {
    DeferringVfs* owner;
    std::shared_ptr<sqlite3_file> base;
  };

  static DeferringVfs& owner_of(sqlite3_vfs* vfs) {
    return *reinterpret_cast<Registered*>(vfs)->owner;
  }
  static Handle& handle_of(sqlite3_file* file) { return *static_cast<Handle*>(file); }

  template <auto method, class... Arguments>
  static int forward(sqlite3_file* file, Arguments... arguments) {
    sqlite3_file* base = handle_of(file).base.get();
    return (base->pMethods->*method)(base, arguments...);
  }

  static int submit(sqlite3_file* file, Kind kind, sqlite3_int64 number, std::string bytes = {}) {
    const Handle& handle = handle_of(file);
    return handle.owner->submit({kind, handle.base, number, std::move(bytes)});
  }

  static int close(sqlite3_file* file) {
    std::destroy_at(&handle_of(file).base);
    return SQLITE_OK;
  }
  static int read(sqlite3_file* file, void* out, int size, sqlite3_int64 offset) {
    const Handle& handle = handle_of(file);
    const std::lock_guard guard(handle.owner->mutex_);
    return handle.owner->read(handle.base.get(), static_cast<char*>(out), size, offset);
  }
  static int write(sqlite3_file* file, const void* bytes, int size, sqlite3_int64 offset) {
    return submit(file, Kind::write, offset,
                  {static_cast<const char*>(bytes), static_cast<std::size_t>(size)});
  }
  static int truncate(sqlite3_file* file, sqlite3_int64 size) {
    return submit(file, Kind::truncate, size);
  }
  static int sync(sqlite3_file* file, int flags) { return submit(file, Kind::sync, flags); }
  static int size_of(sqlite3_file* file, sqlite3_int64* size) {
    const Handle& handle = handle_of(file);
    const std::lock_guard guard(handle.owner->mutex_);
    return handle.owner->size_of(handle.base.get(), size);
  }

  static const sqlite3_io_methods* methods() {
    using Methods = sqlite3_io_methods;
    static const Methods table = [] {
      Methods out{};
      out.iVersion = 1;
      out.xClose = close;
      out.xRead = read;
      out.xWrite = write;
      out.xTruncate = truncate;
      out.xSync = sync;
      out.xFileSize = size_of;
      out.xLock = forward<&Methods::xLock>;
      out.xUnlock = forward<&Methods::xUnlock>;
      out.xCheckReservedLock = forward<&Methods::xCheckReservedLock>;
      out.xFileControl = forward<&Methods::xFileControl>;
      out.xSectorSize = forward<&Methods::xSectorSize>;
      out.xDeviceCharacteristics = forward<&Methods::xDeviceCharacteristics>;
      return out;
    }();
    return &table;
  }

  static int open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags, int* out) {
    DeferringVfs& owner = owner_of(vfs);
    const auto bytes = static_cast<std::size_t>(owner.base_->szOsFile);
    std::shared_ptr<sqlite3_file> base(
        static_cast<sqlite3_file*>(std::memset(::operator new(bytes), 0, bytes)), close_base_file);
    file->pMethods = nullptr;
    const int code = owner.base_->xOpen(owner.base_, path, base.get(), flags, out);
    if (code == SQLITE_OK) new (file) Handle{{methods()}, &owner, std::move(base)};
    return code;
  }
  static int remove(sqlite3_vfs* vfs, const char* path, int syncs_directory) {
    return owner_of(vfs).submit({Kind::remove, nullptr, syncs_directory, path});
  }
  static int access(sqlite3_vfs* vfs, const char* path, int flags, int* out) {
    DeferringVfs& owner = owner_of(vfs);
    const std::lock_guard guard(owner.mutex_);
    *out = 0;
    const bool is_removed = std::ranges::any_of(owner.queue_, [&](const Change& change) {
      return change.kind == Kind::remove && change.bytes == path;
    });
    return is_removed ? SQLITE_OK : owner.base_->xAccess(owner.base_, path, flags, out);
  }
};

DeferringVfs::DeferringVfs(sqlite3_vfs* base, std::string path)
    : base_(base), path_(std::move(path)), name_(unique_vfs_name()), registered_{*base, this} {
  sqlite3_vfs& vfs = registered_.vfs;
  vfs.zName = name_.c_str();
  vfs.szOsFile = sizeof(Calls::Handle);
  vfs.xOpen = Calls::open;
  vfs.xDelete = Calls::remove;
  vfs.xAccess = Calls::access;
  sqlite3_vfs_register(&vfs, 0);
}

DeferringVfs::~DeferringVfs() { sqlite3_vfs_unregister(get()); }

void DeferringVfs::begin() {
  const std::lock_guard guard(mutex_);
  is_deferring_ = true;
}

int DeferringVfs::submit(Change change) {
  std::unique_lock lock(mutex_);
  if (!is_deferring_) return perform(change);
  if (!failure_ || is_abandoned_) return SQLITE_IOERR_WRITE;
  queued_bytes_ += change.bytes.size();
  queue_.push_back(std::move(change));
  if (queued_bytes_ <= queued_bytes_max) return SQLITE_OK;
  lock.unlock();
  return flush() ? SQLITE_OK : SQLITE_IOERR_WRITE;
}

int DeferringVfs::perform(const Change& change) const {
  sqlite3_file* file = change.file.get();
  switch (change.kind) {
    case Change::Kind::write:
      return file->pMethods->xWrite(file, change.bytes.data(),
                                    static_cast<int>(change.bytes.size()), change.number);
    case Change::Kind::truncate:
      return file->pMethods->xTruncate(file, change.number);
    case Change::Kind::sync:
      return file->pMethods->xSync(file, static_cast<int>(change.number));
    case Change::Kind::remove:
      return base_->xDelete(base_, change.bytes.c_str(), static_cast<int>(change.number));
  }
  return SQLITE_MISUSE;
}

Status DeferringVfs::flush() {
  const std::lock_guard only_flush(flush_mutex_);
  std::unique_lock lock(mutex_);
  while (failure_ && !queue_.empty()) {
    const Change& change = queue_.front();  // push_back() does not move it
    lock.unlock();
    const int code = perform(change);
    const bool has_reason = code != SQLITE_OK && base_->xGetLastError != nullptr;
    const int reason = has_reason ? base_->xGetLastError(base_, 0, nullptr) : 0;
    lock.lock();
    if (code == SQLITE_OK) {
      queued_bytes_ -= change.bytes.size();
      queue_.pop_front();
    } else if (is_out_of_space(code, reason)) {
      failure_ = no_room_left(path_);
    } else {
      const std::string why =
          reason != 0 ? std::generic_category().message(reason) : sqlite3_errstr(code);
      failure_ =
          make_error(ErrorCode::io, "cannot update the file: " + why + "; check the disk", path_);
    }
  }
  return failure_;
}

void DeferringVfs::abandon() {
  const std::scoped_lock guard(flush_mutex_, mutex_);
  is_abandoned_ = true;
  queue_.clear();
}

int DeferringVfs::size_of(sqlite3_file* file, sqlite3_int64* size) const {
  const int code = file->pMethods->xFileSize(file, size);
  for (const Change& change : queue_) {
    if (change.file.get() != file) continue;
    if (change.kind == Change::Kind::truncate) *size = change.number;
    if (change.kind == Change::Kind::write) {
      *size = std::max<sqlite3_int64>(*size, change.number + std::ssize(change.bytes));
    }
  }
  return code;
}

// A change that is in progress is still queued, so it covers whatever part of it the file has.
int DeferringVfs::read(sqlite3_file* file, char* out, int size, sqlite3_int64 offset) const {
  if (is_abandoned_) return SQLITE_IOERR_READ;
  const int code = file->pMethods->xRead(file, out, size, offset);
  if (code != SQLITE_OK && code != SQLITE_IOERR_SHORT_READ) return code;
  const sqlite3_int64 end = offset + size;
  bool may_be_short = code != SQLITE_OK;
  for (const Change& change : queue_) {
    if (change.file.get() != file || change.number >= end) continue;
    const sqlite3_int64 from = std::max(offset, change.number);
    if (change.kind == Change::Kind::truncate) {
      std::fill(out + (from - offset), out + size, '\0');
      may_be_short = true;
    } else if (change.kind == Change::Kind::write) {
      const auto to = std::min<sqlite3_int64>(end, change.number + std::ssize(change.bytes));
      if (from >= to) continue;
      std::copy_n(change.bytes.data() + (from - change.number), to - from, out + (from - offset));
    }
  }
  sqlite3_int64 file_size = end;
  const int measured = may_be_short ? size_of(file, &file_size) : SQLITE_OK;
  return measured == SQLITE_OK && file_size < end ? SQLITE_IOERR_SHORT_READ : measured;
}

}  // namespace rejoin::node::sqlite
