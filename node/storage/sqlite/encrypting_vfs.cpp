#include "storage/sqlite/encrypting_vfs.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <mutex>
#include <new>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/sqlite/connection.h"
#include "storage/sqlite/file.h"

namespace rejoin::node::sqlite {
namespace {

constexpr auto unit_overhead = static_cast<std::int64_t>(Cipher::overhead);
constexpr std::int64_t journal_sector_bytes = 512;
constexpr std::int64_t database_header_bytes = 100;

// Divides a file into units. After an optional header, the file repeats an optional prefix and a
// body.
struct UnitLayout {
  Cipher::Purpose purpose;
  std::int64_t header = 0;
  std::int64_t prefix = 0;
  std::int64_t body = 0;

  struct Unit {
    std::int64_t index;
    std::int64_t start;
    std::int64_t size;

    std::int64_t end() const { return start + size; }
    std::int64_t stored_start() const { return start + index * unit_overhead; }
    std::int64_t stored_size() const { return size + unit_overhead; }
  };

  // `extra` is what each unit adds to the offsets: 0, or the overhead for those of the stored file.
  Unit unit_at(std::int64_t offset, std::int64_t extra = 0) const {
    const std::int64_t headers = header > 0 ? 1 : 0;
    const std::int64_t prefixes = prefix > 0 ? 1 : 0;
    offset -= header + headers * extra;
    if (offset < 0) return {0, 0, header};
    const std::int64_t period = prefix + body + (prefixes + 1) * extra;
    const std::int64_t index = headers + offset / period * (prefixes + 1);
    const std::int64_t start = header + offset / period * (prefix + body);
    if (offset % period < prefix + prefixes * extra) return {index, start, prefix};
    return {index + prefixes, start + prefix, body};
  }
};

constexpr UnitLayout database_layout{Cipher::Purpose::database, 0, 0, EncryptingVfs::page_bytes};
constexpr UnitLayout wal_layout{Cipher::Purpose::write_ahead_log, 32, 24,
                                EncryptingVfs::page_bytes};
// After an fsync of a journal, SQLite continues in the next sector.
constexpr UnitLayout journal_layout{Cipher::Purpose::journal, 0, 0, journal_sector_bytes};

// Null for a file that is not encrypted here.
const UnitLayout* layout_of(const char* path, int flags) {
  if ((flags & SQLITE_OPEN_MAIN_DB) != 0) return &database_layout;
  if ((flags & SQLITE_OPEN_WAL) != 0) return &wal_layout;
  const bool is_other = (flags & SQLITE_OPEN_SUPER_JOURNAL) != 0 && path != nullptr &&
                        !std::string_view(path).ends_with("-journal");
  return is_other ? nullptr : &journal_layout;
}

class EncryptedFile {
 public:
  EncryptedFile(const Cipher& cipher, const UnitLayout& layout, int base_bytes)
      : cipher_(cipher), layout_(layout), base_(static_cast<std::size_t>(base_bytes)) {}

  sqlite3_file* base() { return reinterpret_cast<sqlite3_file*>(base_.data()); }

  // An incomplete last unit does not count.
  int size(sqlite3_int64* out) {
    const int code = base()->pMethods->xFileSize(base(), out);
    if (code == SQLITE_OK) *out = layout_.unit_at(*out, unit_overhead).start;
    return code;
  }

  int truncate(std::int64_t size) {
    const std::lock_guard guard(mutex_);
    const Unit last = layout_.unit_at(std::max<std::int64_t>(size, 1) - 1);
    return base()->pMethods->xTruncate(base(),
                                       size == 0 ? 0 : last.stored_start() + last.stored_size());
  }

  int read(char* out, std::int64_t size, std::int64_t offset) {
    const std::lock_guard guard(mutex_);
    const std::int64_t end = offset + size;
    for (std::int64_t at = offset; at < end;) {
      const Unit unit = layout_.unit_at(at);
      const std::int64_t count = std::min(end, unit.end()) - at;
      char* const target = out + (at - offset);
      const int code = read_unit(unit, count == unit.size ? target : plain_.data());
      if (code == SQLITE_CORRUPT) {
        std::fill_n(out, size, '\0');
        return code_for_damage(size, end);
      }
      if (code != SQLITE_OK) {
        std::fill_n(target, end - at, '\0');
        return code;
      }
      if (count != unit.size) std::copy_n(plain_.data() + (at - unit.start), count, target);
      at += count;
    }
    return SQLITE_OK;
  }

