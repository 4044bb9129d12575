// The state hash as docs/internals/formats.md defines it, computed from that definition and nothing else: an
// implementation that passes this agrees with all others.
#include <gtest/gtest.h>

#include <initializer_list>
#include <string>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin {
namespace state_hash_test {

// ---- The definition ----

struct Input {
  std::string bytes;
  Input& add(std::uint64_t word) {
    for (int i = 0; i < 8; ++i) bytes.push_back(static_cast<char>(word >> 8 * i));
    return *this;
  }
  Input& add(const Value& value) {
    bytes.push_back(static_cast<char>(value.kind()));
    if (value.is_integer()) add(static_cast<std::uint64_t>(value.as_integer()));
    if (value.is_bool()) bytes.push_back(value.as_bool() ? 1 : 0);
    if (!value.is_string()) return *this;
    const std::string text(value.as_string());
    add(text.size());
    if (text.size() <= 64) {
      bytes += text;
      return *this;
    }
    return add(hash_bytes(text).low).add(hash_bytes(text).high);
  }
};

constexpr std::uint64_t type_number(Type type) { return static_cast<std::uint64_t>(type); }

StateHash path_of(std::initializer_list<Step> steps) {
  StateHash path = hash_bytes("rejoin root");
  for (const Step& step : steps) {
    if (step.key.is_string()) {
      const std::uint64_t seed = path.low ^ path.high * 0x9E3779B97F4A7C15 ^
                                 type_number(step.type) << 56 ^ std::uint64_t{4} << 48;
      path = hash_bytes(step.key.as_string(), seed);
    } else {
      Input input;
      path = hash_bytes(
          input.add(path.low).add(path.high).add(type_number(step.type)).add(step.key).bytes);
    }
  }
  return path;
}

StateHash id_hash(const ReplicaId& id) {
  return hash_bytes({reinterpret_cast<const char*>(id.bytes.data()), id.bytes.size()});
}

StateHash entry(const StateHash& path, const Dot& dot, HybridTime time, const Value& value) {
  const StateHash writer = id_hash(dot.replica);
  Input input;
  input.add(path.high ^ writer.high).add(dot.sequence).add(time.value).add(value);
  return hash_bytes(input.bytes, path.low ^ writer.low);
}

StateHash counter_part(const StateHash& path, const Dot& dot, std::uint64_t total, Dot base) {
  const StateHash writer = id_hash(dot.replica);
  Input input;
  input.add(path.high ^ writer.high).add(dot.sequence).add(total).add(base.sequence).add(0);
  return hash_bytes(input.bytes, path.low ^ writer.low);
}

std::uint64_t fold(std::uint64_t a, std::uint64_t b) {
  __extension__ const auto product = static_cast<unsigned __int128>(a) * b;
  return static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64);
}
StateHash pair_of(std::uint64_t name, std::uint64_t value) {
  return {name * (2 * value + 1), (name ^ 0x2D358DCCAA6C78A5) * (value + 0x4B33A62ED433D4A3)};
}
std::uint64_t name_of(const StateHash& path, const Dot& dot) {
  return fold(id_hash(dot.replica).low + dot.sequence, path.low ^ 0x9E3779B97F4A7C15);
}
StateHash element(const StateHash& path, const Dot& dot, std::uint64_t value) {
  return pair_of(name_of(path, dot), value);
}
StateHash behind(const StateHash& path, const Dot& dot, const Dot& before) {
  return pair_of(name_of(path, dot) ^ 0x589965CC75374CC3,
                 before.sequence == 0 ? 0x8BB84B93962EACC9 : name_of(path, before));
}
StateHash moved(const StateHash& path, const Dot& holder, const Dot& dot, HybridTime stamp) {
  return pair_of(name_of(path, holder) ^ 0x94D049BB133111EB,
                 name_of(path, dot) + fold(stamp.value ^ 0x9FB21C651E98DF25, 0xA24BAED4963EE407));
}
std::uint64_t value_word(std::int64_t integer) {
  return fold(static_cast<std::uint64_t>(integer) ^ 0x9FB21C651E98DF25,
              2 * std::uint64_t{0xA24BAED4963EE407});
}
std::uint64_t value_word(const std::string& text) {
  return hash_bytes(text, 4 * std::uint64_t{0xA24BAED4963EE407}).low;
}

