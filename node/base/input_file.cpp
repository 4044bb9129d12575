#include "rejoin/node/input_file.h"

#include <fcntl.h>
#include <unistd.h>
#include <zlib.h>
#include <zstd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

#include "rejoin/node/text_file.h"

namespace rejoin::node {
namespace {

constexpr std::string_view gzip_magic = "\x1F\x8B";
constexpr std::string_view zstd_magic = "\x28\xB5\x2F\xFD";
constexpr std::size_t read_bytes = 1u << 18;

// Also of a file that was cut within its first bytes.
bool begins_with(std::string_view bytes, std::string_view magic) {
  return !bytes.empty() && bytes.starts_with(magic.substr(0, bytes.size()));
}

// What is said of a compressed file, with the byte at which it stops making sense.
struct Unpacking {
  const std::string& path;
  std::string_view packed;
  std::size_t bytes_max;
  std::string plain = {};

  Error malformed(const std::string& what) const {
    return make_error(ErrorCode::malformed, what, path);
  }
  Error cut_short() const {
    return malformed("the compressed data is truncated at byte " + std::to_string(packed.size()) +
                     "; copy it again");
  }
  Error damaged(std::size_t at, const char* words) const {
    return malformed("the compressed data is damaged at byte " + std::to_string(at) + " (" + words +
                     "); copy it again");
  }
  Status add(std::string_view piece) {
    plain.append(piece);
    if (plain.size() <= bytes_max) return {};
    return make_error(ErrorCode::limit_exceeded,
                      "decompresses to more than " + std::to_string(bytes_max) + " bytes", path);
  }
};

// Members follow each other; zeros behind the last one fill up a block of a tape or disk.
Status unpack_gzip(Unpacking& file) {
  struct End {
    void operator()(z_stream* stream) const { inflateEnd(stream); }
  };
  z_stream stream{};
  constexpr int gzip_only = 16 + MAX_WBITS;
  if (inflateInit2(&stream, gzip_only) != Z_OK) return file.malformed("cannot be decompressed");
  const std::unique_ptr<z_stream, End> end(&stream);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(file.packed.data()));
  stream.avail_in = static_cast<uInt>(file.packed.size());
  std::string piece(read_bytes, '\0');
  while (true) {
    stream.next_out = reinterpret_cast<Bytef*>(piece.data());
    stream.avail_out = static_cast<uInt>(piece.size());
    const int code = inflate(&stream, Z_NO_FLUSH);
    const std::size_t at = file.packed.size() - stream.avail_in;
    if (auto added = file.add({piece.data(), piece.size() - stream.avail_out}); !added)
      return added;
    if (code == Z_STREAM_END) {
      if (file.packed.find_first_not_of('\0', at) == std::string_view::npos) return {};
      inflateReset(&stream);
    } else if (code == Z_BUF_ERROR || (code == Z_OK && stream.avail_out > 0)) {
      return file.cut_short();
    } else if (code != Z_OK) {
      return file.damaged(at, stream.msg != nullptr ? stream.msg : zError(code));
    }
  }
}

Status unpack_zstd(Unpacking& file) {
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                     &ZSTD_freeDCtx);
  ZSTD_inBuffer in{file.packed.data(), file.packed.size(), 0};
  std::string piece(read_bytes, '\0');
  while (true) {
    ZSTD_outBuffer out{piece.data(), piece.size(), 0};
    const std::size_t code = ZSTD_decompressStream(context.get(), &out, &in);
    if (ZSTD_isError(code)) return file.damaged(in.pos, ZSTD_getErrorName(code));
    if (auto added = file.add({piece.data(), out.pos}); !added) return added;
    if (in.pos < in.size || out.pos == out.size) continue;
    return code == 0 ? Status() : Status(file.cut_short());
  }
}

Result<std::string> read_all(const std::string& path, std::size_t bytes_max) {
  const int descriptor = path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                     : ::open(with_home(path).c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) {
    return make_error(ErrorCode::not_found, std::string("cannot be read: ") + std::strerror(errno),
                      path);
  }
  std::string bytes, piece(read_bytes, '\0');
  ssize_t count = 0;
  while ((count = ::read(descriptor, piece.data(), piece.size())) != 0) {
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 || bytes.size() > bytes_max) break;
    bytes.append(piece, 0, static_cast<std::size_t>(count));
  }
  const int failed = errno;
  ::close(descriptor);
  if (count < 0) {
    return make_error(ErrorCode::io, std::string("cannot be read: ") + std::strerror(failed), path);
  }
  if (bytes.size() <= bytes_max) return bytes;
  return make_error(ErrorCode::limit_exceeded,
                    "is longer than " + std::to_string(bytes_max) + " bytes", path);
}

}  // namespace

Result<std::string> read_input(const std::string& path, std::size_t bytes_max) {
  auto bytes = read_all(path, bytes_max);
  if (!bytes) return bytes;
  const bool is_gzip = begins_with(*bytes, gzip_magic);
  if (!is_gzip && !begins_with(*bytes, zstd_magic)) return bytes;
  Unpacking file{path, *bytes, bytes_max};
  if (auto unpacked = is_gzip ? unpack_gzip(file) : unpack_zstd(file); !unpacked) {
    return std::move(unpacked).error();
  }
  return std::move(file.plain);
}

}  // namespace rejoin::node
