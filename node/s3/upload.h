// Making one backup.
#pragma once

#include <functional>
#include <memory>

#include "rejoin/node/s3_backup.h"
#include "s3/client/credentials.h"

namespace rejoin::node::s3 {

// upload_backup() with credentials that outlast the upload.
Result<Uploaded> upload_with(const std::shared_ptr<CredentialSource>& credentials,
                             const NodeOptions& options,
                             const std::function<Result<PinnedFiles>()>& pin_files, bool full,
                             const TransferHooks& hooks, bool takes_over = false);

}  // namespace rejoin::node::s3
