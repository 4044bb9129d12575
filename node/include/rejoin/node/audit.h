// Verifying the history of a stopped node that has any number of spaces.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "rejoin/node/history.h"

namespace rejoin::node {

// Like audit_store(), but passes the spaces to `visit` one at a time, in byte order of their names,
// system spaces included. An error from `visit` ends it.
using AuditedSpaceVisitor = std::function<Status(AuditedSpace& space)>;
Status audit_each(const std::string& directory, const std::map<std::string, Heads>& expected,
                  const AuditedSpaceVisitor& visit);

}  // namespace rejoin::node