  int write(const char* bytes, std::int64_t size, std::int64_t offset) {
    const std::lock_guard guard(mutex_);
    if (const int code = fill_gap(offset); code != SQLITE_OK) return code;
    sealed_.clear();
    const std::int64_t end = offset + size;
    for (std::int64_t at = offset; at < end;) {
      const Unit unit = layout_.unit_at(at);
      const std::int64_t count = std::min(end, unit.end()) - at;
      const char* source = bytes + (at - offset);
      if (count != unit.size) {
        const int code = read_unit(unit, plain_.data());
        if (code == SQLITE_CORRUPT || code == SQLITE_IOERR_SHORT_READ) {
          plain_.fill('\0');
        } else if (code != SQLITE_OK) {
          return code;
        }
        std::copy_n(source, count, plain_.data() + (at - unit.start));
        source = plain_.data();
      }
      seal_unit(unit, source);
      at += count;
    }
    return write_sealed(layout_.unit_at(offset));
  }

 private:
  using Unit = UnitLayout::Unit;

  Cipher::Context context_of(const Unit& unit) const {
    return {layout_.purpose, {static_cast<std::uint64_t>(unit.index)}};
  }

  // SQLite reads headers and log frames before it has recovered from a crash, and takes zeros for a
  // torn write. A page that is not authentic ends a rollback, and is damage anywhere else.
  int code_for_damage(std::int64_t read_bytes, std::int64_t end) const {
    // Some builds of SQLite read parts of overflow pages directly.
    if (&layout_ == &database_layout && end > database_header_bytes) return SQLITE_CORRUPT;
    if (read_bytes != EncryptingVfs::page_bytes) return SQLITE_OK;
    return &layout_ == &journal_layout ? SQLITE_IOERR_SHORT_READ : SQLITE_CORRUPT;
  }

  int read_unit(const Unit& unit, char* out) {
    const int code = base()->pMethods->xRead(
        base(), stored_.data(), static_cast<int>(unit.stored_size()), unit.stored_start());
    if (code != SQLITE_OK) return code;
    const std::string_view stored(stored_.data(), static_cast<std::size_t>(unit.stored_size()));
    return cipher_.open(stored, context_of(unit), out) ? SQLITE_OK : SQLITE_CORRUPT;
  }

  void seal_unit(const Unit& unit, const char* plain) {
    cipher_.seal({plain, static_cast<std::size_t>(unit.size)}, context_of(unit), sealed_);
  }

  int write_sealed(const Unit& first) {
    return base()->pMethods->xWrite(base(), sealed_.data(), static_cast<int>(sealed_.size()),
                                    first.stored_start());
  }

  // SQLite may skip pages of a database and read them later. A hole would not be authentic.
  int fill_gap(std::int64_t offset) {
    if (&layout_ != &database_layout) return SQLITE_OK;
    static constexpr std::array<char, EncryptingVfs::page_bytes> zeros{};
    sqlite3_int64 end = 0;
    int code = size(&end);
    for (; code == SQLITE_OK && end + layout_.body <= offset; end += layout_.body) {
      sealed_.clear();
      seal_unit(layout_.unit_at(end), zeros.data());
      code = write_sealed(layout_.unit_at(end));
    }
    return code;
  }

  const Cipher& cipher_;
  const UnitLayout& layout_;
  std::vector<char> base_;  // the sqlite3_file of the base VFS

