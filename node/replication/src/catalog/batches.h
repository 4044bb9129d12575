// Forms each batch from the queued records and the checkpoints that are due, and tells the
// replicas when it is durable.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "catalog/anti_entropy.h"
#include "replica/persistence.h"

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
    Leases& leases;
    BatchQueue& log;
  };
  Batches(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  BatchDraft take(bool defers_checkpoints);
  bool end(std::uint64_t ticket, const Status& outcome);  // returns whether it is durable

 private:
  using Deferred = std::vector<std::pair<OpenSpace*, persistence::DueCheckpoint>>;

  void checkpoint_oldest();
  std::vector<BatchDraft::Checkpoint> defer(Deferred deferred,
                                            const std::shared_ptr<PersistBatch>& batch);

  const Uses uses_;
  std::vector<SpaceId> in_flight_;
};

}  // namespace rejoin::node
