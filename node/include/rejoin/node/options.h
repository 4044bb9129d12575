// NodeOptions (rejoin/api/options.h), with the options of the protocol core.
#pragma once

#include "rejoin/api/options.h"
#include "rejoin/node/core.h"
#include "rejoin/node/rights.h"
