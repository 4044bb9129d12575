// Writes and reads the name "x" of a site as JSON text.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/json.h"
#include "rejoin/crdt/superseded.h"
#include "site.h"

namespace rejoin {

inline EventPtr assign_x(Site& site, std::string_view json) {
  Transaction transaction = site.begin();
  EXPECT_TRUE(put_json(transaction, transaction.root(), "x", nlohmann::json::parse(json)));
  EventPtr event = transaction.commit();
  site.expect_sound();
  return event;
}

// Empty if the name is vacant.
inline std::string json_of_x(const Document& document) {
  const nlohmann::json all = *to_json(document);
  return all.contains("x") ? json_text(all["x"]) : "";
}
inline std::string json_of_x(const Site& site) { return json_of_x(site.document); }

inline std::vector<std::string> superseded_json(const Document& document) {
  std::vector<std::string> values;
  for (const Superseded& lost : superseded_values(document)) values.push_back(lost.json);
  return values;
}

// Two sites. Of concurrent writes, those of `b` are later.
class TwoSites : public testing::Test {
 protected:
  using Texts = std::vector<std::string>;

  void begin_with(std::string_view json) {
    assign_x(a, json);
    exchange(a, b);
  }
  std::string merged() {
    exchange(a, b);
    EXPECT_EQ(json_of_x(a), json_of_x(b));
    return json_of_x(a);
  }

  Site a{ReplicaId::from_words(1, 1)};
  Site b{ReplicaId::from_words(2, 2), 100};
};

}  // namespace rejoin
