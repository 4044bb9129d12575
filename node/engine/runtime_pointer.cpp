#include "rejoin/api/runtime_pointer.h"

#include "engine/runtime.h"

namespace rejoin::node {

Runtime& RuntimePointer::without_lock() const {
  REJOIN_REQUIRE(runtime_, "a Node, Space or other handle was used after it was moved from");
  REJOIN_REQUIRE(!runtime_->is_in_forked_child(),
                 "a node was used in the child of a fork(), which has none of its threads; open "
                 "the node after fork(), or connect to it over its admin socket or HTTP");
  return *runtime_;
}

Runtime& RuntimePointer::operator*() const {
  Runtime& runtime = without_lock();
  runtime.core().require_not_held();
  if (runtime.is_driven()) runtime.enter_machine();
  return runtime;
}

}  // namespace rejoin::node
