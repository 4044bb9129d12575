// Whatever is read of a document, or done with a whole one, takes time in proportion to what it is
// about. Every function that reads more than a cell has a line here.
#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "growing.h"
#include "rejoin/crdt/history.h"
#include "rejoin/crdt/redact.h"
#include "rejoin/crdt/revert.h"
#include "rejoin/crdt/sketch.h"

namespace rejoin::growing {
namespace growth_of_reads_test {

const Growth reads[] = {
    read_one(
        "get_among_many",
        [](const Document& d, std::size_t i) {
          EXPECT_TRUE(d.root().map("m").reg(key(i)).get().has_value());
        },
        set),
    read_one(
        "at_in_a_long_list",
        [](const Document& d, std::size_t i) { must(d.root().map("m").list("l").at(i)); }, push),
    read_one(
        "cursor_in_a_long_list",
        [](const Document& d, std::size_t i) {
          const auto cursor = d.root().map("m").list("l").cursor(i, Sticks::right);
          must(cursor);
          must(d.root().map("m").list("l").index_of(*cursor));
        },
        push),
    read_one(
        "size_of_a_large_set",
        [](const Document& d, std::size_t) { EXPECT_GT(d.root().map("m").set("s").size(), 0u); },
        include),
    one(
        "size_of_a_sorted_set_of_tombstones",
        [](Transaction& t, std::size_t) { EXPECT_EQ(map_of(t).sorted_set("z").size(), 0u); },
        [](Transaction& t, std::size_t i) {
          must(map_of(t).sorted_set("z").set(number(i), 1));
          must(map_of(t).sorted_set("z").remove(number(i)));
        }),
    read_one(
        "entries_since",
        [](const Document& d, std::size_t) {
          EXPECT_TRUE(d.root().map("m").log("l").entries_since(d.clock()).empty());
        },
        append),
    read_one(
        "children_of_a_node",
        [](const Document& d, std::size_t i) {
          EXPECT_TRUE(d.root().map("m").tree("t").children(key(i)).empty());
        },
        create_node),
    read_one(
        "last_turns",
        [](const Document& d, std::size_t) {
          EXPECT_EQ(agent::SessionView(d, "s").last_turns(10).size(), 10u);
        },
        append_turn),
    read_one(
        "sum_of_some_buckets",
        [](const Document& d, std::size_t i) {
          const agent::WindowedCounterView window(d.root().map("m"));
          must(window.sum(agent::Granularity::minute, minute(i), minute(i + 10)));
        },
        count),
    read_all(
        "to_json", [](const Document& d, std::size_t) { must(to_json(d)); }, put_json),
    read_all(
        "to_json_of_a_list", [](const Document& d, std::size_t) { must(to_json(d)); }, push_map),
    read_all(
        "to_json_of_a_tree", [](const Document& d, std::size_t) { must(to_json(d)); }, create_node),
    read_all(
        "origins", [](const Document& d, std::size_t n) { EXPECT_GE(d.origins(Path()).size(), n); },
        put_json),
    read_all(
        "spans",
        [](const Document& d, std::size_t n) {
          EXPECT_GE(d.root().map("m").text("t").spans().size(), n);
        },
        mark),
    read_all(
        "turns",
        [](const Document& d, std::size_t n) {
          EXPECT_EQ(agent::SessionView(d, "s").turns().size(), n);
        },
        append_turn),
    read_all(
        "context",
        [](const Document& d, std::size_t n) {
          EXPECT_EQ(agent::SessionView(d, "s").context().turns.size(), n);
        },
        append_turn),
    read_all(
        "ready_steps",
        [](const Document& d, std::size_t) {
          EXPECT_EQ(agent::SessionView(d, "s").workflow().ready(1).size(), 1u);
        },
        plan_step),
    read_all(
        "circular_steps",
        [](const Document& d, std::size_t) {
          EXPECT_TRUE(agent::SessionView(d, "s").workflow().circular().empty());
        },
        plan_step),
    read_all(
        "decision_history",
        [](const Document& d, std::size_t n) {
          EXPECT_EQ(agent::SessionView(d, "s").decisions().history("q").size(), n);
        },
        decide),
    read_all(
        "grants",
        [](const Document& d, std::size_t n) {
          EXPECT_EQ(agent::BudgetView(d.root().map("m")).grants().size(), n);
        },
        grant),
    read_all(
        "best_checkpoint",
        [](const Document& d, std::size_t) {
          const agent::TrainingRunView run(d.root().map("m"));
          EXPECT_TRUE(run.best("loss", agent::Aim::least).has_value());
        },
        report),
    read_all(
        "cell_hashes",
        [](const Document& d, std::size_t n) { EXPECT_GE(d.cell_hashes(1).size(), n); }, set),
    read_all(
        "whole_state", [](const Document& d, std::size_t n) { EXPECT_GE(d.whole().cells, n); },
        put_json),
};

// ---- Whole documents, events and sets ----

// n things, told to another replica; and taken away again.
struct Told {
  explicit Told(std::size_t n) {
    write_each(writer, n, put_json);
    other = writer.document.whole();
    all = writer.commit([&](Transaction& t) {
      for (std::size_t i = 0; i < n; ++i) {
        put_json(t, n + i);
        push_map(t, i);
        if (i % 2 == 0) must(map_of(t).remove(key(i), Type::map));
      }
    });
  }
  Writer writer;
  Delta other;
  EventPtr all;
};

Growth told(const char* name, std::function<double(Told&)> seconds) {
  return {name,
          [=](std::size_t n) {
            Told told(n);
            return seconds(told);
          },
          in_proportion};
}

const Growth others[] = {
    told("join",
         [](Told& told) {
           Document reader{ReplicaId::from_words(7, 7)};
           return seconds_of([&] { must(reader.join(told.other)); });
         }),
    told("apply",
         [](Told& told) {
           Document reader{ReplicaId::from_words(7, 7)};
           must(reader.join(told.other));
           return seconds_of([&] {
             const auto event = Event::decode(told.all->encoded());
             must(event);
             must(reader.apply(**event));
           });
         }),
    told("delta_since",
         [](Told& told) {
           return seconds_of([&] { told.writer.document.delta_since(told.other.clock); });
         }),
    told("prune",
         [](Told& told) {
           Document& document = told.writer.document;
           return seconds_of([&] {
             EXPECT_GT(document.prune(document.clock()), 0u);
             document.forget_elements(document.clock());
           });
         }),
    told("prune_moves",
         [](Told& told) {
           told.writer.commit([](Transaction& t) {
             ListRef list = map_of(t).list("l");
             const std::size_t size = list.size();
             for (int round = 0; round < 2; ++round) {
               for (std::size_t i = 0; i + 1 < size; ++i) must(list.move(i, size - 1 - i));
             }
             for (std::size_t i = 0; i < size; ++i) must(list.remove(i * 7919 % list.size()));
           });
           Document& document = told.writer.document;
           return seconds_of([&] { document.prune(document.clock()); });
         }),
    told("checkpoint_and_load",
         [](Told& told) {
           Document& document = told.writer.document;
           std::vector<Document::StoredCell> cells;
           Document loaded{document.self()};
           return seconds_of([&] {
             const std::string header = document.header();
             document.take_dirty(
                 [&](Document::StoredCell cell) { cells.push_back(std::move(cell)); });
             must(loaded.load_header(header));
             for (const auto& cell : cells) must(loaded.load_cell(cell.key, cell.bytes));
             must(loaded.finish_load());
           });
         }),
    told("take_changes",
         [](Told& told) {
           told.writer.document.track_changes(true);
           told.writer.commit([](Transaction& t) {
             for (std::size_t i = 0; i < 1000; ++i) put_json(t, i);
           });
           return seconds_of([&] { told.writer.document.take_changes(); });
         }),
    told("writes_of_an_event",
         [](Told& told) {
           return seconds_of([&] {
             EXPECT_FALSE(writes_of(*told.all).empty());
             EXPECT_FALSE(paths_of(*told.all).empty());
             EXPECT_FALSE(touches(*told.all, Path().map("elsewhere")));
           });
         }),
    told("redact",
         [](Told& told) {
           const HiddenPlace place = HiddenPlace::of(Path().map("m"));
           return seconds_of([&] { must(redact(told.all, {&place, 1})); });
         }),
    told("revert",
         [](Told& told) {
           std::vector<Past> pasts;
           Document before{ReplicaId::from_words(7, 7)};
           must(before.join(told.other));
           pasts.push_back({Path().map("m"), std::move(before), {}});
           return seconds_of([&] {
             told.writer.commit(
                 [&](Transaction& t) { must(revert(t, *told.all, std::move(pasts))); });
           });
         }),
    {"import_and_change_a_document",
     [](std::size_t n) {
       json wanted;
       for (std::size_t i = 0; i < n; ++i) {
         wanted["map"][key(i)] = {{"a", i}, {"b", {1, {{"c", 2}}}}};
         wanted["list"].push_back(i);
         wanted["tree"]["$tree"].push_back({{"name", key(i)}});
       }
       Writer writer;
       return seconds_of([&] {
         writer.commit([&](Transaction& t) { must(from_json(t, {}, wanted)); });
         wanted["list"].insert(wanted["list"].begin(), "new");
         wanted["tree"]["$tree"].insert(wanted["tree"]["$tree"].begin(), json{{"name", "new"}});
         wanted["map"].erase(key(0));
         writer.commit([&](Transaction& t) { must(from_json(t, {}, wanted)); });
       });
     },
     in_proportion},
    {"sketches_of_sets",
     [](std::size_t n) {
       std::vector<std::uint64_t> ours, theirs;
       for (std::uint64_t i = 0; i < n; ++i) {
         ours.push_back(hash_bytes({}, i).low);
         theirs.push_back(hash_bytes({}, i < n / 2 ? i : n + i).low);
       }
       return seconds_of([&] {
         SketchEncoder encoder(theirs);
         SketchDecoder decoder(ours);
         // As they come, a few at a time.
         for (std::size_t have = 0; !decoder.done(); have += 16) {
           const std::vector<SketchSymbol>& symbols = encoder.symbols(have + 16);
           decoder.add({symbols.begin() + static_cast<std::ptrdiff_t>(have), symbols.end()});
         }
         EXPECT_EQ(decoder.only_theirs().size(), n - n / 2);
       });
     },
     in_proportion},
};

class ReadsGrow : public testing::TestWithParam<Growth> {};

TEST_P(ReadsGrow, with_what_they_are_about) { EXPECT_TRUE(grows_within_bound(GetParam(), 500)); }

INSTANTIATE_TEST_SUITE_P(reads, ReadsGrow, testing::ValuesIn(reads), name_of);
INSTANTIATE_TEST_SUITE_P(others, ReadsGrow, testing::ValuesIn(others), name_of);

}  // namespace growth_of_reads_test
}  // namespace rejoin::growing
