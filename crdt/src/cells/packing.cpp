#include "cells/packing.h"

#include <zstd.h>

#include <atomic>
#include <new>

#include "rejoin/crdt/limits.h"

namespace rejoin {

namespace {

// zlib is several times slower at the same ratio.
enum Packing : char { plain_bytes = 0, zstd_bytes = 1 };

constexpr std::size_t worth_packing = 64;  // bytes
// What may always be claimed, and how many times the packed size beyond it. Real deltas beyond both
// are sent as they are.
constexpr std::size_t unpacked_always = std::size_t{64} << 20;
constexpr std::size_t unpacked_times = 100;

int level_of(Effort effort) { return effort == Effort::memory ? 1 : ZSTD_CLEVEL_DEFAULT; }

// To make one of the library's contexts takes longer than to pack a few kilobytes with it. So the
// process keeps one for whoever comes next, unless it grew large. Results do not depend on it.
template <auto make, auto size_of, auto destroy, class Use>
std::size_t with_context(Use use) {
  constexpr std::size_t kept_bytes_max = 1u << 20;
  static std::atomic<decltype(make())> spare{nullptr};
  auto* context = spare.exchange(nullptr);
  if (context == nullptr) context = make();
  if (context == nullptr) throw std::bad_alloc();
  const std::size_t outcome = use(context);
  destroy(size_of(context) > kept_bytes_max ? context : spare.exchange(context));
  return outcome;
}

}  // namespace

std::string packed(std::string_view plain, Effort effort) {
  if (plain.size() >= worth_packing) {
    std::string out(1 + ZSTD_compressBound(plain.size()), '\0');
    const std::size_t size =
        with_context<ZSTD_createCCtx, ZSTD_sizeof_CCtx, ZSTD_freeCCtx>([&](ZSTD_CCtx* context) {
          return ZSTD_compressCCtx(context, out.data() + 1, out.size() - 1, plain.data(),
                                   plain.size(), level_of(effort));
        });
    const bool plausible = plain.size() <= unpacked_always || plain.size() / unpacked_times <= size;
    if (!ZSTD_isError(size) && size < plain.size() && plausible) {
      out[0] = zstd_bytes;
      out.resize(1 + size);
      out.shrink_to_fit();
      return out;
    }
  }
  std::string out(1, plain_bytes);
  out.append(plain);
  return out;
}

Result<std::string> unpacked(std::string_view bytes, std::string_view subject) {
  const auto malformed = [&](const char* what) {
    return make_error(ErrorCode::malformed, std::string(subject) + ": " + what);
  };
  if (bytes.empty()) return malformed("it is empty");
  const char how = bytes[0];
  bytes.remove_prefix(1);
  if (how == plain_bytes) return std::string(bytes);
  if (how != zstd_bytes) return malformed("unknown compression method");
  const unsigned long long size = ZSTD_getFrameContentSize(bytes.data(), bytes.size());
  if (size == ZSTD_CONTENTSIZE_ERROR || size == ZSTD_CONTENTSIZE_UNKNOWN) {
    return malformed("decompression failed");
  }
  if (size > limits::delta_bytes_max ||
      (size > unpacked_always && size / unpacked_times > bytes.size())) {
    return malformed("its declared uncompressed size is too large");
  }
  std::string plain(static_cast<std::size_t>(size), '\0');
  const std::size_t got =
      with_context<ZSTD_createDCtx, ZSTD_sizeof_DCtx, ZSTD_freeDCtx>([&](ZSTD_DCtx* context) {
        return ZSTD_decompressDCtx(context, plain.data(), plain.size(), bytes.data(), bytes.size());
      });
  if (ZSTD_isError(got) || got != plain.size()) return malformed("decompression failed");
  return plain;
}

}  // namespace rejoin
