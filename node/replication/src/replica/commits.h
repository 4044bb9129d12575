// Local writes: applies them, logs them, and queues them for the peers.
#pragma once

#include <functional>
#include <string>

#include "replica/step.h"

namespace rejoin::node::commits {

using Write = std::function<Status(Transaction&)>;

struct Written {
  EventPtr event;  // null if nothing was written
  Dot retired;     // the writer's entry among the retired ids before the event
};

// ---- Without a step: a Lease uses these too ----

Status check_metadata(const std::string& space, const std::string& author, const std::string& note);
Result<Written> run_transaction(Document& document, TransactionOptions options, const Write& write);

// ---- In a step ----

// Makes the document ready for commits, or returns why they are refused.
Status prepare(Step& step);
bool is_prepared(const Step& step);

Result<Committed> transact(Step& step, const std::string& author, const std::string& note,
                           const Write& write);
// The same for a write that must not be refused, and whose author and note are valid.
Result<Committed> commit(Step& step, const std::string& author, const std::string& note,
                         const Write& write);
// The two halves of commit(), for a document that replaces the replica's in between. It must have
// the identity that the replica has after writer::prepare_write().
Result<Written> write_to(Step& step, Document& document, const std::string& author,
                         const std::string& note, const Write& write);
void record_written(Step& step, const Written& written);
// Commits an event that every node derives alike (Core::take_up).
Result<Committed> take_up(Step& step, const EventPtr& event);

}  // namespace rejoin::node::commits
