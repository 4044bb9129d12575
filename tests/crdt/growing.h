// What tests of growth write, and how they measure it.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>

#include "../growth.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/agent/budget.h"
#include "rejoin/crdt/agent/session.h"
#include "rejoin/crdt/agent/training_run.h"
#include "rejoin/crdt/agent/windowed_counter.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/json.h"

namespace rejoin::growing {

using nlohmann::json;

// A write that did not happen took no time.
inline void must(const Status& status) {
  if (!status.ok()) throw std::runtime_error(status.error().to_string());
}
template <class T>
inline void must(const Result<T>& result) {
  if (!result.ok()) throw std::runtime_error(result.error().to_string());
}

inline std::string key(std::size_t i) { return "k" + std::to_string(i); }
inline Value number(std::size_t i) { return Value(static_cast<std::int64_t>(i)); }

class Writer {
 public:
  explicit Writer(std::uint64_t id = 1) : document(ReplicaId::from_words(id, id)) {}
  template <class Write>
  EventPtr commit(Write write) {
    Transaction transaction = document.begin({HybridTime{++time_}, "", ""});
    write(transaction);
    return transaction.commit();
  }
  Document document;

 private:
  std::uint64_t time_ = 1 << 20;
};

using Write = std::function<void(Transaction&, std::size_t)>;
using Read = std::function<void(const Document&, std::size_t)>;

inline void nothing(Transaction&, std::size_t) {}

inline void write_each(Writer& writer, std::size_t n, const Write& write) {
  for (std::size_t at = 0; at < n; at += 1000) {
    writer.commit([&](Transaction& transaction) {
      for (std::size_t i = at; i < std::min(at + 1000, n); ++i) write(transaction, i);
    });
  }
}

// `write` n times in one transaction, where `before` was done as often.
inline Growth many(const char* name, Write write, Write before = nothing) {
  return {name,
          [=](std::size_t n) {
            Writer writer;
            write_each(writer, n, before);
            return seconds_of([&] {
              writer.commit([&](Transaction& transaction) {
                for (std::size_t i = 0; i < n; ++i) write(transaction, i);
              });
            });
          },
          in_proportion};
}

inline constexpr std::size_t single_ones = 100;

// `write` in transactions of its own, where `before` was done n times.
inline Growth one(const char* name, Write write, Write before) {
  return {name,
          [=](std::size_t n) {
            Writer writer;
            write_each(writer, n, before);
            // What is worked out once is not what is judged.
            writer.commit([&](Transaction& transaction) { write(transaction, single_ones); });
            return seconds_of([&] {
              for (std::size_t i = 0; i < single_ones; ++i) {
                writer.commit([&](Transaction& transaction) { write(transaction, i); });
              }
            });
          },
          all_the_same};
}

inline Growth read_all(const char* name, Read read, Write before, double most = in_proportion) {
  return {name,
          [=](std::size_t n) {
            Writer writer;
            write_each(writer, n, before);
            return seconds_of([&] { read(writer.document, n); });
          },
          most};
}

inline Growth read_one(const char* name, Read read, Write before) {
  const Read thousand_times = [=](const Document& document, std::size_t n) {
    for (std::size_t i = 0; i < 1000; ++i) read(document, i % n);
  };
  return read_all(name, thousand_times, before, all_the_same);
}

// ---- What is written ----

inline MapRef map_of(Transaction& transaction) { return transaction.root().map("m"); }

inline void set(Transaction& t, std::size_t i) { must(map_of(t).reg(key(i)).set(number(i))); }
inline void set_below(Transaction& t, std::size_t i) {
  must(map_of(t).map(key(i)).reg("a").set(number(i)));
}
inline void add(Transaction& t, std::size_t i) { must(map_of(t).counter(key(i)).add(1)); }
inline void include(Transaction& t, std::size_t i) { must(map_of(t).set("s").add(number(i))); }
inline void push(Transaction& t, std::size_t i) { must(map_of(t).list("l").push(number(i))); }
inline void push_map(Transaction& t, std::size_t) {
  ListRef list = map_of(t).list("l");
  const auto map = list.insert_map(list.size());
  must(map);
  must(MapRef(*map).reg("a").set(1));
}
inline void append(Transaction& t, std::size_t i) { must(map_of(t).log("l").append(number(i))); }
inline void type_text(Transaction& t, std::size_t) { must(map_of(t).text("t").append("word ")); }
inline void create_node(Transaction& t, std::size_t i) { must(map_of(t).tree("t").create(key(i))); }
inline void put_json(Transaction& t, std::size_t i) {
  must(from_json(t, Path().map("m"), {{key(i), {{"a", i}, {"b", {1, 2}}}}}, false));
}

inline agent::SessionRef session_of(Transaction& t) { return agent::SessionRef(t, "s"); }
inline agent::Turn turn(std::size_t i) {
  agent::Turn turn;
  turn.role = agent::Role::user;
  turn.content = "hello";
  turn.id = key(i);
  return turn;
}
inline void append_turn(Transaction& t, std::size_t i) { must(session_of(t).append(turn(i))); }
inline void append_turn_once(Transaction& t, std::size_t i) {
  must(session_of(t).append_once(turn(i + (1u << 24))));
}
inline void plan_step(Transaction& t, std::size_t i) {
  agent::StepPlan plan;
  if (i > 0) plan.after = {key(i - 1)};
  must(session_of(t).workflow().plan(key(i), plan));
}
inline void plan_free_step(Transaction& t, std::size_t i) {
  must(session_of(t).workflow().plan(key(i)));
}
inline void decide(Transaction& t, std::size_t) {
  agent::DecisionsRef decisions = session_of(t).decisions();
  agent::Decision decision{"a", "b"};
  MapRef root = t.root();
  const auto last = root.reg("last").get();
  if (last) decision.supersedes = {*Dot::parse(last->as_string())};
  const auto made = decisions.decide("q", decision);
  must(made);
  must(t.root().reg("last").set(Value(made->full_name())));
}
inline agent::ContentHash hash(std::size_t i) {
  std::string digits = std::to_string(i);
  digits.insert(0, 64 - digits.size(), '0');
  return *agent::ContentHash::parse("sha256:" + digits);
}
inline agent::TrainingRunRef run_of(Transaction& t) { return agent::TrainingRunRef(map_of(t)); }
inline void save_checkpoint(Transaction& t, std::size_t i) {
  must(run_of(t).save({hash(i), {}, static_cast<std::int64_t>(i), 1}));
}
inline void report(Transaction& t, std::size_t i) {
  save_checkpoint(t, i);
  must(run_of(t).report("loss", agent::Aim::least, hash(i), 0.5));
}
inline std::chrono::sys_seconds minute(std::size_t i) {
  return std::chrono::sys_seconds(std::chrono::minutes(28'000'000 + i));
}
inline agent::WindowedCounterRef window_of(Transaction& t) {
  return agent::WindowedCounterRef(map_of(t));
}
inline void count(Transaction& t, std::size_t i) { must(window_of(t).add(1, minute(i))); }
inline agent::BudgetRef budget_of(Transaction& t) { return agent::BudgetRef(map_of(t)); }
inline std::string grant(Transaction& t, std::size_t) {
  must(budget_of(t).fund(5));
  agent::GrantTerms terms;
  terms.holder = t.root().self();
  terms.amount = 5;
  terms.expires_ms = 1000;
  const auto id = budget_of(t).grant(terms);
  must(id);
  return *id;
}
inline void mark(Transaction& t, std::size_t i) {
  TextRef text = map_of(t).text("t");
  must(text.append("word "));
  must(text.mark(text.size() - 5, text.size() - 1, key(i % 7), 1, Grow::nowhere));
}

}  // namespace rejoin::growing
