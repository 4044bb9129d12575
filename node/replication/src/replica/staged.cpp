#include "replica/staged.h"

#include <memory>
#include <optional>
#include <utility>

#include "replica/copies.h"
#include "replica/patching.h"
#include "replica/retired_ids.h"

namespace rejoin::node::staged {

Status tolerate_failed_read(Step& step, Replica::IncomingCopy& incoming, const Status& outcome) {
  constexpr int failed_reads_max = 8;
  incoming.failed_reads = outcome ? 0 : incoming.failed_reads + 1;
  if (outcome || outcome.error().code != ErrorCode::io || incoming.failed_reads > failed_reads_max)
    return outcome;
  step.load_failed(step.replica.name, outcome.error());
  return {};
}

Result<bool> verify(Step& step, Replica::IncomingCopy& incoming) {
  if (!incoming.verifier) {
    incoming.verifier = std::make_shared<CopyVerifier>(
        incoming.header, step.context().paged.store->cells_of(staging_name(step.replica.name)));
  }
  const Result<bool> is_verified = incoming.verifier->advance(step.part_bytes());
  REJOIN_TRY(tolerate_failed_read(step, incoming, is_verified));
  if (!is_verified || !*is_verified) return false;
  incoming.verifier.reset();
  return true;
}

Result<Document> open(const Step& step, const std::string& header) {
  const PagedStorage& paged = step.context().paged;
  const std::optional<Replica::Patch>& patch = step.replica.copy.patch;
  const std::shared_ptr<CellSource> cells =
      patch ? patch->cells : paged.store->cells_of(staging_name(step.replica.name));
  Document copy(step.document.self());
  REJOIN_TRY(open_paged(copy, header, {cells, paged.cache}, &step.document));
  return copy;
}

void install(Step& step, Document successor) {
  Replica& replica = step.replica;
  const StateHash retired = step.document.retired_hash();
  replace_document(step.document, std::move(successor));
  if (step.document.retired_hash() != retired) retired_ids::note_retired(step, {});
  if (replica.copy.patch) {
    patching::commit(step);
    step.append_now(DropRecord{staging_name(replica.name)});
  } else if (is_paged(step.document)) {
    patching::drop(step);
    step.append_now(MoveRecord{staging_name(replica.name), replica.name});
    step.append_now(SpaceRecord{replica.name, step.document.self(), step.context().clock.last()});
    step.append_now(CellsRecord{
        replica.name,
        {{std::string(copies::progress_key), {}}, {std::string(copies::staged_bytes_key), {}}}});
  }
  step.checkpoint();
  replica.log.was_replaced = true;
  replica.copy.incoming.reset();
  replica.copy.repair_from.clear();
  replica.copy.may_be_staged = false;
  replica.copy.staged_at = step.node.log.next();
  replica.catch_up.asked_until = step.now();
}

}  // namespace rejoin::node::staged
