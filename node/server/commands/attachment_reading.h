// Reading attachments without holding a thread while the content is on its way.
#pragma once

#include <cstdint>
#include <string>

#include "rejoin/node/attachments.h"
#include "server/state/request.h"

namespace rejoin::node {

// Like Attachments::read(), but it throws RequestError.
Task<std::string> read_attachment(const ClientSession& session, Attachments attachments,
                                  AttachmentReference reference, std::uint64_t offset,
                                  std::size_t bytes, Deadline deadline);

// Pauses between two attempts. Returns false if there is to be no further one.
Task<bool> pause_before_retry(const ClientSession& session, Deadline began, Deadline deadline);

}  // namespace rejoin::node