  // A DeferringVfs reads on one thread while it writes on another. No read may see half a unit.
  std::mutex mutex_;
  std::array<char, EncryptingVfs::page_bytes> plain_{};
  std::array<char, EncryptingVfs::stored_page_bytes> stored_{};
  std::string sealed_;
};

struct EncryptedHandle : sqlite3_file {
  EncryptedFile* file;  // owned
};

EncryptedFile& encrypted_file(sqlite3_file* handle) {
  return *static_cast<EncryptedHandle*>(handle)->file;
}

template <auto method, class... Arguments>
int call_base(sqlite3_file* handle, Arguments... arguments) {
  sqlite3_file* base = encrypted_file(handle).base();
  return (base->pMethods->*method)(base, arguments...);
}

sqlite3_io_methods make_encrypting_methods() {
  using Methods = sqlite3_io_methods;
  Methods out{};
  out.iVersion = 1;
  out.xClose = [](sqlite3_file* handle) {
    const std::unique_ptr<EncryptedFile> owner(&encrypted_file(handle));
    return call_base<&Methods::xClose>(handle);
  };
  out.xRead = [](sqlite3_file* handle, void* to, int size, sqlite3_int64 offset) {
    return encrypted_file(handle).read(static_cast<char*>(to), size, offset);
  };
  out.xWrite = [](sqlite3_file* handle, const void* from, int size, sqlite3_int64 offset) {
    return encrypted_file(handle).write(static_cast<const char*>(from), size, offset);
  };
  out.xTruncate = [](sqlite3_file* handle, sqlite3_int64 size) {
    return encrypted_file(handle).truncate(size);
  };
  out.xFileSize = [](sqlite3_file* handle, sqlite3_int64* size) {
    return encrypted_file(handle).size(size);
  };
  out.xSync = call_base<&Methods::xSync>;
  out.xLock = call_base<&Methods::xLock>;
  out.xUnlock = call_base<&Methods::xUnlock>;
  out.xCheckReservedLock = call_base<&Methods::xCheckReservedLock>;
  out.xFileControl = [](sqlite3_file* handle, int operation, void* argument) {
    // These would extend the file with bytes that are not authentic.
    const bool extends =
        operation == SQLITE_FCNTL_SIZE_HINT || operation == SQLITE_FCNTL_CHUNK_SIZE;
    return extends ? SQLITE_OK : call_base<&Methods::xFileControl>(handle, operation, argument);
  };
  out.xSectorSize = [](sqlite3_file*) { return static_cast<int>(journal_sector_bytes); };
  out.xDeviceCharacteristics = [](sqlite3_file* handle) {
    return call_base<&Methods::xDeviceCharacteristics>(handle) & SQLITE_IOCAP_POWERSAFE_OVERWRITE;
  };
  return out;
}

std::string unique_encrypting_name() {
  static std::atomic<std::uint64_t> count{0};
  return "rejoin-encrypting-" + std::to_string(++count);
}

}  // namespace

EncryptingVfs::EncryptingVfs(sqlite3_vfs* base, CipherPtr cipher)
    : base_(base),
      cipher_(std::move(cipher)),
      name_(unique_encrypting_name()),
      registered_{*base, this} {
  sqlite3_vfs& vfs = registered_.vfs;
  vfs.zName = name_.c_str();
  vfs.szOsFile = std::max<int>(base->szOsFile, sizeof(EncryptedHandle));
  vfs.xOpen = open;
  sqlite3_vfs_register(&vfs, 0);
}

EncryptingVfs::~EncryptingVfs() { sqlite3_vfs_unregister(get()); }

Result<std::unique_ptr<EncryptingVfs>> EncryptingVfs::of_directory(const std::string& directory,
                                                                   sqlite3_vfs* base) {
  if (base == nullptr || !has_real_files(base)) return std::unique_ptr<EncryptingVfs>();
  REJOIN_TRY_ASSIGN(CipherPtr cipher, cipher_of(directory));
  return cipher ? std::make_unique<EncryptingVfs>(base, std::move(cipher)) : nullptr;
}

const Cipher* EncryptingVfs::cipher_in(sqlite3_vfs* vfs) {
  return vfs->xOpen == open ? reinterpret_cast<Registered*>(vfs)->owner->cipher_.get() : nullptr;
}

std::optional<std::int64_t> EncryptingVfs::find_damaged_page(const Connection& connection) {
  if (cipher_in(connection.vfs()) == nullptr) return std::nullopt;
  sqlite3_file* file = nullptr;
  sqlite3_file_control(connection.handle(), "main", SQLITE_FCNTL_FILE_POINTER,
                       static_cast<void*>(&file));
  std::array<char, page_bytes> page{};
  for (std::int64_t index = 0;; ++index) {
    const int code = file->pMethods->xRead(file, page.data(), page_bytes, index * page_bytes);
    if (code == SQLITE_CORRUPT) return index + 1;
    if (code != SQLITE_OK) return std::nullopt;
  }
}

int EncryptingVfs::open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                        int* out) {
  static const sqlite3_io_methods methods = make_encrypting_methods();
  const EncryptingVfs& self = *reinterpret_cast<Registered*>(vfs)->owner;
  const UnitLayout* const layout = layout_of(path, flags);
  if (layout == nullptr) return self.base_->xOpen(self.base_, path, file, flags, out);
  file->pMethods = nullptr;
  auto opened = std::make_unique<EncryptedFile>(*self.cipher_, *layout, self.base_->szOsFile);
  sqlite3_file* const base = opened->base();
  const int code = self.base_->xOpen(self.base_, path, base, flags, out);
  if (code == SQLITE_OK) {
    new (file) EncryptedHandle{{&methods}, opened.release()};
  } else if (base->pMethods != nullptr) {
    base->pMethods->xClose(base);
  }
  return code;
}

}  // namespace rejoin::node::sqlite
