// The attachment files of a simulated disk.
#pragma once

#include <map>
#include <string>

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
  void set_full(bool is_full) { is_full_ = is_full; }

  Result<std::vector<std::string>> list() override;
  Result<std::string> read(const std::string& name, std::uint64_t offset,
                           std::size_t bytes) override;
  Status write(const std::string& name, std::uint64_t offset, std::string_view bytes) override;
  Status sync(const std::string& name) override;
  Status rename(const std::string& from, const std::string& to) override;
  Status remove(const std::string& name) override;

 private:
  struct File {
    std::string bytes;
    bool is_synced = false;
  };

  std::map<std::string, File> files_;
  bool is_full_ = false;
};

}  // namespace rejoin::simulation
