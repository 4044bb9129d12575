// After any writes, merges, expiries and crashes, the indexes answer as a full scan does.
// REJOIN_SEARCH_SEEDS=FIRST,COUNT runs other seeds.
#include <algorithm>
#include <array>
#include <random>
#include <set>

#include "rejoin/crdt/expiry.h"
#include "searchable.h"

namespace rejoin::node {
namespace full_scan_test {

namespace fs = std::filesystem;
using nlohmann::json;
using Is = FieldCondition::Test;

// The items are the entries of maps, and the elements of lists and logs.
constexpr const char* definition = R"({"path": "/d/*/*", "text": ["/t"], "stemming": "none",
  "fields": {"n": "/n", "tags": "/tags"}, "vector": {"path": "/v", "dimensions": 2}})";
constexpr std::array words{"red", "green", "blue", "cyan", "pink", "grey"};

// The reference: it knows only the JSON of the space.
struct Item {
  std::string path;
  json value;

  json values_of(const std::string& field) const {
    const json found = value.is_object() ? value.value(field, json::array()) : json::array();
    return found.is_array() ? found : json::array({found});
  }
  bool has(const FieldCondition& condition) const {
    const bool is_negated = condition.test == Is::none_of || condition.test == Is::missing;
    return is_negated != std::ranges::any_of(values_of(condition.field), [&](const json& one) {
             if (condition.values.empty()) return true;
             const json operand = value_to_json(condition.values[0]);
             if (one.is_number() != operand.is_number()) return false;
             if (condition.test == Is::less) return one < operand;
             return condition.test == Is::at_least ? one >= operand : one == operand;
           });
  }
  bool passes(const SearchQuery& query) const {
    const std::string scope = query.path.is_root() ? "/" : "/d/" + query.prefix;
    const json text = values_of("t");
    const auto has_word = [&](const std::string& word) {
      return !text.empty() && text[0].get<std::string>().find(word) != std::string::npos;
    };
    const std::size_t gap = query.text.find(' ');
    const bool first = has_word(query.text.substr(0, gap));
    const bool second = has_word(query.text.substr(gap + 1));
    const bool has_text = query.match == TextMatch::phrase ? has_word(query.text)
                          : query.match == TextMatch::all  ? first && second
                                                           : first || second;
    return path.starts_with(scope) && (query.text.empty() || has_text) &&
           (query.vector.empty() || values_of("v").size() == 2) &&
           std::ranges::all_of(query.filter, [&](const FieldCondition& one) { return has(one); });
  }
};

std::vector<Item> scan(const Space& space) {
  std::vector<Item> items;
  const json all = must(parse_json(must(space.export_json()))).value("d", json::object());
  for (auto group = all.begin(); group != all.end(); ++group) {
    std::size_t position = 0;
    for (auto item = group->begin(); item != group->end(); ++item) {
      const std::string last =
          group->is_array() ? '#' + std::to_string(position++) : '/' + item.key();
      items.push_back({std::string("/d/").append(group.key()).append(last),
                       item->is_string() ? must(parse_json(item->get<std::string>())) : *item});
    }
  }
  return items;
}

class World {
 public:
  explicit World(unsigned seed) : random_(seed) {
    nodes_[0].define(definition);
    connect_all({&nodes_[0].node(), &nodes_[1].node()});
    merge();
  }

  void step() {
    Searchable& one = nodes_.at(below(2));
    const std::size_t choice = below(100);
    if (choice < 75) {
      one.write([&](Transaction& t) {
        for (std::size_t count = 1 + below(choice < 10 ? 80 : 3); count > 0; --count) change(t);
        return Status();
      });
    } else if (choice < 80) {
      nodes_[0].node().set_link("b", false);
    } else if (choice < 84) {
      merge();
    } else if (choice < 89) {
      restart(one);
    } else if (choice < 92) {
      must(one.node().close_space("s"));  // evicts its cells
    } else {
      check(one);
    }
  }

  void merge() {
    nodes_[0].node().set_link("b", true);
    must(nodes_[0].space().wait_for(nodes_[1].space().token(), patience));
    must(nodes_[1].space().wait_for(nodes_[0].space().token(), patience));
  }

  void check_all() {
    for (Searchable& one : nodes_) check(one);
  }

 private:
  std::size_t below(std::size_t end) { return random_() % end; }
  std::string word() { return words.at(below(words.size())); }
  int number() { return static_cast<int>(below(12)) - 2; }

  json field(const std::string& name) {
    if (name == "n") return below(2) == 0 ? json(number()) : json(number() / 2.0);
    if (name == "tags") return json::array({word(), word()});
    if (name == "t") return word() + ' ' + word() + ' ' + word();
    return below(8) == 0 ? json{1, 2, 3} : json{number(), number()};
  }
  json item() {
    json value = json::object();
    for (const char* name : {"n", "tags", "t", "v"}) {
      if (below(5) > 0) value[name] = field(name);
    }
    return value;
  }

  void change(Transaction& t) {
    const std::string group = std::array{"m", "m1", "x"}.at(below(3));
    const std::string key = "k" + std::to_string(below(40));
    const std::string name = std::array{"n", "tags", "t", "v"}.at(below(4));
    const Path path = Path().map("d").map(group).map(key);
    MapRef data = t.root().map("d");
    ListRef list = data.list("list");
    const std::size_t choice = below(200);
    const milliseconds soon(1 + below(150));
    if (choice < 90) return must(put_json(t, data.map(group), key, item()));
    if (choice < 120) return must(put_json(t, data.map(group).map(key), name, field(name)));
    if (choice < 135) return must(data.map(group).remove(key, Type::map));
    if (choice < 145) return must(expire_after(t, below(2) == 0 ? path : path.map(name), soon));
    if (choice < 148) return must(persist(t, path));
    if (choice < 160) return must(data.log("log").append(item().dump()));
    if (choice < 180)
      return must(insert_json(t, list, below(list.size() + 1), json::array({item()})));
    if (choice == 180) return must(data.remove(group, Type::map));
    if (choice == 181) return must(expire_after(t, path.parent(), soon));
    if (choice == 182) return must(data.remove("log", Type::log));
    if (list.size() == 0) return;
    const std::size_t at = below(list.size());
    if (choice < 190) return must(list.remove(at));
    if (choice < 195) return must(list.move(at, below(list.size())));
    must(put_json(t, must(list.map(at)), name, field(name)));
  }

  // A crash leaves an index file that is behind the store, or ahead of it. Each is made by putting
  // back an earlier copy, which is taken of running nodes too. tests/server kills real processes.
  void restart(Searchable& one) {
    const std::string saved = one.options.directory + ".saved";
    const std::string current = one.options.directory + ".current";
    const std::size_t kind = below(4);
    const bool is_running_copy = below(2) == 0;
    const auto copy = [&] {
      fs::remove_all(current);
      std::error_code changing;
      fs::copy(one.options.directory, current, fs::copy_options::recursive, changing);
    };
    if (is_running_copy) {
      one.status();  // so that the index is not written during the copy
      fs::remove_all(current);
      fs::create_directories(current);
      std::error_code changing;
      fs::copy(one.index_folder(), current + "/rejoin.search", changing);
    }
    one.stop();
    if (!is_running_copy) copy();
    if (kind == 1 && fs::exists(saved + "/rejoin.search")) {
      fs::remove_all(one.index_folder());
      fs::rename(saved + "/rejoin.search", one.index_folder());
    } else if (kind >= 2 && fs::exists(saved + "/rejoin.db")) {
      fs::remove_all(saved + "/rejoin.search");
      std::error_code absent;
      fs::rename(one.index_folder(), saved + "/rejoin.search", absent);
      fs::remove_all(one.options.directory);
      fs::rename(saved, one.options.directory);
    }
    fs::remove_all(saved);
    fs::rename(current, saved);
    one.start();
    connect_all({&nodes_[0].node(), &nodes_[1].node()});
  }

  SearchQuery query() {
    SearchQuery query{.limit = 1 + below(60)};
    if (below(3) == 0) {
      query.path = Path().map("d");
      query.prefix = std::array{"m", "m1", "l", "none"}.at(below(4));
    }
    const std::array tests{Is::one_of,   Is::none_of, Is::less,
                           Is::at_least, Is::exists,  Is::missing};
    for (const std::string name : {"n", "tags"}) {
      if (below(2) == 0) continue;
      FieldCondition& condition = query.filter.emplace_back(name, tests.at(below(tests.size())));
      if (condition.test == Is::exists || condition.test == Is::missing) continue;
      condition.values = {name == "n" ? Value(number()) : Value(word())};
    }
    if (below(3) == 0) query.text = word() + ' ' + word();
    query.match = static_cast<TextMatch>(below(3));
    if (query.text.empty() && below(3) == 0) query.vector = {1, 2};
    if (below(2) == 0) query.order = "n";
    query.descending = below(2) == 0;
    return query;
  }

  static Paths expected(std::vector<Item> items, const SearchQuery& query) {
    std::erase_if(items, [&](const Item& item) { return !item.passes(query); });
    if (!query.order.empty()) {
      const auto missing = std::ranges::stable_partition(
          items, [](const Item& item) { return !item.values_of("n").empty(); });
      std::stable_sort(items.begin(), missing.begin(),
                       [](const Item& a, const Item& b) { return a.value["n"] < b.value["n"]; });
      if (query.descending) std::reverse(items.begin(), missing.begin());
    }
    Paths paths;
    paths.reserve(items.size());
    for (const Item& item : items) paths.push_back(item.path);
    return paths;
  }

  // The state changes by itself, through replication and expiry, so a comparison counts only if the
  // state was the same before and after. The counts come first, because a search repairs its hits.
  void check(Searchable& one) {
    for (int compared = 0; compared < 12;) {
      const CausalToken token = one.space().token();
      const std::string before = must(one.space().export_json());
      const std::vector<Item> items = scan(one.space());
      const IndexStatus status = one.status();
      const SearchQuery asked = query();
      Paths found = one.all(asked);
      if (before != must(one.space().export_json()) ||
          token.clock() != one.space().token().clock()) {
        continue;
      }
      ++compared;
      ASSERT_EQ(status.items, items.size());
      ASSERT_EQ(status.vectors, expected(items, {.vector = {1, 2}}).size());
      Paths wanted = expected(items, asked);
      if (!asked.vector.empty() || (!asked.text.empty() && asked.order.empty())) {
        std::ranges::sort(found);
        std::ranges::sort(wanted);
      }
      ASSERT_EQ(found, wanted);
    }
  }

  std::mt19937 random_;
  std::array<Searchable, 2> nodes_{Searchable("a"), Searchable("b")};
};

TEST(Indexes, answer_as_a_full_scan_does) {
  unsigned first = 1;
  unsigned count = 6;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet
  if (const char* seeds = std::getenv("REJOIN_SEARCH_SEEDS")) {
    char comma = 0;
    std::istringstream(seeds) >> first >> comma >> count;
  }
  for (unsigned seed = first; seed < first + count && !HasFailure(); ++seed) {
    SCOPED_TRACE("REJOIN_SEARCH_SEEDS=" + std::to_string(seed) + ",1");
    World world(seed);
    for (int step = 0; step < 150 && !HasFailure(); ++step) world.step();
    world.merge();
    world.check_all();
  }
}

}  // namespace full_scan_test
}  // namespace rejoin::node
