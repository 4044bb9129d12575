// Sessions (rejoin/api/session.h), with the Document that holds them.
#pragma once

#include "rejoin/api/session.h"
#include "rejoin/crdt/transaction.h"
