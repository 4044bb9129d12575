// Sessions (rejoin/api/session.h), with the Document that holds them.
#pragma once

#include "rejoin/api/session.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
