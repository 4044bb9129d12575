// The application API (rejoin/api.h), with Document, JSON, history, attachments and all agent
// types.
#pragma once

#include "rejoin/api.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/agent/budget.h"
#include "rejoin/crdt/agent/forecast.h"
#include "rejoin/crdt/agent/session.h"
#include "rejoin/crdt/agent/training_run.h"
#include "rejoin/crdt/agent/windowed_counter.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/superseded.h"
#include "rejoin/node/affinity.h"
#include "rejoin/node/attachments.h"
#include "rejoin/node/node.h"
