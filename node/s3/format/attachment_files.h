// A dump has the plain names and contents of attachments, also if its node encrypts its files.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "backup/restore.h"
#include "base/encryption/keyring.h"

namespace rejoin::node::s3 {

// The names are relative to the node's directory.
struct DumpedAttachment {
  std::string name;
  std::uint64_t bytes = 0;
  std::string stored_name;
};

// The attachments among pinned files, sorted by name. `cipher` may be null.
std::vector<DumpedAttachment> attachments_to_dump(const std::vector<StoreFile>& files,
                                                  const Cipher* cipher);
// Passes exactly file.bytes to `out`.
Status decrypt_attachment(const std::string& directory, const DumpedAttachment& file,
                          const CipherPtr& cipher,
                          const std::function<Status(std::string_view)>& out);
// Writes the attachments of a dump into an encrypted directory.
backup::Receiver encrypting_receiver(const std::string& directory, const CipherPtr& cipher);

}  // namespace rejoin::node::s3
