#include "platform/page_cache.h"

#include <fcntl.h>
#include <sys/uio.h>

#include <cerrno>
#include <utility>

namespace rejoin::platform {

Descriptor open_to_read(const std::string& path) {
  return Descriptor(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
}

std::optional<std::string> read_if_cached(const Descriptor& file, std::size_t offset,
                                          std::size_t size) {
  std::string bytes(size, '\0');
  const iovec whole{bytes.data(), size};
  auto count = ::preadv2(file.get(), &whole, 1, static_cast<off_t>(offset), RWF_NOWAIT);
  if (count < 0 && errno != EAGAIN)
    count = ::preadv(file.get(), &whole, 1, static_cast<off_t>(offset));
  if (!std::cmp_equal(count, size)) return std::nullopt;
  return bytes;
}

}  // namespace rejoin::platform
