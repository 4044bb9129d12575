// On a device: keeps the report for its hub (members/device_report.h) up to date.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "catalog/local_held_writes.h"
#include "members/device_report.h"

namespace rejoin::node {

class Reporter : Part {
 public:
  struct Uses {
    const Catalog& catalog;
    LocalHeldWrites& held;
    const BatchQueue& log;
    Opener& opener;
    const Timekeeper& time;
  };
  Reporter(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  const std::string& encoded() const { return encoded_; }  // empty before the first update
  // `hub` is null while none is connected. Returns whether the report has changed.
  bool update(const Peer* hub);
  Status note_erased(const std::string& space, const Dot& request);
  Status note_attachments(const std::string& space, const std::set<std::uint64_t>& ids);

 private:
  Clock erased_in(const std::string& space) const;
  std::vector<std::uint64_t> stored_attachments() const;
  void find_problems(const Replica& replica, const Peer* hub, DeviceReport& report) const;

  const Uses uses_;
  DeviceReport report_;
  std::string encoded_;
};

}  // namespace rejoin::node
