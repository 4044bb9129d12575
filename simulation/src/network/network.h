// Links between nodes. Two nodes have one connection, as ZeroMQ makes it over TCP with CURVE. Each
// direction is an ordered stream with a bounded queue. A connection survives a short outage, and is
// reset when TCP cannot deliver for 8 seconds or an unreachable peer stays silent for 10. A reset
// loses the data in flight and requires a new handshake. In addition, links may lose, duplicate,
// reorder and corrupt single messages, all of which the protocol must tolerate.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "network/luck.h"
#include "network/priority_schedule.h"
#include "network/radios.h"
#include "network/tcp_sender.h"
#include "network/traffic.h"
#include "rejoin/simulation/cluster.h"
#include "rejoin/simulation/link_trace.h"
#include "rejoin/simulation/random.h"
#include "rejoin/simulation/scenario.h"
#include "timeline/event_queue.h"
#include "timeline/trace.h"

namespace rejoin::simulation {

struct NetworkCounters {
  std::uint64_t sent = 0;
  std::uint64_t bytes = 0;
  std::uint64_t delivered = 0;
  std::uint64_t lost = 0;
  std::uint64_t duplicated = 0;
  std::uint64_t corrupted = 0;
  std::uint64_t reconnected = 0;  // because nothing complete arrived for too long
};

// The nodes, as the network sees them.
class Endpoints {
 public:
  virtual ~Endpoints() = default;
  // Passes a message to its receiver. Returns false if the receiver is down.
  virtual bool deliver(NodeIndex from, NodeIndex to, std::uint64_t connection,
                       std::string bytes) = 0;
  virtual bool is_listening(NodeIndex node) const = 0;
  virtual bool considers_reachable(NodeIndex node, NodeIndex peer) const = 0;
  virtual void lost_connection(NodeIndex node, NodeIndex peer) = 0;
};

class Network {
 public:
  Network(const Scenario& scenario, const Random& random, EventQueue& queue,
          PrioritySchedule& schedule, Trace& trace, Endpoints& endpoints);

  // Measured only in a deployment.
  const Traffic& traffic() const { return *traffic_; }
  // The number of the current connection, which increases with every reset.
  std::uint64_t connection(NodeIndex from, NodeIndex to) { return link(from, to).connection; }
  // The time that TCP, ZeroMQ and CURVE need to open a connection.
  Duration handshake_time(NodeIndex from, NodeIndex to);

  void send(NodeIndex from, NodeIndex to, std::string bytes, const char* kind);

  // Blocks one direction of a link, and loses what arrives meanwhile. Calls nest.
  void block(NodeIndex from, NodeIndex to);
  void unblock(NodeIndex from, NodeIndex to);
  bool blocked(NodeIndex from, NodeIndex to) const {
    return !blocked_[from].empty() && blocked_[from][to] > 0;
  }
  // Resets the node's connections.
  void disconnect(NodeIndex node) {
    for (NodeIndex other = 0; other < names_.size(); ++other) reconnect(node, other);
  }
  // The same when its process ends. Messages that have already left the node still arrive.
  void crash(NodeIndex node);
  // The same when it changes its name. No earlier message from or to it arrives.
  void unplug(NodeIndex node);
  // So many bytes a second; whoever begins last decides. When all have ended there is a new
  // connection.
  void begin_drip(NodeIndex from, NodeIndex to, std::uint64_t bytes_per_second);
  void end_drip(NodeIndex from, NodeIndex to);
  // From now on nothing is lost, repeated, reordered or spoiled; delays stay, and recordings of
  // links that do.
  void calm();
  bool calm_now() const { return calm_; }
  // The last delivery of a message that was sent before calm(), and may have been delayed at will.
  Duration last_straggler_at() const { return last_straggler_at_; }
  // The longest time from the sending of a message to its delivery.
  Duration longest_transit() const { return longest_transit_; }
  // Whether a message was ever spoiled: receivers may then complain.
  bool corrupts() const { return counters_.corrupted > 0; }

  const NetworkCounters& counters() const { return counters_; }

