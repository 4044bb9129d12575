// Another node, as far as it is known who speaks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "micros.h"
#include "rejoin/transport/message.h"

namespace rejoin::node {

// Time until an answer came back: the larger of the last ones, forgotten slowly. What looks like a
// very slow answer may be one to a question that was asked again, so a single one does not count
// for more than about twice what was usual.
class RoundTrip {
 public:
  void sample(Micros measured) {
    measured = std::min(measured, 2 * estimate_ + std::chrono::milliseconds(100));
    estimate_ = measured > estimate_ ? measured : (estimate_ * 7 + measured) / 8;
  }
  Micros estimate() const { return estimate_; }

 private:
  Micros estimate_{0};
};

// Written by Peers alone, except for the mutable fields.
struct Peer {
  static constexpr std::uint32_t first_device_slot = 1u << 24;

  std::string name;
  std::uint32_t slot = 0;    // its place among all
  std::uint32_t tenure = 0;  // how many had this place before
  // All that is known of what the peer holds belongs to one epoch, and is void in the next: its
  // process may have lost anything.
  std::uint32_t epoch = 1;

  // A further running process with the name of another peer, such as a clone. It is served like any
  // peer, but Peers::find(name) does not return it, so it never speaks for the member.
  bool is_twin = false;
  // Restricted to some spaces (fleet/devices.h). Peers::all() does not list it, so no part trusts
  // or visits it unless it does so on purpose.
  bool is_device = false;
  bool configured = false;  // we talk to it of our own accord; others only while they talk to us
  bool heard = false;       // ever
  bool belongs = false;  // is told of also while it is silent: it was heard, and not removed since
  bool alive = false;    // heard within peer_timeout
  Micros last_heard{0};
  Micros last_message{0};  // of whatever kind, believed or not
  Micros alive_since{0};

  // The process that answered a challenge of ours last; 0: none yet. It alone is listened to. A
  // challenge is drawn after the last one was answered, so no earlier process can know it.
  std::uint64_t incarnation = 0;
  Micros confirmed_at{0};
  std::uint64_t challenge = 0;       // not answered yet; 0: none
  Micros challenged_at{-1};          // when it was sent by itself, or drawn; negative: never
  bool is_of_first_release = false;  // by its last hello

  transport::ProtocolLevel level{};
  bool takes_copies = false;       // likewise
  bool takes_attachments = false;  // likewise
  RoundTrip round_trip;

  // ---- Of a device ----

  // Its deadlines may change. There are too many devices to compute all of them after each input.
  void touch() const {
    if (is_device && !std::exchange(is_touched, true)) touched->push_back(slot);
  }
  std::vector<std::uint32_t>* touched = nullptr;
  mutable bool is_touched = false;
  mutable std::map<std::string, Micros> limited_until;  // Context::limit()
};

}  // namespace rejoin::node