// ---- A document, and what it is by the definition ----

class StateHashFormat : public testing::Test {
 protected:
  // Returns the dot of the first write.
  template <class Write>
  Dot write(const Write& write) {
    time_.value += 1000;
    Transaction transaction = document_.begin({time_, "", ""});
    EXPECT_TRUE(write(transaction.root()).ok());
    const EventPtr event = transaction.commit();
    return {event->writer(), event->first()};
  }

  Document document_{ReplicaId{{7}}};
  HybridTime time_ = HybridTime::from_millis(1'700'000'000'000);
};

TEST_F(StateHashFormat, cells_sum_up_their_entries) {
  const std::string long_text(100, 'x');
  StateHash sum;
  const Dot short_one = write([](MapRef root) { return root.reg("r").set(Value("short")); });
  sum += entry(path_of({{Type::reg, "r"}}), short_one, time_, "short");
  const Dot long_one = write([&](MapRef root) { return root.map("m").reg("r").set(long_text); });
  sum += entry(path_of({{Type::map, "m"}, {Type::reg, "r"}}), long_one, time_, Value(long_text));
  const Dot first = write([](MapRef root) { return root.counter("c").add(5); });
  const Dot count = write([](MapRef root) { return root.counter("c").add(2); });
  const Dot base{first.replica, first.sequence - 1};
  sum += counter_part(path_of({{Type::counter, "c"}}), count, 7, base);
  const Dot member = write([](MapRef root) { return root.set("s").add(Value(12)); });
  sum += entry(path_of({{Type::set, "s"}, {Type::element, 12}}), member, time_, Value());
  EXPECT_EQ(document_.hash(), sum);
}

TEST_F(StateHashFormat, items_of_sketches_are_hashes_of_place_and_contents) {
  const Dot dot = write([](MapRef root) { return root.reg("r").set(Value(1)); });
  const StateHash path = path_of({{Type::reg, "r"}});
  const StateHash contents = entry(path, dot, time_, 1);
  Input input;
  input.add(path.low).add(path.high).add(contents.low).add(contents.high);
  const auto cells = document_.cell_hashes(99);
  ASSERT_EQ(cells.size(), 1u);
  EXPECT_EQ(cells[0].place, path.low);
  EXPECT_EQ(cells[0].hash, hash_bytes(input.bytes, 99).low);
}

TEST_F(StateHashFormat, lists_sum_up_elements_and_what_they_stand_behind) {
  const StateHash path = path_of({{Type::list, "l"}});
  const Dot one = write([](MapRef root) {
    return root.list("l").insert(0, {Value(1), Value("two"), Value(3)});
  });
  const Dot two{one.replica, one.sequence + 1}, three{one.replica, one.sequence + 2};
  StateHash sum = element(path, one, value_word(1));
  sum += element(path, two, value_word("two"));
  sum += element(path, three, value_word(3));
  sum += behind(path, one, {});
  EXPECT_EQ(document_.hash(), sum);

  const Dot holder = write([](MapRef root) { return root.list("l").move(2, 0); });
  sum = element(path, holder, value_word(3));
  sum += element(path, one, value_word(1));
  sum += element(path, two, value_word("two"));
  sum += behind(path, holder, {});
  sum += behind(path, one, holder);
  sum += moved(path, holder, three, time_);
  EXPECT_EQ(document_.hash(), sum);
}

TEST_F(StateHashFormat, texts_do_the_same_with_code_points) {
  const StateHash path = path_of({{Type::text, "t"}});
  const Dot first = write([](MapRef root) { return root.text("t").append("hé"); });
  StateHash sum = element(path, first, 'h');
  sum += element(path, {first.replica, first.sequence + 1}, 0xC3A9);
  sum += behind(path, first, {});
  EXPECT_EQ(document_.hash(), sum);
}

}  // namespace state_hash_test
}  // namespace rejoin
