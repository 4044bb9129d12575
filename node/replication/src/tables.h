// Where the parts keep what they know: a table each, by space, by peer, or by both.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "context.h"
#include "peers/peer.h"
#include "space/space_replica.h"

namespace rejoin::node {

template <class State>
class PerSpace {
 public:
  State& operator[](const SpaceReplica& space) {
    while (states_.size() <= space.index) states_.push_back(std::make_unique<State>());
    return *states_[space.index];
  }
  const State& operator[](const SpaceReplica& space) const {
    static const State none;
    return space.index < states_.size() ? *states_[space.index] : none;
  }

 private:
  std::vector<std::unique_ptr<State>> states_;  // so that they stay where they are
};

// Begins anew when the peer's place is given to another one.
template <class State>
class PerPeer {
 public:
  State& operator[](const Peer& peer) {
    while (states_.size() <= peer.slot) states_.push_back(std::make_unique<Kept>());
    Kept& kept = *states_[peer.slot];
    if (kept.tenure != peer.tenure) {
      kept.state = State{};
      kept.tenure = peer.tenure;
    }
    return kept.state;
  }
  const State& operator[](const Peer& peer) const {
    static const State none;
    const bool is_kept = peer.slot < states_.size() && states_[peer.slot]->tenure == peer.tenure;
    return is_kept ? states_[peer.slot]->state : none;
  }

 private:
  struct Kept {
    std::uint32_t tenure = 0;
    State state;
  };
  std::vector<std::unique_ptr<Kept>> states_;
};

// What is known of one space at one peer. Begins anew with each epoch of the peer. References are
// valid until a peer is added.
template <class State>
class PerLink {
 public:
  explicit PerLink(const Context& context) : context_(context) {}

  State& at(const SpaceReplica& space, const Peer& peer) {
    if (spaces_.size() <= space.index) spaces_.resize(space.index + 1);
    std::vector<Kept>& links = spaces_[space.index];
    if (links.size() < context_.peer_places) links.resize(context_.peer_places);
    Kept& kept = links[peer.slot];
    if (kept.epoch != peer.epoch) {
      kept.state = State{};
      kept.epoch = peer.epoch;
    }
    return kept.state;
  }
  // Null where at() would begin anew.
  const State* find(const SpaceReplica& space, const Peer& peer) const {
    if (spaces_.size() <= space.index) return nullptr;
    const std::vector<Kept>& links = spaces_[space.index];
    const bool is_kept = peer.slot < links.size() && links[peer.slot].epoch == peer.epoch;
    return is_kept ? &links[peer.slot].state : nullptr;
  }
  State* find(const SpaceReplica& space, const Peer& peer) {
    return const_cast<State*>(std::as_const(*this).find(space, peer));
  }
  // Of one whose epoch ends: what is kept of it may be large.
  void drop(const Peer& peer) {
    for (std::vector<Kept>& links : spaces_) {
      if (peer.slot < links.size()) links[peer.slot] = Kept{};
    }
  }

 private:
  struct Kept {
    std::uint32_t epoch = 0;
    State state;
  };
  const Context& context_;
  std::vector<std::vector<Kept>> spaces_;
};

}  // namespace rejoin::node
