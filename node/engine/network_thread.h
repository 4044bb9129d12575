// The thread that owns the transport: receives, ticks the core, and sends what it gives out.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "core/core.h"
#include "engine/device/memory_bound.h"
#include "engine/fleet/proofs.h"
#include "engine/monitoring/log_queue.h"
#include "engine/peers/contacts.h"
#include "engine/peers/discovery.h"
#include "engine/shared_core.h"
#include "platform/spare_memory.h"
#include "rejoin/api/options.h"
#include "rejoin/transport/zmq_transport.h"

namespace rejoin::node {

// Messages of one kind.
struct MessageCount {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
};
using MessageCounts = std::map<std::string_view, MessageCount>;  // by kind

// With the keys that these options name, as they are in the files now, and nothing else.
Result<transport::ZmqOptions> keys_of(const NodeOptions& options);

// Thread-safe.
class NetworkThread {
 public:
  using TakeHistory = std::function<void(Core&, std::vector<HistoryMessage>)>;

  // `options` are those of the node; who its peers are may change on this thread.
  NetworkThread(const NodeOptions& options, SharedCore& core, Contacts& contacts, LogQueue& log,
                MemoryBound& memory);
  ~NetworkThread() { end(); }
  NetworkThread(const NetworkThread&) = delete;
  NetworkThread& operator=(const NetworkThread&) = delete;

  Status open_transport();
  const std::string& listen_endpoint() const { return listen_endpoint_; }
  // `take_history` is called with the core's lock held.
  void start(TakeHistory take_history);
  // After a last turn that takes nothing in.
  void end();
  void close_transport();
  void leave_to_driver();  // instead of open_transport() and start()

  void wake();
  // With the core's lock held: takes the core's messages, or wakes this thread if it has more to do.
  void queue_sends(Core& core);
  // After that lock is released. The caller sends them itself if this thread is asleep.
  void send_queued();
  // With the core's lock held: the thread has to look at the core by then.
  void wake_by(std::chrono::microseconds deadline);
  // Runs it on this thread, and waits for its outcome; `closed` when the thread has ended.
  using Request = std::function<Status(transport::ZmqTransport&)>;
  Status ask(Request request);
  // Whether the thread gets the node's lock and answers in time.
  bool responds(std::chrono::milliseconds within);
  // On this thread. The keys of the configuration have changed; those of devices may have.
  Status set_keys(const transport::ZmqOptions& configured);
  Status update_keys();
  std::string public_key() const;
  // On this thread. Who has no endpoint is a leaf, which has dialled us, or one of the peers.
  void dial(const Dial& dial);
  const Discovery& discovery() const { return discovery_; }  // with the core's lock held

  // Messages are dropped, and the connection stays: what is under way is lost, as in a partition.
  void set_link(const std::string& peer, bool up);
  std::vector<std::string> links_down() const;
  // If the link to the peer is idle: waits until the peer has answered, or counts as silent.
  void make_sure_of(const std::string& peer);
  // Handed to the transport, and received from it.
  MessageCounts sent() const;
  MessageCounts received() const;
  transport::TrafficCounters traffic() const;

 private:
  void run();
  bool turn(const std::vector<transport::Incoming>& inbox);
  void take_in(Core& core, const std::vector<transport::Incoming>& inbox,
               std::vector<Result<transport::Message>>& messages);
  void take_proof(Core& core, std::string_view proof);
  void take_sends(Core& core);
  void hand_to_transport();
  void run_requests();
  bool add_request(std::function<void()> request);
  void look_around();
  void pack_idle_cells();
  void keep_badge(const std::optional<Badge>& badge);
  void keep_clock_record(const std::optional<ClockRecord>& record);
  void keep_known_peers(const std::optional<std::string>& text);

  const NodeOptions& options_;
  SharedCore& core_;
  Contacts& contacts_;
  LogQueue& log_;
  MemoryBound& memory_;
  TakeHistory take_history_;
  std::string listen_endpoint_;
  bool is_left_to_driver_ = false;

  // Used under `use_mutex_`, which this thread holds unless it is asleep. wake() and counters() need
  // only `transport_mutex_`, because close_transport() ends it.
  std::unique_ptr<transport::ZmqTransport> transport_;
  std::mutex use_mutex_;
  bool accepts_sends_ = false;  // from other threads
  mutable std::mutex transport_mutex_;
  transport::TrafficCounters final_traffic_;

  // Under the core's lock.
  std::set<std::string> links_down_;
  transport::ZmqOptions configured_keys_;
  MessageCounts sent_;
  MessageCounts received_;
  bool ends_ = false;
  std::vector<Dial> dials_;           // that another thread has taken
  std::optional<Badge> seen_badge_;   // in the last turn
  std::uint64_t seen_keys_version_ = 0;
  std::chrono::microseconds deadline_{0};  // when this thread looks again

  // Of this thread.
  std::chrono::microseconds wake_at_{0};         // the same deadline
  std::chrono::microseconds look_around_at_{0};  // when to look for idle cells again
  std::chrono::microseconds pack_at_ = std::chrono::microseconds::max();  // to go on with them
  transport::ZmqOptions accepted_keys_;                                   // with those of devices
  std::uint64_t keys_version_ = 0;  // Core::keys_version() of these
  std::set<std::string> siblings_;
  std::vector<Send> enrolment_answers_;
  ProofSender proof_sender_{options_};
  SpareMemory spare_;                // what that freed, and malloc still has
  std::optional<Badge> kept_badge_;  // as its file has it

  std::mutex outbox_mutex_;
  std::vector<Send> outbox_;
  std::atomic<bool> has_outbox_{false};
  std::atomic<std::thread::id> own_thread_;

  std::atomic<bool> wake_pending_{false};
  std::mutex request_mutex_;
  std::deque<std::function<void()>> requests_;
  bool requests_closed_ = false;

  Discovery discovery_{options_, log_, [this] { wake(); }};  // ends before what wake() uses
  std::thread thread_;
};

}  // namespace rejoin::node
