// The scripts that EVALSHA can run.
#pragma once

#include <list>
#include <string>
#include <string_view>
#include <unordered_map>

namespace rejoin::node::redis {

struct Script {
  std::string sha;  // of its text, in lower case
  std::string bytecode;
  bool is_read_only = false;
  bool names_writes = false;  // its text has the name of a command that writes, in quotes
};

// Drops the least recently used scripts. Clients send a script again when they get NOSCRIPT.
class ScriptCache {
 public:
  explicit ScriptCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // These results are valid until the next add() or clear().
  const Script* find(std::string_view sha);
  const Script& add(Script script);  // which is not there yet

  void clear();
  std::size_t size() const { return scripts_.size(); }

 private:
  const std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::list<Script> scripts_;  // the most recently used first
  std::unordered_map<std::string_view, std::list<Script>::iterator> by_sha_;
};

}  // namespace rejoin::node::redis
