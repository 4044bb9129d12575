// The metrics alone, for whoever reaches the address of [metrics]: see docs/how-to/operating.md.
#pragma once

#include "doors/listener.h"

namespace rejoin::node {

class Runtime;

Listener::Door metrics_door(Runtime& runtime);

}  // namespace rejoin::node
