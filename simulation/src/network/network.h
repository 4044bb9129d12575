// Links between nodes. Two nodes have one connection, as ZeroMQ makes it over TCP: each direction
// is one stream, in which a message arrives when all before it have; what waits for the link is
// bounded; ZeroMQ's heartbeats are in the stream as well, so a connection on which nothing complete
// arrives for too long is cut; and a cut loses what is under way and takes a new connection. On top
// of that links may lose, repeat, reorder and spoil single messages.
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
#include "world/event_queue.h"
#include "world/trace.h"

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

class Network {
 public:
  // Gives a message to its receiver; false when it is down.
  using Deliver = std::function<bool(NodeIndex from, NodeIndex to, std::string bytes)>;

  Network(const NetworkOptions& options, std::vector<std::string> names, Random random,
          EventQueue& queue, PrioritySchedule& schedule, Trace& trace, Deliver deliver);

  // Connections as real nodes have them: without heartbeats, through radios, and counted.
  struct Real {
    Radios radios;
    Traffic traffic;
    std::function<bool(NodeIndex)> is_up;
    std::function<void(NodeIndex node, NodeIndex peer)> lost_connection;
  };
  void make_real(Real real) { real_ = std::move(real); }  // before anything is sent
  const Traffic& traffic() const { return real_->traffic; }

  void send(NodeIndex from, NodeIndex to, std::string bytes, const char* kind);

  // One direction of a link. Counted: blocked twice, it opens when unblocked twice, with a new
  // connection. What is under way while it is blocked is lost.
  void block(NodeIndex from, NodeIndex to) {
    blocked_[from].resize(names_.size());
    ++blocked_[from][to];
  }
  void unblock(NodeIndex from, NodeIndex to);
  // What is under way from and to the node is lost.
  void disconnect(NodeIndex node) {
    for (NodeIndex other = 0; other < names_.size(); ++other) reconnect(node, other);
  }
  // So many bytes a second; whoever begins last decides. When all have ended there is a new
  // connection.
  void begin_drip(NodeIndex from, NodeIndex to, std::uint64_t bytes_per_second);
  void end_drip(NodeIndex from, NodeIndex to);
  // From now on nothing is lost, repeated, reordered or spoiled; delays stay, and recordings of
  // links that do.
  void calm();
  bool calm_now() const { return calm_; }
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
    std::deque<Duration> waiting;  // for a thin link: when each will have left
    const LinkTrace* recording = nullptr;
    bool stays = false;            // the recording, when all is calm
    LinkQueue queue;               // of the recording
    std::optional<TcpSender> tcp;  // of a real connection over a recording
  };
  std::size_t index_of(NodeIndex from, NodeIndex to) const { return from * names_.size() + to; }
  bool blocked(NodeIndex from, NodeIndex to) const {
    return !blocked_[from].empty() && blocked_[from][to] > 0;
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
  // The same on a real connection, which ends where TCP cannot deliver for long.
  std::optional<Duration> real_departure(NodeIndex from, NodeIndex to, std::uint64_t bytes);
  std::optional<Duration> stall(NodeIndex from, NodeIndex to, Duration time);
  void cut_at(Duration time, NodeIndex from, NodeIndex to);
  // The connection between them is lost with all that is under way on it, and made anew.
  void reconnect(NodeIndex from, NodeIndex to, Duration dialled_after = {});
  // Nothing complete arrives from one between these times: its receiver may cut the connection.
  void miss_heartbeats(NodeIndex from, NodeIndex to, Duration since, Duration until);
  Duration draw_delay(const Link& link, Random& random);
  // What it does when the message arrives.
  EventQueue::Action arrival_of(NodeIndex from, NodeIndex to, std::string bytes, const char* kind,
                                bool spoiled, std::size_t recorded);
  void trace(const char* what, NodeIndex from, NodeIndex to, const std::string& bytes,
             const char* kind);

  NetworkOptions options_;
  std::vector<std::string> names_;
  Random random_;
  EventQueue& queue_;
  PrioritySchedule& schedule_;
  Trace& trace_;
  Deliver deliver_;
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
  Duration calmed_at_{0};
  NetworkCounters counters_;
  std::optional<Real> real_;
};

}  // namespace rejoin::simulation
