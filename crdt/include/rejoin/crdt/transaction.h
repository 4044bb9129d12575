// Transaction, with the Document that begins one.
#pragma once

#include <memory>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
