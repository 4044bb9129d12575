// Whatever is written to a document takes time in proportion to what it is about. Every function
// that writes has a line here.
#include <gtest/gtest.h>

#include "growing.h"

namespace rejoin::growing {
namespace growth_of_writes_test {

const Growth writes[] = {
    many("set", set),
    many("set_again", set, set),
    many("set_below_maps", set_below),
    many("multi_register",
         [](Transaction& t, std::size_t i) {
           must(map_of(t).reg(key(i), Type::multi_register).set(number(i)));
         }),
    many("max_register",
         [](Transaction& t, std::size_t i) {
           must(map_of(t).reg("r", Type::max_register).set(number(i)));
         }),
    many("clear_register",
         [](Transaction& t, std::size_t i) { must(map_of(t).reg(key(i)).clear()); }, set),
    many("flag", [](Transaction& t, std::size_t i) { must(map_of(t).flag(key(i)).set(true)); }),
    many("add_to_counters", add),
    many("add_to_one_counter",
         [](Transaction& t, std::size_t) { must(map_of(t).counter("c").add(1)); }),
    many("reset_counters",
         [](Transaction& t, std::size_t i) { must(map_of(t).counter(key(i)).reset()); }, add),
    many("include", include),
    many("exclude", [](Transaction& t, std::size_t i) { must(map_of(t).set("s").remove(number(i))); },
         include),
    many("size_of_a_growing_set",
         [](Transaction& t, std::size_t i) {
           include(t, i);
           EXPECT_EQ(map_of(t).set("s").size(), i + 1);
         }),
    many("create_maps",
         [](Transaction& t, std::size_t i) { must(map_of(t).map(key(i)).create()); }),
    many("remove_registers",
         [](Transaction& t, std::size_t i) { must(map_of(t).remove(key(i), Type::reg)); }, set),
    many("remove_maps",
         [](Transaction& t, std::size_t i) { must(map_of(t).remove(key(i), Type::map)); },
         set_below),
    many("remove_and_write_maps",
         [](Transaction& t, std::size_t i) {
           must(map_of(t).remove(key(i), Type::map));
           set_below(t, i);
           must(map_of(t).remove(key(i), Type::map));
         },
         set_below),
    many("clear_maps",
         [](Transaction& t, std::size_t i) { must(map_of(t).map(key(i)).clear()); }, set_below),
    many("roll_back_each",
         [](Transaction& t, std::size_t i) {
           const std::size_t before = t.savepoint();
           set(t, i);
           push(t, i);
           t.rollback_to(before);
           set(t, i);
         }),
    many("push", push),
    many("push_maps", push_map),
    many("insert_at_the_beginning",
         [](Transaction& t, std::size_t i) { must(map_of(t).list("l").insert(0, number(i))); }),
    many("insert_all_over",
         [](Transaction& t, std::size_t i) {
           must(map_of(t).list("l").insert(i * 7919 % (i + 1), number(i)));
         }),
    many("move_elements",
         [](Transaction& t, std::size_t i) {
           ListRef list = map_of(t).list("l");
           must(list.move(i * 7919 % list.size(), i * 104729 % list.size()));
         },
         push),
    many("remove_elements",
         [](Transaction& t, std::size_t i) {
           ListRef list = map_of(t).list("l");
           must(list.remove(i * 7919 % list.size()));
         },
         push),
    many("remove_elements_that_are_maps",
         [](Transaction& t, std::size_t i) {
           ListRef list = map_of(t).list("l");
           must(list.remove(i * 7919 % list.size()));
         },
         push_map),
    many("append_to_a_log", append),
    many("type", type_text),
    many("type_all_over",
         [](Transaction& t, std::size_t i) {
           TextRef text = map_of(t).text("t");
           must(text.insert(i * 7919 % (text.size() + 1), "ab"));
         }),
    many("remove_from_a_text",
         [](Transaction& t, std::size_t i) {
           TextRef text = map_of(t).text("t");
           must(text.remove(i * 7919 % (text.size() - 1), 2));
         },
         type_text),
    many("mark", mark),
    many("create_nodes", create_node),
    many("create_nodes_below_each_other",
         [](Transaction& t, std::size_t i) {
           must(map_of(t).tree("t").create(key(i), i == 0 ? "" : key(i - 1)));
         }),
    many("create_nodes_at_the_beginning",
         [](Transaction& t, std::size_t i) { must(map_of(t).tree("t").create(key(i), "", 0)); }),
    many("move_nodes",
         [](Transaction& t, std::size_t i) {
           must(map_of(t).tree("t").move(key(i), i == 0 ? "" : key((i - 1) / 2)));
         },
         create_node),
    many("remove_nodes",
         [](Transaction& t, std::size_t i) { must(map_of(t).tree("t").remove(key(i))); },
         create_node),
    many("bounded_counter",
         [](Transaction& t, std::size_t) {
           BoundedCounterRef counter = map_of(t).bounded_counter("b");
           must(counter.increment(2));
           must(counter.decrement(1));
         }),
    // JSON
    many("import_into_a_map", put_json),
    many("import_scalars",
         [](Transaction& t, std::size_t i) {
           must(from_json(t, Path().map("m"), {{key(i), i}}, false));
         }),
    many("import_into_a_list",
         [](Transaction& t, std::size_t i) {
           ListRef list = map_of(t).list("l");
           must(insert_json(t, list, list.size(), json::array({i, {{"a", i}}})));
         }),
    // Agents
    many("append_turns", append_turn),
    many("append_turns_once", append_turn_once),
    many("summarize",
         [](Transaction& t, std::size_t i) {
           append_turn(t, i);
           if (i % 100 == 99) must(session_of(t).summarize({"so far"}, 1));
         }),
    many("attachments",
         [](Transaction& t, std::size_t i) {
           must(session_of(t).attachments().add({hash(i), "a", "b", 1}));
         }),
    many("participants",
         [](Transaction& t, std::size_t i) { must(session_of(t).participants().enter(key(i), 5)); }),
    many("preferences",
         [](Transaction& t, std::size_t i) { must(session_of(t).preferences().set(key(i), 1)); }),
    many("usage",
         [](Transaction& t, std::size_t) { must(session_of(t).usage().add({1, 2, 3})); }),
    many("decisions", decide),
    many("advance_steps",
         [](Transaction& t, std::size_t i) {
           must(session_of(t).workflow().advance(key(i), agent::StepStatus::done, Value(1)));
         }),
    many("plan_steps_after_each_other", plan_step),
    many("claim_and_complete_steps",
         [](Transaction& t, std::size_t i) {
           must(session_of(t).workflow().claim(key(i), {"w", 1, 9}));
           must(session_of(t).workflow().complete(key(i), "w", 1, 1));
         },
         plan_free_step),
    many("grant_spend_and_close",
         [](Transaction& t, std::size_t i) {
           const std::string id = grant(t, i);
           must(budget_of(t).spend(id, 2, 1));
           must(budget_of(t).close(id));
         }),
    many("training_run", report),
    many("validate_and_publish",
         [](Transaction& t, std::size_t i) {
           must(run_of(t).validate(hash(i), "v", agent::Verdict::passed));
           must(run_of(t).publish(key(i), hash(i)));
         },
         save_checkpoint),
    many("windowed_counter", count),
    // One where there are many
    one("set_among_many", set, set),
    one("remove_a_map_among_many",
        [](Transaction& t, std::size_t i) { must(map_of(t).remove(key(i), Type::map)); },
        set_below),
    one("push_to_a_long_list", push, push),
    one("insert_in_a_long_list",
        [](Transaction& t, std::size_t i) { must(map_of(t).list("l").insert(200, number(i))); },
        push),
    one("move_in_a_long_list",
        [](Transaction& t, std::size_t i) { must(map_of(t).list("l").move(i, 300)); }, push),
    one("type_in_a_long_text",
        [](Transaction& t, std::size_t i) { must(map_of(t).text("t").insert(i * 5, "x")); },
        type_text),
    one("create_a_node_among_many",
        [](Transaction& t, std::size_t i) {
          must(map_of(t).tree("t").create("new" + key(i), key(i), 0));
        },
        create_node),
    one("move_a_node_among_many",
        [](Transaction& t, std::size_t i) { must(map_of(t).tree("t").move(key(i), "", 200)); },
        create_node),
    one("import_among_many", put_json, put_json),
    one("append_a_turn_once", append_turn_once, append_turn),
    one("decide_after_many", decide, decide),
    one("plan_a_step_after_many",
        [](Transaction& t, std::size_t i) {
          must(session_of(t).workflow().plan("new" + key(i), {{key(100 + i)}}));
        },
        plan_step),
    one("report_among_many",
        [](Transaction& t, std::size_t i) {
          must(run_of(t).report("loss", agent::Aim::least, hash(i), 0.25));
        },
        report),
};

class WritesGrow : public testing::TestWithParam<Growth> {};

TEST_P(WritesGrow, with_what_they_are_about) { EXPECT_TRUE(grows_within_bound(GetParam(), 500)); }

INSTANTIATE_TEST_SUITE_P(all, WritesGrow, testing::ValuesIn(writes), name_of);

}  // namespace growth_of_writes_test
}  // namespace rejoin::growing
