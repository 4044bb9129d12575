// Connects the attachment protocol to a running node.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "attachments/service.h"
#include "base/encryption/keyring.h"
#include "base/space_list.h"
#include "engine/histories.h"
#include "engine/monitoring/log_queue.h"
#include "engine/shared_core.h"
#include "rejoin/api/options.h"

namespace rejoin::node {

class NodeAttachments final : attachments::Host {
 public:
  NodeAttachments(const NodeOptions& options, SharedCore& core, Histories& histories,
                  LogQueue& log);

  attachments::Service& service() { return service_; }
  std::shared_ptr<attachments::Files> files(const std::string& space) override;
  // Fails unless the space is open and durable.
  Status check_space(const std::string& space) const;

  // ---- With the core's lock held ----

  void start(Core& core);
  void loaded(Core& core, const std::string& space);  // at the start, or by a wake
  // Until the space becomes dormant, its changes are tracked and passed to the protocol.
  void follow(Core& core, const std::string& space);
  bool follows(const std::string& space) const { return followed_.contains(space); }
  void changed(Core& core, const std::string& space, const std::vector<Path>& paths);
  void take_messages(Core& core);
  void suspended(const std::string& space);
  void removed(const std::string& space);
  void peer_connected();

  // ---- Without it ----

  // The references that the history shows at a path that is about to be erased.
  Result<std::set<attachments::Reference>> former_references(const Space& space,
                                                             const Path& path) const;
  Status finish_erasures(const std::set<std::string>& spaces);
  // Fails if dropping the space would lose content that `peer` does not hold.
  Status check_drop(const std::string& space, const std::string& peer);
  // The spaces in which only this node holds some content, or whose catalog is still being read. It
  // wakes none, and may omit some if it returns many.
  Result<std::set<std::string>> unshared_spaces();
  Status unlock();  // before any other call
  // Returns the files for a backup. None is deleted until release_files().
  Result<std::vector<StoreFile>> hold_files();
  void release_files();

 private:
  attachments::Micros now() override { return time_now().monotonic; }
  Status with_core(const std::function<void(Core&, Now)>& work) override;
  bool has_history_before(const std::string& space, const Clock& clock) override;
  void log(LogEntry entry) override { log_.write(std::move(entry)); }
  Status store_backlog(const std::string& space, attachments::Backlog backlog) override;
  Status finish_removals(const Core& core);
  Status remove_files(const std::string& space);
  // Wakes the space. Null if it has no attachments.
  Result<SpacePin> pin_if_followed(const std::string& space) const;

  const std::string directory_;
  CipherPtr cipher_;
  SharedCore& core_;
  Histories& histories_;
  LogQueue& log_;
  const SpaceList removed_{directory_, "attachments-removed"};
  const SpaceList missing_{directory_, "attachments-missing"};  // see attachments::Backlog
  const SpaceList unshared_{directory_, "attachments-unshared"};
  std::set<std::string> followed_;  // all are awake; under the core's lock
  attachments::Service service_;
};

}  // namespace rejoin::node
