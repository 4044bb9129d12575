// Node (rejoin/api/node.h), with the types that all its functions return.
#pragma once

#include "rejoin/api/node.h"
#include "rejoin/api/options.h"
#include "rejoin/node/node_handle.h"
#include "rejoin/node/space_history.h"
