// The hubs that a device uses: those of its configuration, as corrected by the lists that its hubs
// have sent (docs/internals/fleets.md, "The list of hubs").
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/core.h"
#include "rejoin/crdt/codec.h"

namespace rejoin::node {

std::uint64_t hash_of_key(std::string_view key);  // for HubList::other_keys
void write_hubs(Writer& out, const KnownHubs& hubs);
// Returns false if a name is invalid. Other flaws make the reader fail.
bool read_hubs(Reader& in, KnownHubs& hubs);

class HubDirectory {
 public:
  explicit HubDirectory(const CoreOptions& options) : options_(options) {}

  bool contains(const std::string& name) const;
  std::vector<std::string> names() const;  // the configured ones first
  // Dial::endpoint. A configured hub can have two: the advertised one, and the empty one.
  std::string endpoint_of(const std::string& name, bool prefers_advertised) const;
  KnownHubs all() const;

  // Returns whether anything has changed. A list without hubs changes nothing.
  bool update(const HubList& list);
  std::string encoded() const;
  void restore(std::string_view bytes);

 private:
  bool is_configured(const std::string& name) const;
  // Those that were neither withdrawn nor listed under any name.
  std::vector<std::string> remaining_keys(const std::string& configured) const;

  const CoreOptions& options_;
  KnownHubs learned_;
  std::set<std::string> withdrawn_keys_;  // of the configuration
};

}  // namespace rejoin::node
