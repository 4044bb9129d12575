// The textual forms of a reference.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "rejoin/node/attachments.h"

namespace rejoin::node::attachments {

using Reference = AttachmentReference;

// Visits every reference that occurs in the bytes.
void find_references(std::string_view bytes, const std::function<void(const Reference&)>& visit);

std::string file_name(const Reference& reference);
std::optional<Reference> parse_file_name(std::string_view name);

// For messages. It omits the key, so it grants no access.
std::string describe(const Reference& reference);

}  // namespace rejoin::node::attachments
