#include "s3/format/attachment_files.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include "attachments/content.h"
#include "attachments/disk_files.h"
#include "attachments/encrypted_files.h"

namespace rejoin::node::s3 {
namespace {

std::shared_ptr<attachments::Files> files_beside(const std::string& directory,
                                                 const std::filesystem::path& name,
                                                 const CipherPtr& cipher) {
  return attachments::files_in_folder(directory, name.parent_path().filename(), cipher);
}

}  // namespace

std::vector<DumpedAttachment> attachments_to_dump(const std::vector<StoreFile>& files,
                                                  const Cipher* cipher) {
  std::vector<DumpedAttachment> out;
  for (const StoreFile& file : files) {
    if (!attachments::is_complete_file(file.name)) continue;
    if (cipher == nullptr) {
      out.push_back({file.name, file.bytes, file.name});
      continue;
    }
    const std::filesystem::path stored = file.name;
    const std::string name = cipher->opened_name(stored.stem().native()).value_or("");
    const auto reference = attachments::parse_file_name(name);
    if (!reference) continue;  // the node ignores it, too
    const std::uint64_t links = attachments::chunk_count(*reference) * attachments::link_bytes;
    out.push_back({stored.parent_path() / name, reference->size + links, file.name});
  }
  std::ranges::sort(out, {}, &DumpedAttachment::name);
  return out;
}

Status decrypt_attachment(const std::string& directory, const DumpedAttachment& file,
                          const CipherPtr& cipher,
                          const std::function<Status(std::string_view)>& out) {
  const std::filesystem::path name = file.name;
  std::uint64_t left = file.bytes;
  const auto pass_on = [&](std::string_view piece) {
    piece = piece.substr(0, left);
    left -= piece.size();
    return piece.empty() ? Status() : out(piece);
  };
  REJOIN_TRY(attachments::read_despite_damage(*files_beside(directory, name, cipher),
                                              name.filename(), pass_on));
  while (left > 0) REJOIN_TRY(pass_on(std::string(attachments::chunk_bytes, '\0')));  // truncated
  return {};
}

backup::Receiver encrypting_receiver(const std::string& directory, const CipherPtr& cipher) {
  struct Target {
    std::shared_ptr<attachments::Files> files;
    std::string name;
    std::uint64_t end = 0;
  };
  const auto target = std::make_shared<Target>();
  return {[=](std::string_view name) {
            const std::filesystem::path path = name;
            *target = {files_beside(directory, path, cipher), path.filename()};
            return target->files->write(target->name, 0, "");
          },
          [=](std::string_view piece) {
            const std::uint64_t offset = std::exchange(target->end, target->end + piece.size());
            return target->files->write(target->name, offset, piece);
          },
          [=] { return target->files->sync(target->name); }};
}

}  // namespace rejoin::node::s3
