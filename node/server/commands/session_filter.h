// Whether a session is one of those that somebody looks for, and its line in a list.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/crdt/agent/session.h"

namespace rejoin::node {

class Fields;

// Copying needs the document and is quick, since long strings are shared; judging does not.
class SessionFilter {
 public:
  explicit SessionFilter(const Fields& fields);

  struct Copy {
    std::string id;
    std::size_t turn_count = 0;
    std::vector<Value> turns = {};  // all where they are searched; else the first few and the last
    std::vector<Value> preferences = {};
    bool has_step = true;
  };
  Copy copy(const MapView& sessions, const std::string& id) const;
  // Null where the session does not pass.
  nlohmann::json judge(const Copy& session) const;

 private:
  nlohmann::json find_text(const Copy& session) const;
  bool calls_tool(const Copy& session) const;

  std::string text_;  // in lower case
  std::string tool_;
  std::int64_t since_ms_;
  std::optional<agent::StepStatus> step_;
  // As they stand in a turn's record.
  std::string recorded_text_;
  std::string recorded_tool_;
};

}  // namespace rejoin::node
