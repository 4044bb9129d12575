// What the workload does to the names whose types change.
#include <nlohmann/json.hpp>
#include <utility>

#include "check/elements.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/types/float_counter.h"
#include "workload/random_writes.h"

namespace rejoin::simulation {

Status RandomWrites::write_mixed(Transaction& transaction, MapRef map, LeafIndex index,
                                 std::vector<Op>& ops) {
  Random& random = cluster_->random();
  const std::string& name = keys_->leaves()[index].name;
  const std::optional<Type> shown = map.type_of(name);
  const std::int64_t number = next_number_++;
  Op op{Op::Kind::assign, index, 0, {}, {number}, 0, 0};
  const auto assign = [&](Type type, const Status& written) {
    op.type = type;
    ops.push_back(op);
    return written;
  };
  const auto edit = [&](Type type, bool fits, const Status& written) -> Status {
    op.kind = Op::Kind::edit;
    if (fits) return assign(type, written);
    if (!written && written.error().code == ErrorCode::wrong_type) return {};
    return make_error(ErrorCode::invalid_argument,
                      "a write to a value of another type was not rejected with wrong_type");
  };
  const auto can_hold = [&](Type type) { return shown.value_or(type) == type; };
  const bool is_number = !shown || map.counter(name).exists();
  switch (random.below(12)) {
    case 0:
      op.value = random.coin() ? Value(number) : Value("v" + std::to_string(number));
      return assign(Type::reg, map.reg(name).set(op.value));
    case 1:
      op.value = number;
      return assign(Type::counter, map.counter(name).set(number));
    case 2:
      op.value = static_cast<double>(number) + score_quarter;
      return assign(Type::counter, FloatCounterRef(map.map(name)).set(op.value.as_real()));
    case 3:
    case 4:
      op.elements.push_back(next_number_++);
      return assign(Type::list, put_json(transaction, map, name, op.elements));
    case 5:
      return assign(Type::map, put_json(transaction, map, name, {{std::to_string(number), true}}));
    case 6:
    case 7:
      op.amount = 4 * random.between_signed(1, 9);
      return edit(Type::counter, is_number, map.counter(name).add(op.amount / 4));
    case 8:
      op.amount = random.between_signed(-9, 9);
      return edit(
          Type::counter, is_number,
          FloatCounterRef(map.map(name)).add(score_quarter * static_cast<double>(op.amount)));
    case 9:
      op.seen_elements = elements_of(map.list(name).values());
      return edit(Type::list, can_hold(Type::list), map.list(name).push(number));
    case 10:
      return edit(Type::log, can_hold(Type::log), map.log(name).append(number));
    default:
      return edit(Type::map, can_hold(Type::map),
                  map.map(name).reg(std::to_string(number)).set(true));
  }
}

}  // namespace rejoin::simulation
