// Clients that upload attachments, move and remove their references, and read them; and what must
// hold for them.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "attachments/attachment_node.h"
#include "rejoin/simulation/random.h"

namespace rejoin::simulation {

class AttachmentClients {
 public:
  AttachmentClients(Cluster& cluster, const std::vector<std::unique_ptr<Host>>& hosts,
                    Random random);

  void start();
  AttachmentNode& node(NodeIndex index) { return *nodes_[index]; }
  void crashed(NodeIndex index, bool keeps_disk);
  // Describes what is left to do after the faults: referenced content that a node cannot read,
  // garbage, or an overfull cache. Empty if there is nothing.
  std::string unsettled();

 private:
  using Reference = node::AttachmentReference;
  struct Content {
    std::string bytes;
    // An erasure, or the loss of a disk, may have destroyed it despite its references.
    bool may_be_lost = false;
    bool was_damaged = false;
    std::set<NodeIndex> final_readers = {};
    std::set<std::string> slots = {};  // that have ever referred to it
  };

  void act();
  void upload(AttachmentNode& node);
  void change_reference(AttachmentNode& node, const std::string& slot, const Reference& reference);
  void erase(AttachmentNode& node, const std::string& slot, const Reference& reference);
  bool read(AttachmentNode& node, const Reference& reference);
  void damage(AttachmentNode& node, const Reference& reference);
  Status store(MapRef root, const Reference& reference);

  static std::map<std::string, Reference> references_at(const AttachmentNode& node);
  bool is_intact_at(const AttachmentNode& node, const Reference& reference) const;
  bool has_other_keeper(const AttachmentNode& node, const Reference& reference) const;
  void check_referenced_content();
  std::string unsettled(AttachmentNode& node, const std::set<Reference>& referenced);

  Cluster& cluster_;
  Random random_;
  // Only in some runs, because little content then remains that must not be lost.
  bool erases_former_references_;
  std::vector<std::unique_ptr<AttachmentNode>> nodes_;
  std::map<Reference, Content> contents_;
  std::uint64_t uploads_ = 0;
};

}  // namespace rejoin::simulation