 private:
  struct Link {
    Luck luck{Random(0)};
    Duration median{0};
    Duration last_arrival{0};      // no message in order arrives before
    Duration free_at{0};           // when the bytes sent so far will have left
    bool bad = false;              // loses what is sent (bursts of loss)
    std::uint64_t drips = 0;       // under way,
    std::uint64_t drip = 0;        // and their bytes a second
    std::uint64_t connection = 0;  // what was sent on an earlier one is lost
    Duration connected_at{0};      // nothing can be sent before
    // On the connection that a crash ended, what had left by then still arrives.
    std::optional<std::uint64_t> crashed_connection;
    std::vector<Duration> ended_at;     // of each earlier connection
    std::uint64_t plugged_in_with = 0;  // the first connection since unplug()
    Duration survives_until{0};         // while blocked
    std::deque<Duration> waiting;  // for a thin link: when each will have left
    const LinkTrace* recording = nullptr;
    bool stays = false;            // the recording, when all is calm
    LinkQueue queue;               // of the recording
    std::optional<TcpSender> tcp;  // over a recording
  };
  std::size_t index_of(NodeIndex from, NodeIndex to) const { return from * names_.size() + to; }
  Link* find(NodeIndex from, NodeIndex to) {  // null if they have never communicated
    const auto found = links_[from].find(to);
    return found == links_[from].end() ? nullptr : &found->second;
  }
  Link& link(NodeIndex from, NodeIndex to) {
    const auto found = links_[from].find(to);
    return found != links_[from].end()
               ? found->second
               : links_[from].emplace(to, make_link(from, to)).first->second;
  }
  Link make_link(NodeIndex from, NodeIndex to) const;
  Random random_of(NodeIndex from, NodeIndex to) const;
  Range<Duration> median_delay(NodeIndex from, NodeIndex to) const;
  bool draw_loss(Link& link, Random& random) const;
  std::uint64_t rate_of(const Link& link) const { return link.drips > 0 ? link.drip : bandwidth_; }
  // When the last of these bytes has left; nothing when the queue is full.
  std::optional<Duration> departure(Link& link, std::uint64_t bytes) const;
  // The same with TCP's headers, radios and retransmissions.
  std::optional<Duration> tcp_departure(NodeIndex from, NodeIndex to, std::uint64_t bytes);
  std::optional<Duration> stall(NodeIndex from, NodeIndex to, Duration time);
  enum class Timeout { undelivered, silent };
  void cut_at(Duration time, NodeIndex from, NodeIndex to, Timeout timeout);
  // The connection between them is lost with all that is under way on it, and made anew.
  void reconnect(NodeIndex from, NodeIndex to, Duration dialled_after = {});
  Duration draw_delay(const Link& link, Random& random);
  // What it does when the message arrives.
  struct Packet {
    NodeIndex from, to;
    std::string bytes;
    const char* kind;
    Duration departs;
    bool is_in_order;  // otherwise it outlives its connection
    bool spoiled;
    std::size_t recorded;
  };
  EventQueue::Action arrival_of(Packet packet);
  void trace(const char* what, NodeIndex from, NodeIndex to, const std::string& bytes,
             const char* kind);

  NetworkOptions options_;
  std::vector<std::string> names_;
  Random random_;
  EventQueue& queue_;
  PrioritySchedule& schedule_;
  Trace& trace_;
  Endpoints& endpoints_;
  Radios radios_;
  std::optional<Traffic> traffic_;
  // By sender, then receiver. Most pairs of a large cluster never talk, and few are ever cut off:
  // nothing is kept of the others.
  std::vector<std::unordered_map<NodeIndex, Link>> links_;
  std::vector<std::vector<std::uint16_t>> blocked_;  // of a sender: all or none
  // What NetworkOptions::links say of single directions, by index_of().
  struct Stated {
    const LinkTrace* recording = nullptr;
    bool stays = false;
    std::optional<Range<Duration>> delay;
  };
  std::map<std::size_t, Stated> stated_;
  Share slow_, loss_, duplicate_, reorder_, corrupt_;
  std::uint64_t bandwidth_ = 0;
  bool calm_ = false;
  Duration longest_transit_{0};
  Duration last_straggler_at_{0};
  NetworkCounters counters_;
};

}  // namespace rejoin::simulation
