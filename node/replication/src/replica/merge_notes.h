// Counts the conflicts that merges leave, and holds the writes that they find without a target.
#pragma once

#include "replica/step.h"

namespace rejoin::node::merge_notes {

void on_change(Step& step);
void tick(Step& step);

}  // namespace rejoin::node::merge_notes
