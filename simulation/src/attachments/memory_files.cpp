#include "attachments/memory_files.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace rejoin::simulation {
namespace {

Error no_such_file() { return make_error(ErrorCode::not_found, "no such file"); }

}  // namespace

void MemoryFiles::lose_power(Random& random) {
  for (auto& [name, file] : files_) {
    if (std::exchange(file.is_synced, true) || file.bytes.empty()) continue;
    const std::size_t at = random.below(file.bytes.size());
    if (random.coin()) {
      file.bytes.resize(at);
    } else {
      std::fill_n(&file.bytes[at], std::min<std::size_t>(4096, file.bytes.size() - at), '\0');
    }
  }
}

void MemoryFiles::flip_bit(const std::string& name, Random& random) {
  std::string& bytes = files_.at(name).bytes;
  bytes[random.below(bytes.size())] ^= 1;
}

std::vector<std::string> MemoryFiles::names() const {
  const auto names = std::views::keys(files_);
  return {names.begin(), names.end()};
}

class MemoryFiles::NameOrder final : public Listing {
 public:
  explicit NameOrder(const MemoryFiles& folder) : folder_(folder) {}

  Result<std::string> next() override {
    const auto file = folder_.files_.upper_bound(last_);
    if (file == folder_.files_.end()) return std::string();
    return last_ = file->first;
  }

 private:
  const MemoryFiles& folder_;
  std::string last_;
};

std::unique_ptr<MemoryFiles::Listing> MemoryFiles::list() {
  return std::make_unique<NameOrder>(*this);
}

Result<std::string> MemoryFiles::read(const std::string& name, std::uint64_t offset,
                                      std::size_t bytes) {
  const auto file = files_.find(name);
  if (file == files_.end()) return no_such_file();
  const std::string& stored = file->second.bytes;
  return stored.substr(std::min<std::uint64_t>(offset, stored.size()), bytes);
}

Status MemoryFiles::write(const std::string& name, std::uint64_t offset, std::string_view bytes) {
  if (is_full_) return make_error(ErrorCode::disk_full, "the disk is full");
  File& file = files_[name];
  file.bytes.resize(std::max<std::uint64_t>(file.bytes.size(), offset + bytes.size()));
  file.bytes.replace(offset, bytes.size(), bytes);
  file.is_synced = false;
  return {};
}

Status MemoryFiles::sync(const std::string& name) {
  const auto file = files_.find(name);
  if (file == files_.end()) return no_such_file();
  file->second.is_synced = true;
  return {};
}

Status MemoryFiles::rename(const std::string& from, const std::string& to) {
  auto file = files_.extract(from);
  if (!file) return no_such_file();
  files_[to] = std::move(file.mapped());
  return {};
}

Status MemoryFiles::remove(const std::string& name) {
  files_.erase(name);
  return {};
}

}  // namespace rejoin::simulation
