// Keeps an event loop from waiting for the disk.
#pragma once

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
  static void refuse();
  static bool has_refused();

  // For work that the thread does for the whole node, and that cannot be repeated. The first
  // returns the argument for the second.
  static NoDiskWaits* suspend();
  static void resume(NoDiskWaits* suspended);

 private:
  NoDiskWaits* const outer_;
  bool has_refused_ = false;
};

}  // namespace rejoin::node
