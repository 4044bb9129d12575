// Definitions, and what happens to index files: restarts, damage, a full disk and erasure.
#include <gmock/gmock.h>

#include "../node/full_disk.h"
#include "rejoin/crdt/expiry.h"
#include "searchable.h"

namespace rejoin::node {
namespace lifecycle_test {

namespace fs = std::filesystem;
using testing::HasSubstr;

constexpr const char* notes = R"({"path": "/n/*", "text": ["/"], "fields": {"all": "/"}})";

void put_notes(Searchable& a, int count) {
  a.write([&](Transaction& t) {
    for (int i = 0; i < count; ++i) {
      must(t.root().map("n").reg(std::to_string(i)).set("note number " + std::to_string(i)));
    }
    return Status();
  });
}

void wait_for_erasures(Searchable& a) {
  ASSERT_TRUE(eventually([&] {
    const std::vector<Erasure> erasures = a.space().erasures();
    return !erasures.empty() && erasures.back().done.contains(a.options.name);
  }));
}

TEST(Indexes, definitions_replicate_and_a_token_finds_a_write_on_another_node) {
  Searchable a;
  Searchable b("b");
  a.define(notes);
  const SearchQuery query{.text = "seat", .after = a.put("/n/1", "seat").token()};
  SearchQuery impatient = query;
  impatient.timeout = milliseconds(1);
  EXPECT_EQ(b.try_find(impatient).error().code, ErrorCode::timeout);
  connect_all({&a.node(), &b.node()});
  EXPECT_EQ(b.all(query), Paths{"/n/1"});

  a.put("/m/1", "seat");
  a.define(R"({"path": "/m/*", "text": ["/"]})");
  EXPECT_EQ(b.all({.text = "seat", .after = a.space().token()}), Paths{"/m/1"});
  const Receipt dropped = must(a.search()->drop_index("s", "i"));
  EXPECT_EQ(b.try_find({.after = dropped.token()}).error().code, ErrorCode::not_found);
  EXPECT_TRUE(eventually([&] { return fs::is_empty(b.index_folder()); }));
}

TEST(Indexes, an_invalid_definition_is_refused_or_listed_as_failed) {
  Searchable a;
  for (const IndexDefinition& wrong :
       std::vector<IndexDefinition>{{.path = "/n/*"},
                                    {.path = "/", .text = {"/"}},
                                    {.path = "/n/a*", .text = {"/"}},
                                    {.path = "/rejoin.calls/*", .text = {"/"}},
                                    {.path = "/n/*", .text = {"body"}},
                                    {.path = "/n/*", .fields = {{"a.b", "/"}}},
                                    {.path = "/n/*", .vector = "/v"}}) {
    EXPECT_EQ(a.search()->create_index("s", "i", wrong).error().code, ErrorCode::invalid_argument);
  }
  a.write([](Transaction& t) { return t.root().map(indexes_map).reg("i").set("{\"path\": 1}"); });
  EXPECT_EQ(must(a.search()->indexes("s")).at(0).state, IndexStatus::State::failed);
  EXPECT_THAT(a.try_find({}).error().message, HasSubstr("definition is invalid"));
}

TEST(Indexes, a_search_sees_buffered_commits_and_outlives_a_watch) {
  Searchable a;
  a.define(R"({"path": "/*", "text": ["/"]})");
  a.space().watch(Path(), [](const ChangeNotice&) {}).cancel();
  EXPECT_EQ(a.all({}), Paths{});
  must(a.space().transact_buffered({}, [](Transaction& t) { return t.root().reg("x").set("y"); }));
  EXPECT_EQ(a.all({}), Paths{"/x"});
  const std::shared_ptr<Search> search = a.search();
  a.stop();
  EXPECT_EQ(search->find("s", "i", {}).error().code, ErrorCode::closed);
}

TEST(Indexes, more_indexes_than_open_files_all_work) {
  Searchable a;
  for (int i = 0; i < 32; ++i) a.define(notes, std::to_string(i));
  EXPECT_THROW(a.define(notes, "one_more"), std::runtime_error);
  a.put("/n/1", "seat");
  for (int i = 0; i < 32; ++i) EXPECT_EQ(a.all({.text = "seat"}, std::to_string(i)), Paths{"/n/1"});
}

TEST(Indexes, an_item_that_expires_while_the_node_is_stopped_leaves_the_index) {
  Searchable a;
  a.define(notes);
  put_notes(a, 2);
  const WallTime end =
      std::chrono::ceil<milliseconds>(std::chrono::system_clock::now()) + milliseconds(500);
  a.write([&](Transaction& t) { return expire_at(t, Path().map("n").map("0"), end); });
  a.stop();
  ASSERT_TRUE(eventually([&] { return std::chrono::system_clock::now() > end; }));
  a.start();
  EXPECT_EQ(a.status().items, 1U);
}

TEST(Indexes, a_damaged_or_missing_file_is_rebuilt) {
  Searchable a;
  a.define(notes);
  put_notes(a, 2000);
  for (const int offset : {0, 4096, -1}) {
    EXPECT_EQ(a.status().items, 2000U);
    a.stop();
    const fs::path file = fs::directory_iterator(a.index_folder())->path();
    if (offset < 0) {
      fs::remove_all(a.index_folder());
    } else {
      std::fstream(file, std::ios::in | std::ios::out).seekp(offset) << std::string(100'000, 'x');
    }
    a.start();
    EXPECT_EQ(a.all({.text = "1234"}), Paths{"/n/1234"});
  }
}

TEST(Indexes, a_full_disk_is_reported_and_loses_nothing) {
  FullDisk disk;
  Searchable a;
  a.define(notes);
  a.put("/n/old", "seat");
  must(a.put("/n/gone", "seat").wait_durable(patience));
  EXPECT_EQ(a.status().items, 2U);
  disk.set_full(true);
  a.put("/n/new", "seat");
  a.remove("/n/register:gone");
  const Error error = a.try_find({.text = "seat"}).error();
  EXPECT_EQ(error.code, ErrorCode::disk_full);
  EXPECT_THAT(error.message, HasSubstr("no disk space left for the index"));
  EXPECT_EQ(must(a.search()->indexes("s")).at(0).state, IndexStatus::State::failed);
  EXPECT_EQ(a.all({.text = "seat", .allow_stale = true}), Paths{"/n/old"});
  EXPECT_TRUE(must(a.try_find({.allow_stale = true})).is_stale);
  disk.set_full(false);
  ASSERT_TRUE(eventually([&] { return a.try_find({}).ok(); }));
  EXPECT_EQ(a.all({.text = "seat"}), (Paths{"/n/new", "/n/old"}));
}

TEST(Indexes, erased_content_leaves_the_files_of_every_node) {
  Searchable a;
  Searchable b("b");
  connect_all({&a.node(), &b.node()});
  a.define(R"({"path": "/n/*", "text": ["/t"], "fields": {"f": "/f"},
               "vector": {"path": "/v", "dimensions": 4}})");
  const std::vector<float> vector{0.5, -0.5, -0.5, 0.5};
  const Paths secrets{
      "qzxfirst", "qzxsecond", "qzxkey", {reinterpret_cast<const char*>(vector.data()), 16}};
  put_notes(a, 500);
  for (const char* text : {"qzxfirst", "qzxsecond"}) {
    const Receipt written = a.put("/n/qzxkey", {{"t", text}, {"f", text}, {"v", vector}});
    for (Searchable* one : {&a, &b}) {
      EXPECT_EQ(one->all({.text = text, .after = written.token()}), Paths{"/n/qzxkey"});
    }
  }
  a.put("/n/kept", {{"t", "seat"}});
  for (const std::string& secret : secrets)
    EXPECT_NE(b.index_bytes().find(secret), std::string::npos);
  b.stop();
  must(a.space().erase(Path().map("n").map("qzxkey")));
  EXPECT_EQ(a.all({.text = "qzxsecond", .allow_stale = true}), Paths{});
  b.start();
  connect_all({&a.node(), &b.node()});
  for (Searchable* one : {&a, &b}) {
    wait_for_erasures(*one);
    for (const std::string& secret : secrets) {
      EXPECT_EQ(one->index_bytes().find(secret), std::string::npos) << secret;
    }
    EXPECT_EQ(one->all({.text = "seat"}), Paths{"/n/kept"});
  }
}

TEST(Indexes, an_ephemeral_space_has_no_files_and_a_deleted_one_leaves_none) {
  Searchable a;
  Space scratch = must(a.node().open_space("scratch", {.durable = false}));
  must(a.search()->create_index("scratch", "i", {.path = "/*", .text = {"/"}}));
  must(set(scratch, "x", "seat"));
  EXPECT_EQ(must(a.search()->find("scratch", "i", {.text = "seat"})).hits.size(), 1U);
  EXPECT_EQ(a.index_bytes(), "");
  a.define(notes);
  put_notes(a, 1);
  EXPECT_EQ(a.status().items, 1U);
  must(a.node().delete_space("s", patience));
  EXPECT_TRUE(eventually([&] { return fs::is_empty(a.index_folder()); }));
}

TEST(Indexes, an_item_that_keeps_changing_is_always_found) {
  Searchable a;
  a.define(notes);
  a.put("/n/x", "seat");
  const std::jthread writer([&](const std::stop_token& stop) {
    for (int i = 0; !stop.stop_requested(); ++i) a.put("/n/x", "seat " + std::to_string(i));
  });
  for (int i = 0; i < 100; ++i) ASSERT_EQ(a.all({.text = "seat"}), Paths{"/n/x"});
}

}  // namespace lifecycle_test
}  // namespace rejoin::node
