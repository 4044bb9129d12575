// Checks each incoming message, and passes it to its space's replica or to a part of the node.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "catalog/removals.h"
#include "cluster/membership.h"
#include "cluster/uplink.h"
#include "links/admission.h"
#include "links/handshake.h"
#include "links/wall_clocks.h"

namespace rejoin::node {

class Inbox : Part {
 public:
  struct Uses {
    Admission& admission;
    AntiEntropy& anti_entropy;
    Catalog& catalog;
    WallClocks& clocks;
    DormantIndex& dormant;
    Driver& driver;
    Gossip& gossip;
    Handshake& handshake;
    Hellos& hellos;
    Leases& leases;
    Links& links;
    Loads& loads;
    const MemberList& members;
    Membership& membership;
    Neighbours& neighbours;
    Opener& opener;
    PeerTable& peers;
    RareSpaces& rare;
    Removals& removals;
    Sender& sender;
    TransferSlots& slots;
    Uplink& uplink;
    Waker& waker;
  };
  Inbox(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Returns the kind of the message.
  const char* receive(const std::string& from, Result<transport::Message>& decoded);
  void deliver_deferred(std::vector<DeferredMessage> messages);
  // The protocol does not interpret these; its host does.
  std::vector<HistoryMessage> take_history() { return std::exchange(history_, {}); }
  std::vector<AttachmentMessage> take_attachments() { return std::exchange(attachments_, {}); }

 private:
  void take(const std::string& from, transport::Message& message);
  void deliver(Peer& peer, transport::Body& body);
  bool check_envelope(const std::string& from, const transport::Message& message);
  void on_hello(const Peer& from, std::uint64_t sender, const transport::Hello& hello);
  void note_heard(const Peer& peer);
  // Returns false if the message is kept until the space is awake.
  Result<bool> wake_space_of(const Peer& peer, transport::Body& body);
  void dispatch(const Peer& peer, transport::Body& body);
  // Null, after telling the peer, if the space is not shared with it.
  OpenSpace* find_or_decline(const Peer& peer, const std::string& name);
  void on_report(const Peer& peer, const transport::ClockReport& message);
  void on_copy(const Peer& peer, const transport::Copy& message);
  template <class Body>
  void on_history(const Peer& peer, Body& body);

  const Uses uses_;
  std::vector<HistoryMessage> history_;
  std::vector<AttachmentMessage> attachments_;
};

}  // namespace rejoin::node
