// Finds other nodes by DNS (OverlayConfig::discover).
//
// A round resolves the names and asks the addresses which node is there. Both can block, so each
// round runs on a thread of its own, for which a stopping node does not wait. A round is short,
// so that dead addresses do not delay it. Afterwards its thread asks the silent addresses again
// with time for a slow link, and a later round takes their answers.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/core.h"
#include "engine/monitoring/log_queue.h"
#include "rejoin/api/options.h"
#include "rejoin/transport/discovery.h"
#include "rejoin/transport/zmq_transport.h"

namespace rejoin::node {

// The endpoint that other nodes connect to, given the one at which this node listens.
std::string advertised_endpoint(const NodeOptions& options, const std::string& listening);

// Nodes with the same cluster name and key start with the same cluster number (Badge::cluster), so
// that they are one cluster even if they first meet after they have settled. It is small, because
// the lesser number prevails.
std::uint64_t founding_cluster_number(const NodeOptions& options);

// Changed only by the network thread, with the core's lock held.
class Discovery {
 public:
  // `wake` makes the network thread call advance(), and is called from other threads.
  Discovery(const NodeOptions& options, LogQueue& log, std::function<void()> wake);
  ~Discovery();
  Discovery(const Discovery&) = delete;
  Discovery& operator=(const Discovery&) = delete;

  // Tells the core what the last round found, and starts the next one when it is due. Returns the
  // neighbours that have moved.
  std::vector<Dial> advance(Core& core, const transport::ZmqOptions& keys, Now now);
  std::chrono::microseconds deadline() const;

  // Other nodes that have answered: name -> endpoint.
  const std::map<std::string, std::string>& found() const { return found_; }
  // Whether the names resolve, and each of their addresses has been asked.
  bool has_asked_all() const { return has_asked_all_; }
  const std::string& problem() const { return problem_; }  // if the last round resolved none

 private:
  struct Address {
    std::string node;                       // empty: it has not answered
    std::chrono::microseconds asked_at{0};  // 0: never
    std::chrono::microseconds since{0};     // when this node first answered there
    bool is_slow = false;                   // it answers, but not within a round
  };
  struct Round {
    std::map<std::string, Address> addresses;     // by endpoint
    std::map<std::string, std::string> failures;  // by name or endpoint
    std::vector<std::string> silent;              // endpoints that did not answer in time
  };
  struct Mailbox;

  static Round search(const std::vector<std::string>& names, const Round& last,
                      const std::set<std::string>& alive, const transport::ZmqOptions& keys,
                      const transport::NodeNames& late_answers);
  void start_round(const Core& core, transport::ZmqOptions keys);
  std::vector<Dial> take_up(Round round, Core& core, Now now);

  const NodeOptions& options_;
  LogQueue& log_;
  const std::shared_ptr<Mailbox> mailbox_;
  Round last_;
  std::map<std::string, std::string> found_;
  std::string problem_;
  bool has_asked_all_ = false;
  bool is_searching_ = false;
  std::size_t rounds_ = 0;
  std::chrono::microseconds due_{0};
};

}  // namespace rejoin::node
