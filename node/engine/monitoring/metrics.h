// What a node counts and measures, as Prometheus reads it: see docs/how-to/operating.md.
#pragma once

#include <string>

namespace rejoin::node {

class Runtime;

// All metrics in Prometheus' text format. Nothing is kept for them beside what the runtime counts:
// they are put together when somebody asks.
std::string metrics_text(Runtime& runtime);

}  // namespace rejoin::node
