#include "application/reads.h"

#include <iterator>
#include <nlohmann/json.hpp>
#include <set>

#include "host/paging.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/node/plain_text.h"

namespace rejoin::simulation {
namespace {

constexpr std::size_t listed_reads_max = 6;
constexpr std::size_t read_value_bytes_max = 60;

std::string describe_read(const Document& document, const Path& path) {
  std::string text;
  for (const Step& step : path.steps())
    text += '/' + (step.key.is_string() ? std::string(step.key.as_string()) : step.key.to_string());
  // A load would make a recorded run differ from others.
  if (has_evicted(document)) return text;
  if (!document.exists(path)) return text + " (absent)";
  const Result<nlohmann::json> value = to_json(document, path);
  if (!value) return text;
  const std::string json = value->dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
  return text + " = " + json.substr(0, read_value_bytes_max) +
         (json.size() > read_value_bytes_max ? "..." : "");
}

}  // namespace

std::string describe_reads(const std::string& space, const Document& document,
                           const std::vector<Path>& looked_up) {
  const std::set<Path> paths(looked_up.begin(), looked_up.end());
  std::string text;
  std::size_t listed = 0;
  for (auto path = paths.begin(); path != paths.end(); ++path) {
    const auto next = std::next(path);
    const bool leads_to_another = next != paths.end() && next->starts_with(*path);
    if (leads_to_another || is_hidden(path->steps())) continue;
    if (++listed > listed_reads_max) {
      text += ", ...";
      break;
    }
    text += (listed == 1 ? "reads " + space + ' ' : ", ") + describe_read(document, *path);
  }
  return node::plain_text(text);
}

}  // namespace rejoin::simulation
