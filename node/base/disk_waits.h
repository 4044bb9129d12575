// Keeps an event loop from waiting for the disk.
#pragma once

#include "rejoin/crdt/result.h"

namespace rejoin::node {

// While one exists, a read or transaction on this thread fails with `busy` instead of waiting for
// the disk, or for a thread that may do so. The caller then repeats it on another thread.
class NoDiskWaits {
 public:
  NoDiskWaits();
  ~NoDiskWaits();
  NoDiskWaits(const NoDiskWaits&) = delete;
  NoDiskWaits& operator=(const NoDiskWaits&) = delete;

  // These are about the calling thread.
  static bool is_active();
  static Error refuse();  // returns the error for the caller
  static bool has_refused();

  // For work that cannot be repeated, such as what the thread does for the whole node.
  class Suspension {
   public:
    Suspension();
    Suspension(Suspension&& other) noexcept;
    Suspension& operator=(Suspension&&) = delete;
    ~Suspension();

   private:
    NoDiskWaits* suspended_;
  };

 private:
  NoDiskWaits* const outer_;
  bool has_refused_ = false;
};

}  // namespace rejoin::node
