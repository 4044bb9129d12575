// Checks each incoming message and passes it to the part that handles its kind.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tables.h"

namespace rejoin::node {

class Inbox : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Census& census;
    Comparisons& comparisons;
    Copies& copies;
    Devices& devices;
    Exchange& exchange;
    Identities& identities;
    IdleLinks& idle;
    Loads& loads;
    Membership& membership;
    Neighbours& neighbours;
    Peers& peers;
    Removals& removals;
    ReportQueue& report_queue;
    Reports& reports;
    Sender& sender;
    Transfers& transfers;
    Visibility& visibility;
  };
  Inbox(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Returns the kind of the message.
  const char* receive(const std::string& from, std::string_view bytes);
  void take(const std::string& from, transport::Message& message);
  // The protocol does not interpret history messages; its host does.
  std::vector<HistoryMessage> take_history() { return std::exchange(history_, {}); }
  std::vector<AttachmentMessage> take_attachments() { return std::exchange(attachments_, {}); }

 private:
  const Uses uses_;

  void dispatch(const Peer& peer, transport::Message& message);
  void on_copy(const Peer& peer, const transport::Copy& message);
  void on_attachment(const Peer& peer, transport::Attachment& message);
  template <class Body>
  void on_history(const Peer& peer, Body& body);

  std::vector<HistoryMessage> history_;
  std::vector<AttachmentMessage> attachments_;
};

}  // namespace rejoin::node
