// Bounded counters whose rights any node hands over on request, without a configured rule.
//
// Some clients make a counter for each thing that may happen only once, so no config can list them.
// Such a counter is named "rejoin.handover". A client that asks for its rights also writes the
// counter's path to a register of the root map "rejoin.requests", and removes that register
// afterwards. A node therefore looks at open requests only, however many counters there are.
#pragma once

#include <string>

#include "core/rights.h"
#include "rejoin/crdt/document.h"

namespace rejoin::node {

// Adds a rule that keeps no rights for each counter that is listed in the document.
void add_handover_rules(const Document& document, const std::string& space, RightsAnswers& answers);

}  // namespace rejoin::node
