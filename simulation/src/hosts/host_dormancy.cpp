// The checks read dormant spaces too, so a host keeps their documents beside the core.
#include <algorithm>
#include <utility>

#include "core/lease.h"
#include "hosts/host.h"

namespace rejoin::simulation {

// `returned` counts the spaces that the store has returned by itself. They come first.
Result<std::vector<node::StoredSpace>> Host::load_all(const std::shared_ptr<CellCache>& cache,
                                                      std::size_t& returned) {
  disk_->set_loads_on_demand(true);
  REJOIN_TRY_ASSIGN(auto stored, disk_->load_paged(cache));
  returned = stored.size();
  const std::shared_ptr<node::CellStore> store = disk_->cell_store();
  if (!std::ranges::all_of(stored, node::is_system_space, &node::StoredSpace::name)) return stored;
  REJOIN_TRY_ASSIGN(const auto names, store->space_names("", SIZE_MAX));
  for (const std::string& space : names) {
    if (node::is_system_space(space)) continue;
    REJOIN_TRY_ASSIGN(auto loaded, store->load_space(space));
    if (loaded) stored.push_back(*std::move(loaded));
  }
  return stored;
}

const Document& Host::document(const std::string& space) const {
  if (in_transaction_ && in_transaction_->space() == space) return *in_transaction_->document();
  // The core would record the commits of a lease.
  if (lends() && core_->is_awake(space) && uncollected_.contains(space) &&
      this->space(space).document)
    return *this->space(space).document;
  if (core_->is_awake(space)) return core_->document(space);
  const auto found = dormant_.find(space);
  if (found == dormant_.end()) return nothing_;
  set_time(*found->second, WallTime(std::chrono::milliseconds(local_now().wall_millis)));
  return *found->second;
}

void Host::wake(const std::string& space) {
  if (!up() || paused_) return;
  if (core_->note_use(space)) return expire_in_lease(space);
  if (!dormant_.contains(space)) return;
  if (const Status woken = core_->wake(space, local_now()); !woken) {
    services_.observer.broken(Promise::durability,
                              name() + " cannot wake " + space + ": " + woken.error().to_string());
  }
  pump_soon();
}

void Host::note_dormancy(node::Outputs& outputs) {
  const auto forget_document = [&](const std::string& space) {
    if (const auto view = spaces_.find(space); view != spaces_.end())
      view->second.document = nullptr;
  };
  for (node::SuspendedSpace& space : outputs.suspended) {
    forget_document(space.name);
    dormant_[space.name] = std::move(space.document);
    trace("suspend " + name() + ' ' + space.name);
  }
  for (const node::RemovedSpace& space : outputs.removed) dormant_.erase(space.name);
  for (const std::string& space : outputs.woken) {
    forget_document(space);
    dormant_.erase(space);
    trace("wake " + name() + ' ' + space);
  }
}

}  // namespace rejoin::simulation
