// An allocator for the nodes of a container that outlive their neighbours on the heap. Scattered
// among them, they would keep the pages from being returned to the system.
#pragma once

#include <boost/pool/pool_alloc.hpp>
#include <cstddef>
#include <memory>
#include <mutex>

namespace rejoin {

// Single objects come from a process-wide pool, which stays at its peak size. Arrays, such as the
// buckets of a hash table, come from the heap.
template <class T>
struct PoolAllocator {
  using value_type = T;

  PoolAllocator() = default;
  template <class U>
  explicit PoolAllocator(const PoolAllocator<U>& /*other*/) {}

  T* allocate(std::size_t count) {
    return count == 1 ? Pool::allocate() : std::allocator<T>().allocate(count);
  }
  void deallocate(T* objects, std::size_t count) {
    count == 1 ? Pool::deallocate(objects) : std::allocator<T>().deallocate(objects, count);
  }
  bool operator==(const PoolAllocator&) const = default;

 private:
  static constexpr unsigned first_block_objects = 64;
  static constexpr unsigned block_objects_max = 4096;
  using Pool = boost::fast_pool_allocator<T, boost::default_user_allocator_new_delete, std::mutex,
                                          first_block_objects, block_objects_max>;
};

}  // namespace rejoin
