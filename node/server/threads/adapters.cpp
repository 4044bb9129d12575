#include "server/threads/adapters.h"

#include "base/named_path.h"

namespace rejoin::node::threads {

bool Adapter::matches(const Path& path) const {
  const std::vector<Step>& steps = path.steps();
  if (steps.size() != pattern.size() || !is_below_maps(path)) return false;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (pattern[i] != "*" && pattern[i] != steps[i].key.contents()) return false;
  }
  return true;
}

const std::vector<Adapter>& adapters() {
  static const std::vector<Adapter> all{
      {"adk", {"adk", "*", "users", "*", "sessions", "*"}, Type::map, read_adk},
      {"langgraph", {"checkpoints", "*"}, Type::map, read_python_langgraph},
      {"claude", {"claude", "*", "*"}, Type::map, read_claude},
      {"langgraph.js", {"langgraph.js", "*"}, Type::map, read_typescript_langgraph},
      {"openai", {"openai", "*"}, Type::list, read_python_openai},
      {"openai.js", {"openai.js", "*"}, Type::map, read_typescript_openai},
  };
  return all;
}

}  // namespace rejoin::node::threads
