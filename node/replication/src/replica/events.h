// Applies the events that peers send, in causal order.
#pragma once

#include "replica/step.h"

namespace rejoin::node::events {

void on_message(Step& step, const Peer& peer, const transport::Events& message);
void apply_waiting(Step& step);  // those whose dependencies have arrived

}  // namespace rejoin::node::events
