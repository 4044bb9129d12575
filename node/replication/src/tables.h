// Where the parts keep what they know: a table each, by space, by peer, or by both.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "context.h"
#include "peers/peer.h"
#include "space/space_replica.h"

namespace rejoin::node {

template <class State>
class PerSpace final : Listener {
 public:
  explicit PerSpace(Context& context) { context.lifecycle.add_table(*this); }
  State& operator[](const SpaceReplica& space) {
    while (states_.size() <= space.index) states_.push_back(std::make_unique<State>());
    return *states_[space.index];
  }
  const State& operator[](const SpaceReplica& space) const {
    static const State none;
    return space.index < states_.size() ? *states_[space.index] : none;
  }

 private:
  void on_close(const SpaceReplica& space) override {
    if (space.index < states_.size()) states_[space.index].reset();
  }

  std::vector<std::unique_ptr<State>> states_;  // so that they stay where they are
};

// Begins anew when the peer's place is given to another one.
template <class State>
class PerPeer {
 public:
  State& operator[](const Peer& peer) {
    Kept* kept = find(peer);
    return kept ? kept->state : begin(peer);
  }
  const State& operator[](const Peer& peer) const {
    if (const Kept* kept = find(peer)) return kept->state;
    static const State none;
    return none;
  }

 private:
  struct Kept {
    std::uint32_t tenure = 0;
    State state;
  };
  // They stay where they are, and side by side: all are looked at after every input.
  static constexpr std::size_t block_size = 4;
  using Block = std::array<Kept, block_size>;

  Kept& place(const Peer& peer) const {
    return (*blocks_[peer.slot / block_size])[peer.slot % block_size];
  }
  Kept* find(const Peer& peer) const {
    const bool is_kept =
        peer.slot / block_size < blocks_.size() && place(peer).tenure == peer.tenure;
    return is_kept ? &place(peer) : nullptr;
  }
  [[gnu::noinline]] State& begin(const Peer& peer) {
    while (blocks_.size() <= peer.slot / block_size) blocks_.push_back(std::make_unique<Block>());
    place(peer) = Kept{peer.tenure, State{}};
    return place(peer).state;
  }

  std::vector<std::unique_ptr<Block>> blocks_;
};

// What is known of one space at one peer. Begins anew with each epoch of the peer. References are
// valid until a peer is added.
template <class State>
class PerLink final : Listener {
 public:
  explicit PerLink(Context& context) : context_(context) { context.lifecycle.add_table(*this); }

  State& at(const SpaceReplica& space, const Peer& peer) {
    State* state = find(space, peer);
    const bool has_all_places = state && spaces_[space.index].size() == context_.peer_places;
    return has_all_places ? *state : begin(space, peer);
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

 private:
  void on_close(const SpaceReplica& space) override {
    if (space.index < spaces_.size()) spaces_[space.index] = std::vector<Kept>();
  }
  // The next epoch would start afresh anyway, but the state may be large.
  void on_reset(const Peer& peer) override {
    for (std::vector<Kept>& links : spaces_) {
      if (peer.slot < links.size()) links[peer.slot] = Kept{};
    }
  }

  struct Kept {
    std::uint32_t epoch = 0;
    State state;
  };
  [[gnu::noinline]] State& begin(const SpaceReplica& space, const Peer& peer) {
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

  const Context& context_;
  std::vector<std::vector<Kept>> spaces_;
};

}  // namespace rejoin::node
