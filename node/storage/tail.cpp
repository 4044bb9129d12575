#include "storage/tail.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <xxhash.h>

#include <cstdio>
#include <string_view>

#include "platform/system.h"
#include "rejoin/crdt/codec.h"

namespace rejoin::node::sqlite {
namespace {

constexpr std::string_view first_acked_magic = "RJNACK1\n";  // of stores up to format 2
constexpr std::string_view acked_magic = "RJNACK2\n";
constexpr std::uint64_t flag_uncertain = 1;
constexpr std::uint64_t flag_closed = 2;

}  // namespace

std::string Acknowledged::encode() const {
  std::string out(acked_magic);
  Writer to(out);
  to.fixed64(static_cast<std::uint64_t>(commits));
  to.fixed64(boot);
  to.fixed64((uncertain ? flag_uncertain : 0) | (closed ? flag_closed : 0));
  to.fixed64(place);
  to.fixed64(written_ms);
  to.fixed64(XXH3_64bits(out.data(), out.size()));
  return out;
}

std::optional<Acknowledged> Acknowledged::decode(std::string_view bytes) {
  const bool is_first = bytes.starts_with(first_acked_magic);
  if (!is_first && !bytes.starts_with(acked_magic)) return std::nullopt;
  Reader in(bytes);
  in.raw(acked_magic.size());
  Acknowledged out;
  out.commits = static_cast<std::int64_t>(in.fixed64());
  out.boot = in.fixed64();
  const std::uint64_t flags = in.fixed64();
  if (flags > (flag_uncertain | flag_closed)) return std::nullopt;
  out.uncertain = (flags & flag_uncertain) != 0;
  out.closed = (flags & flag_closed) != 0;
  if (!is_first) {
    out.place = in.fixed64();
    out.written_ms = in.fixed64();
  }
  const std::uint64_t checksum = XXH3_64bits(bytes.data(), in.position());
  if (in.fixed64() != checksum || !in.ok() || !in.at_end()) return std::nullopt;
  return out;
}

std::uint64_t boot_hash(const std::string& text) {
  const std::string id = text.empty() ? platform::boot_id() : text;
  return id.empty() ? 0 : XXH3_64bits(id.data(), id.size());
}

std::uint64_t place_of(const std::string& path) {
  const auto found = platform::identity_of(path);
  if (!found) return 0;
  std::string id;
  Writer to(id);
  to.fixed64(found->inode);
  to.fixed64(found->birth_seconds);
  to.fixed64(found->birth_nanoseconds);
  return XXH3_64bits(id.data(), id.size());
}

bool is_in_its_place(const Acknowledged& acknowledged, const std::string& path,
                     std::uint64_t boot) {
  struct stat found {};
  if (::stat(path.c_str(), &found) != 0 || acknowledged.place != place_of(path)) return false;
  // The file system notes the time of a write by itself, some milliseconds early or late. A power
  // loss may leave the time of a later write than it leaves contents of: dirty pages wait for half
  // a minute.
  const std::int64_t tolerance_ms = boot != 0 && acknowledged.boot == boot ? 200 : 60'000;
  const std::int64_t changed_ms =
      std::int64_t{found.st_ctim.tv_sec} * 1000 + found.st_ctim.tv_nsec / 1'000'000;
  const std::int64_t difference = changed_ms - static_cast<std::int64_t>(acknowledged.written_ms);
  return difference > -tolerance_ms && difference < tolerance_ms;
}

Result<std::optional<Acknowledged>> read_acknowledged(sqlite3_vfs* vfs, const std::string& path) {
  auto file = File::open_to_read(vfs, path);
  if (!file.ok()) return std::move(file).error();
  if (*file == nullptr) return std::optional<Acknowledged>();
  auto bytes = (*file)->read_all();
  if (!bytes.ok()) return std::move(bytes).error();
  return Acknowledged::decode(*bytes);
}

Status sync_log(sqlite3* db) {
  sqlite3_file* file = nullptr;
  sqlite3_file_control(db, "main", SQLITE_FCNTL_JOURNAL_POINTER, &file);
  const bool has_log = file != nullptr && file->pMethods != nullptr;
  const int code = has_log ? file->pMethods->xSync(file, SQLITE_SYNC_NORMAL) : SQLITE_OK;
  if (code == SQLITE_OK) return {};
  return make_error(ErrorCode::io, std::string("the write-ahead log cannot be synced: ") +
                                       sqlite3_errstr(code) + "; check the disk");
}

}  // namespace rejoin::node::sqlite
