#include "platform/spare_memory.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <span>

namespace rejoin {

// The settings of malloc are the program's, not a library's. So the memory is taken once more, and
// the system is told that its contents are not needed.
void give_back_memory_of_thread(std::size_t bytes) {
  constexpr std::size_t block_bytes = 1u << 20;
  std::array<void*, 64> all{};  // malloc keeps no more than that
  const std::span blocks(all.data(), std::min(all.size(), bytes / block_bytes));
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  for (void*& block : blocks) {
    block = std::malloc(block_bytes);
    void* pages = block;
    std::size_t size = block_bytes;
    if (block == nullptr || std::align(page, page, pages, size) == nullptr) break;
    (void)::madvise(pages, size / page * page, MADV_DONTNEED);
  }
  for (void* block : blocks) std::free(block);
}

}  // namespace rejoin
