#include "engine/handover_counters.h"

#include <optional>

namespace rejoin::node {

void add_handover_rules(const Document& document, const std::string& space,
                        RightsAnswers& answers) {
  const MapView requests = document.root().map("rejoin.requests");
  if (!requests.exists()) return;
  for (const Child& child : requests.children()) {
    const std::optional<Value> listed = requests.reg(child.name).get();
    if (!listed || !listed->is_string()) continue;
    const Result<Path> counter = Path::parse(listed->as_string());
    if (!counter || counter->is_root()) continue;
    if (counter->steps().back().key != Value("rejoin.handover")) continue;
    (void)answers.add(space, {*counter, 0});  // refuses any path but that of a bounded counter
  }
}

}  // namespace rejoin::node
