// Files that a scenario names.
#pragma once

#include <memory>
#include <string>

namespace rejoin::simulation {

class LinkTrace;          // link_trace.h
class RegionLatency;      // link_trace.h
struct RecordedSessions;  // recorded_sessions.h

// A recording that a scenario names, and what is in it; null only while `file` is empty.
template <class T>
struct Recorded {
  std::string file;
  std::shared_ptr<const T> content = nullptr;
  friend bool operator==(const Recorded& a, const Recorded& b) { return a.file == b.file; }
};

}  // namespace rejoin::simulation
