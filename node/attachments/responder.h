// Sends the chunks that peers have requested, as fast as their links take them. A chunk is read
// only then, so a slow link costs little memory.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "attachments/holdings.h"

namespace rejoin::node::attachments {

class Responder {
 public:
  explicit Responder(Host& host) : host_(host) {}

  // `holdings` has the content.
  void request(const std::string& peer, Holdings& holdings, const Reference& reference,
               const Message& message);
  void forget(const Holdings& holdings);
  bool is_serving(const Holdings& holdings) const;

  // Returns the spaces in which it has found a damaged copy.
  std::vector<std::string> tick();
  Micros deadline() const { return links_.empty() ? never : due_; }

 private:
  struct Job {
    Holdings* holdings;
    Reference reference;
    std::set<std::uint32_t> chunks = {};
  };
  struct Link {
    std::deque<Job> jobs;        // they take turns
    std::deque<Reference> sent;  // of the last chunks, which may still be in the link's queue
  };

  AttachmentQueue queue_of(const std::string& peer);
  void send_next(const std::string& peer, Link& link);

  Host& host_;
  std::map<std::string, Link> links_;
  std::vector<std::string> damaged_;
  Micros due_{0};
  Micros pause_{0};
};

}  // namespace rejoin::node::attachments
