// Which spaces of an archive are in memory.
#include <utility>

#include "history/archive/archived_space.h"
#include "history/archive/file/archive_file.h"

namespace rejoin::node::history {
namespace {

constexpr std::size_t last_read_max = 16;

}  // namespace

Result<ArchivedSpace*> Archive::find(const std::string& space) const {
  if (const auto found = spaces_.find(space); found != spaces_.end()) return found->second.get();
  REJOIN_TRY_ASSIGN(std::unique_ptr<ArchivedSpace> read, read_space(*file_, space));
  if (!read) return nullptr;
  if (!options_.read_only) REJOIN_TRY(read_erasures(*file_, *read));
  if (last_read_.size() == last_read_max) {
    evict(last_read_.front());
    last_read_.pop_front();
  }
  last_read_.push_back(space);
  return spaces_.emplace(space, std::move(read)).first->second.get();
}

ArchivedSpace* Archive::find_readable(const std::string& space) const {
  return find(space).value_or(nullptr);
}

Result<ArchivedSpace*> Archive::find_and_keep(const std::string& space) {
  REJOIN_TRY_ASSIGN(ArchivedSpace* const known, find(space));
  if (known != nullptr) known->is_kept = true;
  return known;
}

ArchivedSpace* Archive::find_kept(const std::string& space) const {
  const auto found = spaces_.find(space);
  return found != spaces_.end() && found->second->is_kept ? found->second.get() : nullptr;
}

// erase_some() looks only at the spaces in memory.
void Archive::evict(const std::string& space) const {
  const auto found = spaces_.find(space);
  if (found == spaces_.end() || found->second->is_kept || found->second->has_open_erasure()) return;
  spaces_.erase(found);
}

Result<bool> Archive::load(const std::string& space) {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find_and_keep(space));
  return known != nullptr;
}

void Archive::unload(const std::string& space) {
  const std::lock_guard guard(mutex_);
  if (ArchivedSpace* known = find_kept(space)) known->is_kept = false;
  evict(space);
}

std::size_t Archive::loaded_count() const {
  const std::lock_guard guard(mutex_);
  return spaces_.size();
}

bool Archive::has_space(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  return find_readable(space) != nullptr;
}

Result<std::vector<std::string>> Archive::space_names(const std::string& after,
                                                      std::size_t count) const {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(
      sqlite::Statement query,
      file_->connection->prepare("SELECT name FROM spaces WHERE name > ? ORDER BY name LIMIT ?"));
  return ArchiveFile::read_names(
      query.bind_text(1, after).bind(2, static_cast<std::int64_t>(count)));
}

}  // namespace rejoin::node::history
