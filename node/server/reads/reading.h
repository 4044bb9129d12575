// Answers queries. What is found needs the document no more, so its JSON is made without the lock.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/crdt/excerpt.h"
#include "server/reads/query.h"

namespace rejoin::node {

struct Finding {             // NOLINT(bugprone-exception-escape): making a null throws nothing
  std::optional<Type> type;  // nothing: nothing is there
  std::string name;          // of a part of an object
  // Its value is the excerpt, or else `plain` with the parts put in.
  std::optional<Excerpt> excerpt;
  nlohmann::json plain;
  std::vector<Finding> parts;

  nlohmann::json value() &&;
};

// The reads of one request, which share a bound: a short one can ask for a space many times over.
class Reading {
 public:
  // `wrong_type` where the query does not apply to what is there, `limit_exceeded`.
  Result<Finding> find(const MapView& root, const Query& query);
  // The path of the first condition that does not hold; nothing when all do. Throws RequestError.
  std::optional<std::string> first_unmet(const MapView& root, const nlohmann::json& conditions);
  std::size_t bytes() const { return bytes_; }  // of the JSON of all findings, roughly

 private:
  struct Cell;
  Result<Finding> find_from(const Cell& start, const Query& query);
  Status describe(const Cell& cell, const Query& query, Finding& found);
  Status describe_children(const MapView& map, const Query& query, Finding& found);
  void describe_elements(const Cell& cell, const Slice& slice, Finding& found);
  void describe_members(const SortedSetView& set, const Query& query, Finding& found);
  void copy(const View& view, Finding& found);

  std::size_t bytes_ = 0;
};

// Of an index within the list.
nlohmann::json element_json(const ListView& list, std::size_t index);

}  // namespace rejoin::node
