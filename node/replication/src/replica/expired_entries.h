// Votes on the entries that have expired, and removes those on which all members agree.
#pragma once

#include "replica/step.h"

namespace rejoin::node::expired_entries {

void visit(Step& step);  // when an expiry time has passed, or `expiry.collect_at` has

}  // namespace rejoin::node::expired_entries
