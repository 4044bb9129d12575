// Space (rejoin/api/space.h), with Document and the types of its history queries.
#pragma once

#include "rejoin/api/space.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/load_error.h"
#include "rejoin/crdt/revert.h"
#include "rejoin/node/committed.h"
#include "rejoin/node/history.h"

namespace rejoin::node {

// The result of Space::revert(), undo() and redo().
struct Space::Revert {
  Receipt receipt;
  Reverted reverted;
  Dot event;  // that was undone or redone
};

}  // namespace rejoin::node
