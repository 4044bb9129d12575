#include "redis/scripts/heap.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <functional>

namespace rejoin::node::redis {
namespace {

constexpr std::size_t region_bytes = 128U << 10;
constexpr std::size_t chunk_bytes = 32U << 10;

}  // namespace

Heap::Heap(std::size_t bytes_max)
    : bytes_max_(std::max(bytes_max, region_bytes)),
      region_(region_bytes),
      used_(region_bytes),
      small_{.next = region_.data(), .left = region_bytes} {}

void* Heap::resize(void* block, std::size_t old_size, std::size_t size) noexcept {
  if (size > bytes_max_) return nullptr;
  if (size > small_bytes_max && is_large(block, old_size)) {
    return resize_large(block, old_size, size);
  }
  void* moved = size == 0 ? nullptr : allocate(size);
  if (block == nullptr || (moved == nullptr && size > 0)) return moved;
  if (moved != nullptr) std::memcpy(moved, block, std::min(old_size, size));
  release(block, old_size);
  return moved;
}

void* Heap::allocate(std::size_t size) {
  const std::size_t granules = (size + granule - 1) / granule;
  if (size > small_bytes_max) {
    if (!image_.empty()) return resize_large(nullptr, 0, size);
  } else if (void* block = small_.free_lists[granules]; block != nullptr) {
    small_.free_lists[granules] = *static_cast<void**>(block);
    return block;
  }
  if (granules * granule > small_.left) {
    void* chunk = image_.empty() ? nullptr : resize_large(nullptr, 0, chunk_bytes);
    if (chunk == nullptr) return nullptr;
    small_.next = static_cast<std::byte*>(chunk);
    small_.left = chunk_bytes;
  }
  void* block = small_.next;
  small_.next += granules * granule;
  small_.left -= granules * granule;
  return block;
}

void Heap::release(void* block, std::size_t size) {
  if (size <= small_bytes_max) {
    void*& first = small_.free_lists[(size + granule - 1) / granule];
    *static_cast<void**>(block) = first;
    first = block;
  } else if (is_large(block, size)) {
    LargeHeader* header = static_cast<LargeHeader*>(block) - 1;
    header->previous->next = header->next;
    header->next->previous = header->previous;
    std::free(header);
    used_ -= size;
  }
}

bool Heap::is_large(const void* block, std::size_t size) const {
  const std::less<> precedes;
  const void* begin = region_.data();
  const void* end = region_.data() + region_.size();
  return size > small_bytes_max && (precedes(block, begin) || !precedes(block, end));
}

void* Heap::resize_large(void* block, std::size_t old_size, std::size_t size) {
  if (size > room() + old_size) return nullptr;
  LargeHeader* old_header = block == nullptr ? nullptr : static_cast<LargeHeader*>(block) - 1;
  auto* header = static_cast<LargeHeader*>(std::realloc(old_header, sizeof(LargeHeader) + size));
  if (header == nullptr) return nullptr;
  if (block == nullptr) *header = {&large_, large_.next};
  header->previous->next = header->next->previous = header;
  used_ = used_ - old_size + size;
  return header + 1;
}

void Heap::free_all() {
  for (LargeHeader* header = large_.next; header != &large_;) {
    LargeHeader* next = header->next;
    std::free(header);
    header = next;
  }
  large_ = {&large_, &large_};
  used_ = region_.size();
}

void Heap::save() {
  image_.assign(region_.data(), small_.next);
  saved_small_ = small_;
}

void Heap::restore() noexcept {
  free_all();
  std::ranges::copy(image_, region_.begin());
  small_ = saved_small_;
}

}  // namespace rejoin::node::redis
