// Chooses between the model of a store and the real one.
#pragma once

#include <memory>

#include "disks/disk.h"

namespace rejoin::simulation {

std::unique_ptr<Disk> make_disk(DiskStore store, const DiskOptions& options, DiskLuck luck);

}  // namespace rejoin::simulation
