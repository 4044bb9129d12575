#include "engine/migration_log.h"

#include <string>

namespace rejoin::node {

void MigrationLog::operator()(SqliteOptions::MigrationStep step, std::size_t cells) {
  constexpr std::chrono::seconds interval{5};
  const bool is_indexing = step == SqliteOptions::MigrationStep::indexing;
  std::size_t& done = is_indexing ? indexed_ : converted_;
  const bool is_first = done == 0;
  done += cells;
  const auto now = std::chrono::steady_clock::now();
  if (cells == 0 || (!is_first && now < next_at_)) return;
  next_at_ = now + interval;
  std::string text = is_indexing ? "step 2 of 2, indexed " : "step 1 of 2, converted ";
  text += std::to_string(done);
  if (is_indexing && converted_ >= done) text += " of " + std::to_string(converted_);
  log_->write({log_info, "store_migrating", "migrating the store: " + text + " cells"});
}

}  // namespace rejoin::node
