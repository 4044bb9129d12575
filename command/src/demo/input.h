// The sessions that the demo plays.
#pragma once

#include <string_view>

#include "rejoin/simulation/recorded_sessions.h"

namespace rejoin::demo {

using InputSession = simulation::RecordedSession;
using simulation::parse_sessions;
using simulation::read_sessions_text;

// The sample that is built into the program: examples/sessions.jsonl.
std::string_view sample_text();

}  // namespace rejoin::demo
