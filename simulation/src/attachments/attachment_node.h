// Runs the attachment protocol on a simulated machine, as the runtime does on a real one.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "attachments/memory_files.h"
#include "attachments/sync.h"
#include "hosts/host.h"
#include "rejoin/simulation/cluster.h"

namespace rejoin::simulation {

inline const std::string attachment_space = "files";

class AttachmentNode final : node::attachments::Host {
 public:
  using SpaceSync = node::attachments::SpaceSync;

  AttachmentNode(Cluster& cluster, simulation::Host& machine, node::AttachmentRule rule,
                 node::attachments::Limits limits)
      : cluster_(cluster), machine_(machine), rule_(std::move(rule)), limits_(limits) {}

  simulation::Host& machine() const { return machine_; }
  const node::AttachmentRule& rule() const { return rule_; }
  const std::shared_ptr<MemoryFiles>& disk() const { return files_; }
  bool is_running() const { return sync_ != nullptr && !machine_.paused(); }

  void start();
  void crash(bool keeps_disk, Random& random);
  void receive(const node::AttachmentMessage& message);
  void changed(const Path& path);

  // These require that it is running.
  void with_space(const std::function<void(SpaceSync&)>& work);
  Status transact(const std::function<Status(Transaction&)>& write);

 private:
  Duration now() override { return machine_.local_now().monotonic; }
  Status with_core(const std::function<void(node::Core&, node::Now)>& work) override;
  std::shared_ptr<node::attachments::Files> files(const std::string& /*space*/) override {
    return files_;
  }
  bool has_history_before(const std::string& /*space*/, const Clock& /*clock*/) override {
    return false;
  }
  void log(node::LogEntry entry) override { cluster_.trace(machine_.name() + ' ' + entry.message); }

  // Runs it as an action of its own, unless the process ends first.
  void later(Duration delay, std::function<void()> action);
  void set_timer();
  void follow_dormancy();
  void poll_dormancy();

  Cluster& cluster_;
  simulation::Host& machine_;
  const node::AttachmentRule rule_;
  const node::attachments::Limits limits_;
  const std::shared_ptr<MemoryFiles> files_ = std::make_shared<MemoryFiles>();
  std::unique_ptr<node::attachments::Sync> sync_;
  std::weak_ptr<const void> followed_;  // a pin; it expires when the space becomes dormant
  std::uint64_t life_ = 0;
  Duration timer_at_ = Duration::max();  // by the machine's clock
};

}  // namespace rejoin::simulation
