// The application API: what a service needs to run a node and to use its spaces. Start with
// rejoin::node::Node and rejoin::node::Space, or with the guide (docs/how-to/cpp.md).
//
// For Document, history queries, attachments and search, include rejoin/rejoin.h or the feature's
// header.
#pragma once

#include "rejoin/api/expiry.h"
#include "rejoin/api/node.h"
#include "rejoin/api/session.h"
#include "rejoin/crdt/agent/budget.h"
#include "rejoin/crdt/types/float_counter.h"
