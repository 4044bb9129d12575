// The memory of a Lua state, which can be set back to a saved image.
#pragma once

#include <array>
#include <cstddef>
#include <vector>

namespace rejoin::node::redis {

// Until save(), all blocks lie in one region, so restore() is one copy. Later, small blocks are cut
// from chunks, and chunks and large blocks come from malloc().
class Heap {
 public:
  explicit Heap(std::size_t bytes_max);
  Heap(const Heap&) = delete;
  Heap& operator=(const Heap&) = delete;
  ~Heap() { free_all(); }

  // Like lua_Alloc. Returns null for a size of 0, and if the limit would be exceeded.
  void* resize(void* block, std::size_t old_size, std::size_t size) noexcept;

  void save();
  void restore() noexcept;  // frees all later blocks, and undoes all changes of the saved ones

  std::size_t used() const { return used_; }
  std::size_t room() const { return bytes_max_ - used_; }

 private:
  static constexpr std::size_t granule = alignof(std::max_align_t);
  static constexpr std::size_t small_bytes_max = 512;

  struct alignas(granule) LargeHeader {
    LargeHeader* previous;
    LargeHeader* next;
  };
  struct SmallBlocks {
    std::array<void*, small_bytes_max / granule + 1> free_lists = {};  // by size, in granules
    std::byte* next = nullptr;                                         // in the current chunk
    std::size_t left = 0;
  };

  void* allocate(std::size_t size);
  void release(void* block, std::size_t size);
  bool is_large(const void* block, std::size_t size) const;
  void* resize_large(void* block, std::size_t old_size, std::size_t size);
  void free_all();

  const std::size_t bytes_max_;
  std::vector<std::byte> region_;
  std::size_t used_;
  SmallBlocks small_;
  LargeHeader large_{&large_, &large_};  // a circular list

  std::vector<std::byte> image_;
  SmallBlocks saved_small_;
};

}  // namespace rejoin::node::redis
