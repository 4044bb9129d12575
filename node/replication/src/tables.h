// Where the parts keep what they know: a table each, by space, by peer, or by both.
#pragma once

#include <array>
#include <cstdint>
#include <map>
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

// Begins anew when the peer's place is given to another one. `has_deadlines`: Scheduler
// reads them.
template <class State, bool has_deadlines = false>
class PerPeer {
 public:
  State& operator[](const Peer& peer) {
    if constexpr (has_deadlines) peer.touch();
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

  static std::size_t block_of(const Peer& peer) {
    return peer.slot % Peer::first_device_slot / block_size;
  }
  Kept& place(const Peer& peer) const {
    return (*blocks_[peer.is_device][block_of(peer)])[peer.slot % block_size];
  }
  Kept* find(const Peer& peer) const {
    const bool is_kept =
        block_of(peer) < blocks_[peer.is_device].size() && place(peer).tenure == peer.tenure;
    return is_kept ? &place(peer) : nullptr;
  }
  [[gnu::noinline]] State& begin(const Peer& peer) {
    auto& blocks = blocks_[peer.is_device];
    while (blocks.size() <= block_of(peer)) blocks.push_back(std::make_unique<Block>());
    place(peer) = Kept{peer.tenure, State{}};
    return place(peer).state;
  }

  std::array<std::vector<std::unique_ptr<Block>>, 2> blocks_;  // of other peers, and of devices
};

// What is known of one space at one peer. Begins anew with each epoch of the peer. References are
// valid until a peer is added. A device has entries only for the spaces that it shares.
template <class State>
class PerLink final : Listener {
 public:
  explicit PerLink(Context& context) : context_(context) { context.lifecycle.add_table(*this); }

  State& at(const SpaceReplica& space, const Peer& peer) {
    if (peer.is_device) return devices_[peer][space.index];
    State* state = find(space, peer);
    const bool has_all_places = state && spaces_[space.index].size() == context_.peer_places;
    return has_all_places ? *state : begin(space, peer);
  }
  // Null where at() would begin anew.
  const State* find(const SpaceReplica& space, const Peer& peer) const {
    if (peer.is_device) {
      const auto found = devices_[peer].find(space.index);
      return found == devices_[peer].end() ? nullptr : &found->second;
    }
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
    for (const Peer* device : space.devices) devices_[*device].erase(space.index);
  }
  // The next epoch would start afresh anyway, but the state may be large.
  void on_reset(const Peer& peer) override {
    if (peer.is_device) return devices_[peer].clear();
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
  PerPeer<std::map<std::uint32_t, State>> devices_;  // by the index of the space
};

}  // namespace rejoin::node
