#include "members/successors.h"

#include <algorithm>
#include <iterator>

#include "rejoin/crdt/codec.h"

namespace rejoin::node {
namespace {

constexpr std::string_view seats_map = "rejoin.seats";

std::string name_of_seat(const Seat& seat) {
  return std::to_string(seat.node) + '.' + std::to_string(seat.term);
}

}  // namespace

Status Seat::write(Transaction& transaction) const {
  std::string bytes;
  Writer out(bytes);
  out.fixed64(node);
  out.varint(term);
  out.fixed64(process);
  out.fixed64(holder);
  return transaction.root().map(seats_map).reg(name_of_seat(*this)).set(Value::bytes(bytes));
}

Status Seat::remove(Transaction& transaction) const {
  return transaction.root().map(seats_map).remove(name_of_seat(*this));
}

void Successors::read(const MapView& member_list) {
  seats.clear();
  const MapView map = member_list.map(seats_map);
  for (const Child& child : map.children()) {
    const std::optional<Value> value = map.reg(child.name).get();
    if (!value || !value->is_bytes()) continue;
    Reader in(value->as_bytes());
    const Seat seat{in.fixed64(), in.varint(), in.fixed64(), in.fixed64()};
    if (in.ok()) seats[{seat.node, seat.term}] = seat;
  }
}

std::uint64_t Successors::term_of(NodeKey node) const {
  const auto after = seats.upper_bound({node, UINT64_MAX});
  if (after == seats.begin()) return 0;
  const Seat& last = std::prev(after)->second;
  return last.node == node ? last.term + 1 : 0;
}

NodeKey Successors::holder(NodeKey node, std::uint64_t term) const {
  const auto found = seats.lower_bound({node, term});
  return found != seats.end() && found->second.node == node ? found->second.holder : node;
}

bool Successors::has_stopped(std::uint64_t process) const {
  return std::ranges::any_of(seats,
                             [&](const auto& seat) { return seat.second.process == process; });
}

}  // namespace rejoin::node
