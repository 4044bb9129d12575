#include "base/packing.h"

#include <zstd.h>

#include <memory>

#include "rejoin/crdt/assert.h"

namespace rejoin::node {
namespace {

constexpr int compression_level = 3;

struct Free {
  void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
  void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
};

}  // namespace

std::string packed(std::string_view plain) {
  static thread_local const std::unique_ptr<ZSTD_CCtx, Free> context(ZSTD_createCCtx());
  std::string frame(ZSTD_compressBound(plain.size()), '\0');
  const std::size_t size = ZSTD_compressCCtx(context.get(), frame.data(), frame.size(),
                                             plain.data(), plain.size(), compression_level);
  REJOIN_ASSERT(!ZSTD_isError(size));
  frame.resize(size);
  return frame;
}

Result<std::string> unpacked(std::string_view frame, std::size_t bytes_max) {
  const auto damaged = [](const char* what) { return make_error(ErrorCode::corrupt, what); };
  const unsigned long long size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size == ZSTD_CONTENTSIZE_ERROR || size > bytes_max) return damaged("no Zstandard frame");
  static thread_local const std::unique_ptr<ZSTD_DCtx, Free> context(ZSTD_createDCtx());
  std::string plain(static_cast<std::size_t>(size), '\0');
  const std::size_t got =
      ZSTD_decompressDCtx(context.get(), plain.data(), plain.size(), frame.data(), frame.size());
  if (ZSTD_isError(got) || got != plain.size()) return damaged("its Zstandard frame is corrupt");
  return plain;
}

}  // namespace rejoin::node
