// A node with one space, written as JSON and searched.
#pragma once

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "../node/nodes.h"
#include "../node/temp_directory.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/search.h"

namespace rejoin::node {

using Paths = std::vector<std::string>;

inline std::string path_of(const SearchHit& hit) {
  return hit.position ? hit.path + '#' + std::to_string(*hit.position) : hit.path;
}

class Searchable {
 public:
  explicit Searchable(const std::string& name = "a") : options(quick_options(name)) {
    options.directory = folder_.file("0");
    options.spaces = {SpaceConfig{.name = "s"}};
    start();
  }

  void start() { node_ = std::make_unique<Node>(must(Node::open(options))); }
  void stop() { node_.reset(); }
  Node& node() { return *node_; }
  Space space() { return must(node_->space("s")); }
  std::shared_ptr<Search> search() { return node_->search(); }
  std::string index_folder() const { return options.directory + "/rejoin.search"; }

  void define(const std::string& definition, const std::string& name = "i") {
    must(search()->create_index("s", name,
                                must(IndexDefinition::from_json(must(parse_json(definition))))));
  }
  Receipt write(const std::function<Status(Transaction&)>& changes) {
    return must(space().transact(changes));
  }
  Receipt put(const std::string& path, const nlohmann::json& value) {
    const Path place = must(Path::parse(path));
    return write([&](Transaction& t) {
      const std::string name(place.steps().back().key.as_string());
      return put_json(t, t.root().at(place.parent()), name, value);
    });
  }
  Receipt remove(const std::string& path) {
    const Path place = must(Path::parse(path));
    return write([&](Transaction& t) {
      return t.root().at(place.parent()).remove(place.steps().back().key.as_string(), place.type());
    });
  }

  Result<SearchPage> try_find(SearchQuery query, const std::string& name = "i") {
    if (query.timeout == SearchQuery().timeout) query.timeout = patience;
    return search()->find("s", name, query);
  }
  // Follows the cursor to the last page.
  Paths all(SearchQuery query, const std::string& name = "i") {
    Paths paths;
    do {
      const SearchPage page = must(try_find(query, name));
      for (const SearchHit& hit : page.hits) paths.push_back(path_of(hit));
      query.cursor = page.next;
    } while (!query.cursor.empty());
    return paths;
  }
  IndexStatus status(const std::string& name = "i") {
    must(search()->wait_for_index("s", name, patience));
    const std::vector<IndexStatus> indexes = must(search()->indexes("s"));
    return *std::ranges::find(indexes, name, &IndexStatus::name);
  }

  std::string index_bytes() const {
    std::ostringstream bytes;
    std::error_code absent;
    for (const auto& file : std::filesystem::directory_iterator(index_folder(), absent)) {
      bytes << std::ifstream(file.path(), std::ios::binary).rdbuf() << ' ';
      bytes.clear();
    }
    return bytes.str();
  }

  NodeOptions options;

 private:
  TempDirectory folder_;
  std::unique_ptr<Node> node_;
};

}  // namespace rejoin::node
