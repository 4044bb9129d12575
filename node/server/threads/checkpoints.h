// The stored checkpoints of a LangGraph thread. The layouts are in
// python/rejoin/langgraph/_threads/{layout,values}.py and
// typescript/src/langgraph/threads/{layout,values}.ts.
#pragma once

#include <string>
#include <vector>

#include "server/threads/source.h"

namespace rejoin::node::threads {

// Both layouts have the same parts, but place and encode them differently. Records and entries are
// returned with the fields of TypeScript's. All functions throw Unreadable and OutsideRule.
class Checkpoints {
 public:
  enum class Language { python, typescript };
  Checkpoints(Source& source, Language language, const Path& thread)
      : source_(source), is_python_(language == Language::python), thread_(thread) {}

  // The IDs of the root graph's checkpoints that the savers continue or merge, newest first.
  std::vector<std::string> ends() const;
  // Those among the latest checkpoints that have no child, whether or not they are ends.
  std::vector<std::string> recent_leaves() const;
  bool contains(const std::string& id) const;
  nlohmann::json record(const std::string& id) const;
  // What the tasks that started at a checkpoint have written.
  std::vector<nlohmann::json> entries(const std::string& id) const;
  // With `resume_once`: the node of the run that has spent the right to continue the checkpoint,
  // and the recorded answers by interrupt ID. Both are empty if the caller may not read them.
  std::string continued_on(const std::string& id) const;
  nlohmann::json recorded_answers(const std::string& id) const;

  // Appends the refs of a list's elements, or else the ref itself.
  void append_elements(const nlohmann::json& ref, std::vector<nlohmann::json>& refs,
                       int depth = 0) const;
  nlohmann::json value(const nlohmann::json& ref) const;
  // The same as JSON text, which ends soon after `bytes_max`. It describes parts that it cannot
  // decode.
  void append_text(const nlohmann::json& ref, std::string& text, std::size_t bytes_max) const;

 private:
  Path part(std::string_view name) const;
  Value approval_cell(std::string id, std::string_view name) const;
  nlohmann::json decode(const Value& cell) const;
  nlohmann::json structure(const Value& cell) const;

  Source& source_;
  bool is_python_;
  Path thread_;
};

}  // namespace rejoin::node::threads
