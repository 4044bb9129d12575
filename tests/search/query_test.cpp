// What queries return.
#include <gmock/gmock.h>

#include <cmath>
#include <random>

#include "searchable.h"

namespace rejoin::node {
namespace query_test {

using nlohmann::json;
using testing::HasSubstr;
using Is = FieldCondition::Test;

class TextSearch : public testing::Test {
 protected:
  TextSearch() { a_.define(R"({"path": "/n/*", "text": ["/"]})"); }
  bool finds(const std::string& text, const std::string& query, TextMatch match = TextMatch::all) {
    a_.put("/n/x", text);
    return !a_.all({.text = query, .match = match}).empty();
  }
  std::string snippet(const std::string& text, const std::string& query) {
    a_.put("/n/x", text);
    const SearchPage page = must(a_.try_find({.text = query}));
    std::string marked;
    for (const SnippetPart& part : page.hits.at(0).snippet) {
      EXPECT_TRUE(is_valid_utf8(part.text));
      marked.append(part.is_match ? "[" : "").append(part.text).append(part.is_match ? "]" : "");
    }
    return marked;
  }
  Searchable a_;
};

TEST_F(TextSearch, ignores_case_accents_and_forms) {
  const std::vector<std::pair<std::string, std::string>> same{{"Crème Brûlée", "creme brulee"},
                                                              {"cafe\u0301", "caf\u00e9"},
                                                              {"Straße", "STRASSE"},
                                                              {"Łódź", "lodz"},
                                                              {"ΟΔΌΣ", "οδος"},
                                                              {"Ёлка", "елка"},
                                                              {"İstanbul", "istanbul"},
                                                              {"ＡＢＣ１２", "abc12"},
                                                              {"ﬁne", "fine"},
                                                              {"ｶﾞｽ", "ガス"},
                                                              {"Tiếng Việt", "tieng viet"},
                                                              {"soft\u00adware", "software"},
                                                              {"flights", "flight"},
                                                              {"\u1112\u1161\u11ab", "한"}};
  for (const auto& [one, other] : same) {
    EXPECT_TRUE(finds(one, other) && finds(other, one)) << one;
  }
  EXPECT_FALSE(finds("ガス", "カス"));
  EXPECT_FALSE(finds("कील", "काल"));
}

TEST_F(TextSearch, finds_words_in_scripts_without_spaces) {
  EXPECT_TRUE(finds("我想订一张去北京的机票", "北京"));
  EXPECT_TRUE(finds("我想订一张去北京的机票", "票"));
  EXPECT_FALSE(finds("我想订一张去北京的机票", "京北", TextMatch::any));
  EXPECT_TRUE(finds("明日iPhoneで東京タワーを撮る", "タワー iphone"));
  EXPECT_TRUE(finds("東京タワーを撮る", "東京の天気はどうですか", TextMatch::any));
  EXPECT_TRUE(finds("서울에서 만나요", "서울"));
  EXPECT_EQ(snippet("去北京的机票", "北京的"), "去[北京的]机票");
}

TEST_F(TextSearch, text_is_syntax_only_on_request) {
  for (const char* query :
       {"\"seat", "seat*", "-seat", "(seat", "text:seat", "seat NOT", "^seat"}) {
    EXPECT_TRUE(finds("not a text seat", query)) << query;
  }
  EXPECT_TRUE(finds(std::string("a\0seat", 6), std::string("seat\0a", 6)));
  EXPECT_FALSE(finds("seat", "sea*"));
  EXPECT_FALSE(finds("seat", "?!"));
  EXPECT_TRUE(finds("seat", "sea* NOT aisle", TextMatch::fts5));
  for (const char* query : {"\"seat", "nope:seat", "*reads", "AND"}) {
    const auto page = a_.try_find({.text = query, .match = TextMatch::fts5});
    EXPECT_EQ(page.error().code, ErrorCode::invalid_argument) << query;
  }
  EXPECT_EQ(a_.try_find({.text = std::string(9000, 'a')}).error().code, ErrorCode::limit_exceeded);
  EXPECT_TRUE(finds("window seat", "window seat", TextMatch::phrase));
  EXPECT_FALSE(finds("window seat", "seat window", TextMatch::phrase));
  EXPECT_TRUE(finds("to be", "to be", TextMatch::any));
}

TEST_F(TextSearch, a_snippet_is_short_and_shows_the_matches) {
  EXPECT_EQ(snippet("A <b>Café</b>", "cafe"), "A <b>[Café]</b>");
  std::string filler;
  for (int i = 0; i < 100'000; ++i) filler += "éé ";
  const std::string found = snippet("seat " + filler + "window seat " + filler, "seat window");
  EXPECT_THAT(found, HasSubstr("[window] [seat]"));
  EXPECT_TRUE(found.starts_with("…") && found.ends_with("…") && found.size() < 300) << found;
  EXPECT_LT(snippet(filler, "ee").size(), 300U);
}

TEST(Search, scores_below_a_path_do_not_depend_on_other_items) {
  Searchable a;
  a.define(R"({"path": "/u/*/*", "text": ["/"]})");
  a.put("/u/ann", {{"1", "red fish"}, {"2", "blue fish"}, {"3", "blue sky and more"}});
  const SearchQuery query{.path = Path().map("u").map("ann"), .text = "red blue"};
  const SearchPage before = must(a.try_find(query));
  a.put("/u/bob", {{"1", "red"}, {"2", "red red"}, {"3", "red"}});
  const SearchPage after = must(a.try_find(query));
  EXPECT_EQ(a.all(query), (Paths{"/u/ann/1", "/u/ann/2", "/u/ann/3"}));
  for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(before.hits.at(i).score, after.hits.at(i).score);
}

TEST(Search, compares_numbers_exactly_and_long_strings_whole) {
  Searchable a;
  a.define(R"({"path": "/n/*", "fields": {"v": "/"}})");
  const std::string stem(300, 'x');
  const json ascending = {-1e300,
                          INT64_MIN,
                          -1,
                          0.5,
                          true,
                          9007199254740992.0,
                          9007199254740993,
                          INT64_MAX,
                          UINT64_MAX,
                          "",
                          std::string(1, '\0'),
                          "a"};
  Paths expected;
  for (const json& value : ascending) {
    expected.push_back("/n/" + std::to_string(99 - expected.size()));
    a.put(expected.back(), value);
  }
  EXPECT_EQ(a.all({.order = "v", .limit = 5}), expected);
  a.put("/n/a", stem + "a");
  a.put("/n/b", stem + "b");
  EXPECT_EQ(a.all({.filter = {{"v", Is::one_of, {stem + "b", 1.0}}}}), (Paths{"/n/95", "/n/b"}));
  EXPECT_EQ(a.all({.filter = {{"v", Is::greater, {0x1p53}}, {"v", Is::less, {INT64_MAX}}}}),
            Paths{"/n/93"});
  EXPECT_THAT(a.try_find({.order = "w"}).error().message, HasSubstr("no field \"w\"; it has v"));
  EXPECT_FALSE(a.try_find({.filter = {{"v", Is::less, {std::nan("")}}}}));
  EXPECT_FALSE(a.try_find({.cursor = "nonsense"}));
}

TEST(Search, selectors_continue_into_json_text) {
  Searchable a;
  a.define(R"({"path": "/s/*/turns/*", "text": ["/content"],
               "fields": {"tool": "/calls/*/name", "all": "/**"}})");
  const json turn{
      {"content", "hi"}, {"calls", {{{"name", "x"}}, {{"name", "y"}}}}, {"m", {{"n", 1}}}};
  a.put("/s/a%2Fb/turns", json::array({"plain", turn.dump(), turn, "{broken"}));
  const Paths both{"/s/a%2Fb/turns#1", "/s/a%2Fb/turns#2"};
  EXPECT_EQ(a.all({.filter = {{"tool", Is::one_of, {"y"}}, {"all.m.n", Is::at_least, {1}}}}), both);
  const SearchPage page = must(a.try_find({.text = "hi", .select = "/m/n"}));
  ASSERT_EQ(page.hits.size(), 2U);
  for (const SearchHit& hit : page.hits) EXPECT_EQ(hit.value.value_or(0), 1);
}

TEST(Search, rejects_wrong_embeddings_and_keeps_their_items) {
  Searchable a;
  a.define(R"({"path": "/n/*", "text": ["/t"], "vector": {"path": "/v", "dimensions": 2}})");
  a.put("/n/good", {{"t", "word"}, {"v", {3, 4}}});
  for (const auto& [vector, problem] : std::vector<std::pair<json, std::string>>{
           {{1, 2, 3}, "has 3 dimensions, but the index has 2"},
           {{1, {{"$double", "nan"}}}, "NaN"},
           {{1, 1e300}, "finite"},
           {{{"$bytes", "AAAA"}}, "32-bit floats"},
           {"text", "neither"}}) {
    a.put("/n/bad", {{"t", "word"}, {"v", vector}});
    const IndexStatus status = a.status();
    EXPECT_EQ(status.rejected, 1U);
    EXPECT_EQ(status.rejection.value_or(Error()).where, "/n/bad");
    EXPECT_THAT(status.rejection.value_or(Error()).message, HasSubstr(problem));
    EXPECT_EQ(a.all({.vector = {1, 0}}), Paths{"/n/good"});
    EXPECT_EQ(a.all({.text = "word", .vector = {1, 0}}), (Paths{"/n/good", "/n/bad"}));
  }
  a.put("/n/bad/v", {{0, 1}, {2, 0}});
  EXPECT_EQ(a.status().rejected, 0U);
  EXPECT_EQ(a.all({.vector = {1, 0}}), (Paths{"/n/bad", "/n/good"}));
  EXPECT_THAT(a.try_find({.vector = {1}}).error().message, HasSubstr("has 1 dimensions"));
  EXPECT_THAT(a.try_find({.vector = {1, NAN}}).error().message, HasSubstr("NaN"));
}

TEST(Search, the_graph_finds_what_a_scan_finds_and_follows_changes) {
  constexpr int count = 4000;
  Searchable a;
  std::mt19937 random(1);
  const auto draw = [&] {
    std::vector<float> vector(10);
    for (float& number : vector) number = std::normal_distribution<float>()(random);
    return vector;
  };
  const auto write_some = [&](int step) {
    a.write([&](Transaction& t) {
      for (int i = 0; i < count; i += step) {
        must(put_json(t, t.root().map("n"), std::to_string(i), {{"v", draw()}, {"g", i % 100}}));
      }
      return Status();
    });
  };
  const auto recall = [&](const std::vector<FieldCondition>& filter) {
    int shared = 0;
    for (int i = 0; i < 20; ++i) {
      SearchQuery query{.filter = filter, .vector = draw()};
      const SearchPage approximate = must(a.try_find(query));
      query.candidates = count;
      const SearchPage exact = must(a.try_find(query));
      for (const SearchHit& hit : exact.hits) {
        shared +=
            static_cast<int>(std::ranges::count(approximate.hits, hit.path, &SearchHit::path));
      }
    }
    return shared / 200.0;
  };
  write_some(1);
  a.define(
      R"({"path": "/n/*", "fields": {"g": "/g"}, "vector": {"path": "/v", "dimensions": 10}})");
  EXPECT_EQ(a.status().graph_vectors, 0U);
  must(a.try_find({.vector = draw()}));
  for (const int step : {7, 3, 1, 1}) {  // the last ones leave mostly removed nodes
    ASSERT_TRUE(eventually(
        [&] { return a.try_find({.vector = draw()}) && a.status().graph_vectors == count; }));
    EXPECT_GE(recall({}), 0.97);
    EXPECT_GE(recall({{"g", Is::less, {30}}}), 0.97);
    EXPECT_GE(recall({{"g", Is::one_of, {7}}}), 0.97);
    write_some(step);
  }
  a.remove("/n");
  EXPECT_EQ(a.status().vectors + a.status().graph_vectors, 0U);
}

}  // namespace query_test
}  // namespace rejoin::node
