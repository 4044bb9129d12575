// The spaces that are open here.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "context.h"
#include "space/space_replica.h"

namespace rejoin::node {

class Spaces : Part {
 public:
  struct Uses {
    Log& log;
    OwnIds& own_ids;
    Succession& succession;
  };
  Spaces(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // In the order in which they were opened.
  const std::vector<std::unique_ptr<SpaceReplica>>& all() const { return all_; }
  const std::map<std::string, SpaceReplica*, std::less<>>& by_name() const { return by_name_; }
  SpaceReplica* find(std::string_view name) const;
  SpaceReplica& at(std::uint32_t index) const { return *by_index_[index]; }  // it must be open

  // A new one, or one that is open already alike.
  Status open(const std::string& name, const SpaceOptions& wanted);
  // One that was stored.
  Result<SpaceReplica*> load(StoredSpace& stored);
  void remove(const SpaceReplica& space);

  static Status check_name(const std::string& name);
  bool is_deleted(const std::string& name) const;
  bool was_removed(const std::string& name) const { return removed_.contains(name); }
  Status check_available(const std::string& name) const;

 private:
  const Uses uses_;

  SpaceReplica& add(std::string name, bool durable, Document document);

  RecentEvents::Pool recent_pool_;  // outlives the spaces
  std::vector<std::unique_ptr<SpaceReplica>> all_;
  std::map<std::string, SpaceReplica*, std::less<>> by_name_;
  std::vector<SpaceReplica*> by_index_;  // null once removed; an index is not used again
  std::set<std::string> removed_;
};

}  // namespace rejoin::node
