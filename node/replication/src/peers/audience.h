// The peers that a space may concern: all but the devices that do not share it.
#pragma once

#include <deque>
#include <vector>

#include "peers/peer.h"

namespace rejoin::node {

// For range-based loops. Peers may be added meanwhile.
class Audience {
 public:
  Audience(const std::deque<Peer>& others, const std::vector<const Peer*>& devices)
      : others_(others), devices_(devices) {}

  struct End {};
  class Iterator {
   public:
    explicit Iterator(const Audience& of) : of_(of), others_(of.others_.size()) {}
    const Peer& operator*() const {
      return at_ < others_ ? of_.others_[at_] : *of_.devices_[at_ - others_];
    }
    void operator++() { ++at_; }
    bool operator!=(End /*end*/) const { return at_ < others_ + of_.devices_.size(); }

   private:
    const Audience& of_;
    const std::size_t others_;
    std::size_t at_ = 0;
  };
  Iterator begin() const { return Iterator(*this); }
  static End end() { return {}; }

 private:
  const std::deque<Peer>& others_;
  const std::vector<const Peer*>& devices_;
};

}  // namespace rejoin::node
