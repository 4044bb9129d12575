// Keeps devices out of a hub whose registry comes from a backup, until another hub or the operator
// has confirmed its revocations (docs/internals/replication.md, "Restores").
//
// The doubt is a flag in devices_space, so it also reaches a hub that starts empty and copies the
// registry. A hub whose own registry is complete clears the flag. That write depends on all
// revocations that the hub knows, so no node sees it without them.
#pragma once

#include <string>

#include "catalog/opener.h"

namespace rejoin::node {

class RevocationCheck : Part {
 public:
  struct Uses {
    const Catalog& catalog;
    Driver& driver;
    DeviceIndex& index;
    Opener& opener;
  };
  RevocationCheck(Context& context, const Uses& uses);

  void read();       // updates DeviceIndex::may_lack_revocations
  Status advance();  // makes the writes that are due; devices_space must be open
  Status confirm();  // by the operator

 private:
  Value store_mark() const;
  bool is_complete() const;
  bool is_flagged() const;
  Status set_flag(bool is_on);

  const Uses uses_;
  // Each process sets the flag, because the one in the backup may have been cleared since.
  bool must_set_flag_;
};

}  // namespace rejoin::node
