#include "replica/owner_record.h"

#include <tuple>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin::node {
namespace {

constexpr std::string_view owner_register = "owner";

Value applicant_value(const Applicant& applicant) {
  std::string bytes;
  Writer out(bytes);
  out.fixed64(applicant.node);
  out.fixed64(applicant.process);
  out.varint(applicant.term);
  out.varint(applicant.turn);
  out.varint(applicant.is_device ? 1 : 0);
  return Value::bytes(bytes);
}

// Of concurrent values, the one with the highest turn wins.
Applicant winning_applicant(const std::vector<Sibling>& siblings) {
  Applicant winner;
  for (const Sibling& sibling : siblings) {
    if (!sibling.value.is_bytes()) continue;
    Reader in(sibling.value.as_bytes());
    const Applicant one{in.fixed64(), in.fixed64(),     in.varint(),
                        in.varint(),  in.varint() != 0, sibling.dot};
    if (in.ok() && std::tie(one.turn, one.dot) > std::tie(winner.turn, winner.dot)) winner = one;
  }
  return winner;
}

}  // namespace

bool OwnerRecord::read(const MapView& root, Micros now) {
  const MapView map = root.map(owner_map);
  if (!map.exists() && !exists()) return false;
  OwnerRecord present;
  bool has_changed = false;
  const auto date = [&](Applicant& applicant, const Applicant* known) {
    const bool is_new = known == nullptr || known->dot != applicant.dot;
    applicant.arrived_at = is_new ? now : known->arrived_at;
    has_changed |= is_new;
  };
  for (const Child& child : map.children()) {
    const std::vector<Sibling> siblings = map.reg(child.name).siblings();
    Applicant applicant = winning_applicant(siblings);
    if (child.name == owner_register) {
      present.owner = applicant;
      present.has_rivals = siblings.size() > 1;
    } else if (child.name == std::to_string(applicant.node)) {
      date(applicant, request_of(applicant.node));
      present.requests.push_back(applicant);
    }
  }
  date(present.owner, &owner);
  std::ranges::sort(present.requests, {}, &Applicant::node);
  has_changed |= present.has_rivals != has_rivals || present.requests.size() != requests.size();
  *this = std::move(present);
  return has_changed;
}

Status OwnerRecord::write_owner(Transaction& transaction, Applicant next) const {
  next.turn = owner.turn + 1;
  REJOIN_TRY(transaction.root().map(owner_map).reg(owner_register).set(applicant_value(next)));
  return remove_request(transaction, next.node);
}

Status OwnerRecord::write_request(Transaction& transaction, const Applicant& request) {
  MapRef map = transaction.root().map(owner_map);
  return map.reg(std::to_string(request.node)).set(applicant_value(request));
}

Status OwnerRecord::remove_request(Transaction& transaction, NodeKey node) {
  return transaction.root().map(owner_map).remove(std::to_string(node), Type::reg);
}

}  // namespace rejoin::node
