// On a hub: counts a space's held writes, at most once per exchange interval while it changes.
#pragma once

#include "replica/step.h"

namespace rejoin::node::held_count {

void on_change(Step& step);
void tick(Step& step);

}  // namespace rejoin::node::held_count
