// Forms each batch from the queued records and the checkpoints that are due, and tells the
// replicas when it is durable.
#pragma once

#include <memory>
#include <vector>

#include "catalog/anti_entropy.h"

namespace rejoin::node {

class Batches : Part {
 public:
  struct Uses {
    Agenda& agenda;
    AntiEntropy& anti_entropy;
    Catalog& catalog;
    Dormancy& dormancy;
    DormantIndex& dormant;
    Driver& driver;
    BatchQueue& log;
  };
  Batches(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  std::shared_ptr<const PersistBatch> take();
  bool end(std::uint64_t ticket, const Status& outcome);  // returns whether it is durable

 private:
  void checkpoint_oldest();

  const Uses uses_;
  std::vector<SpaceId> in_flight_;
};

}  // namespace rejoin::node
