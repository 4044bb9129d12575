#include "rejoin/api/transaction.h"

#include <utility>

#include "host/hosting.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/reserved.h"
#include "store/store.h"

namespace rejoin {

Transaction::Transaction(Transaction&& other) noexcept
    : store_(std::exchange(other.store_, nullptr)) {
  REJOIN_REQUIRE(other.loan_ == Loan::none, "a callback moved the Transaction that it was lent");
}

Transaction::~Transaction() { abort(); }

Store& Transaction::open_store() const {
  REJOIN_REQUIRE(store_ != nullptr, "a Transaction was used after it ended or was moved from");
  return *store_;
}

MapRef Transaction::root() {
  return {StorePointer::in_current_scope(store_), open_store().tree.ref(NodeTree::root),
          Type::map};
}

NodeRef Transaction::place(CellHandle& handle) {
  if (open_store().tree.resolve(handle.node_) == no_node) {
    Type parent = Type::map;
    for (const Step& step : handle.path_.steps()) {
      REJOIN_REQUIRE(may_contain(parent, step.type, step.key),
                     "a handle's path is not valid: " + handle.path_.to_string());
      parent = step.type;
    }
    const bool is_system = is_system_name(handle.path_.steps().front().key.contents());
    handle.viewed_type_ = is_system ? Type{} : handle.path_.type();
    handle.node_ = store_->tree.ref(store_->tree.find_or_create(handle.path_));
  }
  return handle.node_;
}

CounterRef Transaction::counter(CounterHandle& handle) {
  REJOIN_REQUIRE(handle.path().type() == Type::counter, "counter() requires a counter's handle");
  return {StorePointer::in_current_scope(store_), place(handle), handle.viewed_type_};
}

RegisterRef Transaction::reg(CellHandle& handle) {
  REJOIN_REQUIRE(is_register(handle.path().type()), "reg() requires a register's handle");
  return {StorePointer::in_current_scope(store_), place(handle), handle.viewed_type_};
}

std::size_t Transaction::size() const { return open_store().writes.size(); }
std::size_t Transaction::savepoint() { return open_store().writes.savepoint(); }
void Transaction::rollback_to(std::size_t savepoint) { open_store().writes.rollback_to(savepoint); }

EventPtr Transaction::commit() {
  if (loan_ != Loan::none) {
    loan_ = Loan::ended_by_callback;
    return nullptr;
  }
  Store& store = open_store();
  store_ = nullptr;
  return store.writes.commit();
}

void Transaction::abort() {
  if (loan_ != Loan::none) {
    loan_ = Loan::ended_by_callback;
  } else if (store_ != nullptr) {
    std::exchange(store_, nullptr)->writes.end();
  }
}

Status lend_transaction(Transaction& transaction,
                        const std::function<Status(Transaction&)>& write) {
  using Loan = Transaction::Loan;
  struct Lending {
    Loan& loan;
    ~Lending() { loan = Loan::none; }
  };
  const Lending lending{transaction.loan_ = Loan::running};
  const ViewScope scope(transaction.root());
  Status outcome = write(transaction);
  if (!outcome || lending.loan == Loan::running) return outcome;
  return make_error(ErrorCode::invalid_argument,
                    "the callback called commit() or abort(), so nothing was written; return "
                    "success to commit, or an error to roll back");
}

}  // namespace rejoin
