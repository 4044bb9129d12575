// Runs the work that is due in all parts, and computes the next deadline.
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "cluster/absences.h"
#include "cluster/hub_settings.h"
#include "cluster/neighbour_search.h"
#include "cluster/recovery.h"
#include "cluster/seats.h"
#include "cluster/uplink.h"
#include "effect_router.h"

namespace rejoin::node {

class Scheduler : Part {
 public:
  struct Uses {
    Absences& absences;
    Agenda& agenda;
    Catalog& catalog;
    const DeviceIndex& devices;
    Dormancy& dormancy;
    Driver& driver;
    Gossip& gossip;
    HubSettings& hub_settings;
    Links& links;
    BatchQueue& log;
    MemberList& members;
    Membership& membership;
    Neighbours& neighbours;
    const PeerTable& peers;
    RareSpaces& rare;
    Recovery& recovery;
    Registry& registry;
    Removals& removals;
    EffectRouter& router;
    NeighbourSearch& search;
    Seats& seats;
    Sender& sender;
    TransferSlots& slots;
    Succession& succession;
    Uplink& uplink;
    RangeWalk& walk;
  };
  Scheduler(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void tick();
  void resume(OpenSpace& space);  // does what was deferred while another thread was using it
  Micros deadline() const;
  // Turns the queued events, acknowledgements and gossip into messages.
  void flush();
  std::vector<Send> take_sends();

 private:
  void review_cluster();
  void tick_links();
  void tick_link(const Peer& peer);
  void tick_spaces();
  bool send_chunks();
  void order_devices() const;

  const Uses uses_;
  // There are too many devices to compute all their deadlines after each input.
  mutable std::map<Slot, Micros> device_deadlines_;
  mutable std::set<std::pair<Micros, Slot>> device_order_;
};

}  // namespace rejoin::node
