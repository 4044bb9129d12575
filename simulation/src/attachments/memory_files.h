// The attachment files of a simulated disk.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "attachments/files.h"
#include "rejoin/simulation/random.h"

namespace rejoin::simulation {

class MemoryFiles final : public node::attachments::Files {
 public:
  // Each unsynced file loses its end, or gets a hole.
  void lose_power(Random& random);
  void clear() { files_.clear(); }
  void flip_bit(const std::string& name, Random& random);
  bool contains(const std::string& name) const { return files_.contains(name); }
  std::vector<std::string> names() const;
  void set_full(bool is_full) { is_full_ = is_full; }

  std::unique_ptr<Listing> list() override;
  Result<bool> exists(const std::string& name) override { return contains(name); }
  Result<std::string> read(const std::string& name, std::uint64_t offset,
                           std::size_t bytes) override;
  Status write(const std::string& name, std::uint64_t offset, std::string_view bytes) override;
  Status sync(const std::string& name) override;
  Status rename(const std::string& from, const std::string& to) override;
  Status remove(const std::string& name) override;

 private:
  class NameOrder;
  struct File {
    std::string bytes;
    bool is_synced = false;
  };

  std::map<std::string, File> files_;
  bool is_full_ = false;
};

}  // namespace rejoin::simulation
