// One life of a node's process: the production runtime and server, on a simulated host.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "application/threads.h"
#include "engine/driver.h"
#include "hosts/host.h"
#include "rejoin/api/node_handle.h"
#include "server/io/connection.h"

namespace rejoin::node {
class Server;
}

namespace rejoin::simulation {

// What a process needs from the application that it belongs to.
class ProcessOwner {
 public:
  virtual ~ProcessOwner() = default;
  virtual Cluster& cluster() const = 0;
  virtual Threads& threads() const = 0;
  virtual void declare(const Workload::Space& space) = 0;  // all nodes open it
  virtual void note_commit(Host& host, const std::string& space, const Event& event) = 0;
  virtual void note_defaults(const Event& event) = 0;
  virtual bool narrates_reads() const = 0;
  // Runs the application's code. An exception fails the run.
  virtual void run_guarded(const std::function<void()>& code) = 0;
};

// The server of a simulated node gives its holder all rights.
inline constexpr const char* application_token = "simulated";

class NodeProcess final : public HostProcess, public node::RuntimeDriver {
 public:
  NodeProcess(ProcessOwner& application, Host& host, node::CoreOptions options);
  ~NodeProcess() override;

  Host& host() const { return host_; }
  bool has_crashed() const { return engine_.is_killed; }
  node::NodeHandle handle() const;  // unless it has crashed
  // Starts a thread of the application, which ends with kill_application() or a crash.
  void start_application(std::function<void()> body);
  void kill_application();
  void open(const Workload::Space& space);
  void before_turn();
  void after_turn();  // passes on what the threads have done

  // ---- The server, which starts with its first use ----
  node::Server& server();
  void post(std::function<void()> work);  // runs it on the server's event loop
  void post_at(node::SteadyTime time, std::function<void()> work);
  std::vector<std::shared_ptr<node::Connection>>& connections() { return connections_; }
  bool& has_after_turn() { return has_after_turn_; }

  // ---- HostProcess ----
  std::shared_ptr<node::Core> core() override;
  void start() override;
  void collect() override;
  bool follow(const node::Outputs& outputs) override;
  void read_ahead(const node::Load& load) override;
  void crash() override;

  // ---- RuntimeDriver ----
  node::Now now() const override { return host_.local_now(); }
  void start_thread(std::function<void()> body) override;
  void block(const void* event, node::SteadyTime deadline) override;
  void notify(const void* event) override { threads_.notify(event); }
  void run_application(const std::function<void()>& code) override;
  void published() override { has_published_ = true; }
  void opened(const std::string& space, bool is_durable) override;
  void committed(const std::string& space, const EventPtr& event) override;
  void took_up_defaults(const Event& event) override;
  void begin_access() override;
  void only_read(const std::string& space, const Document& document,
                 const Status& outcome) override;

 private:
  void start_in(const Threads::Group& group, std::function<void()> body);
  Duration virtual_time_of(node::SteadyTime time) const;
  void pass_on_commits();
  void run_loop();
  void stop();

  ProcessOwner& application_;
  Threads& threads_;
  Host& host_;
  Threads::Group engine_;
  Threads::Group own_threads_;  // of the application
  std::shared_ptr<node::Runtime> runtime_;
  bool has_published_ = false;
  std::vector<std::pair<std::string, EventPtr>> commits_;  // since the last turn
  std::vector<Path> looked_up_;

  std::unique_ptr<node::Server> server_;
  std::deque<std::function<void()>> posted_;
  std::vector<std::shared_ptr<node::Connection>> connections_;
  bool has_after_turn_ = false;
};

}  // namespace rejoin::simulation
