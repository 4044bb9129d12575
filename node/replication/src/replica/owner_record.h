// The hidden map in which a space records its owner, and the nodes that ask to become it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/micros.h"
#include "members/successors.h"

namespace rejoin::node {

// A process that owns the space, or has requested it.
struct Applicant {
  NodeKey node = 0;  // 0: the space has no owner
  std::uint64_t process = 0;
  std::uint64_t term = 0;  // Successors::term_of()
  // Of the owner: how often the record was written. Of a request: the next turn if it is a claim,
  // and otherwise 0.
  std::uint64_t turn = 0;
  bool is_device = false;

  // Not stored.
  Dot dot = {};
  Micros arrived_at = Micros::min();

  bool is_process_of(const Applicant& other) const {
    return node == other.node && process == other.process && term == other.term;
  }
};

struct OwnerRecord {
  Applicant owner;
  bool has_rivals = false;          // concurrent owners, of which `owner` stays
  std::vector<Applicant> requests;  // by node

  bool exists() const { return owner.turn > 0 || !requests.empty(); }
  bool is_claim(const Applicant& request) const { return request.turn == owner.turn + 1; }
  const Applicant* request_of(NodeKey node) const {
    const auto found = std::ranges::find(requests, node, &Applicant::node);
    return found == requests.end() ? nullptr : &*found;
  }

  // Returns whether anything has changed. New entries get the time `now`. May throw LoadError.
  bool read(const MapView& root, Micros now);
  Status write_owner(Transaction& transaction, Applicant next) const;  // and removes its request
  static Status write_request(Transaction& transaction, const Applicant& request);
  static Status remove_request(Transaction& transaction, NodeKey node);
};

}  // namespace rejoin::node
