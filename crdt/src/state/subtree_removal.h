#pragma once

#include "cells/cell.h"
#include "nodes/node.h"
#include "rejoin/crdt/clock.h"

namespace rejoin {

// The removal of everything below a node that `clock` includes.
struct SubtreeRemoval {
  LocalDot dot;
  NodeIndex node;
  Clock clock;
  bool keep_self;  // the node's own entries stay
};

}  // namespace rejoin
