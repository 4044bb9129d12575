// In a large overlay, a space that some neighbour lacks may have no connected set of replicas. Its
// nodes therefore list it in their member entries, and seek each other as neighbours. An entry
// names the first few such spaces, and covers all others by prefixes.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "catalog/catalog.h"
#include "cluster/prefix_set.h"

namespace rejoin::node {

class RareSpaces : Part {
 public:
  RareSpaces(Context& context, const Catalog& catalog, MemberList& members, const PeerTable& peers)
      : Part(context), catalog_(catalog), members_(members), peers_(peers) {}

  void note_absence(const std::string& space);  // at a neighbour
  void review();
  std::vector<std::string> advertised() const;
  bool seeks_carriers() const { return !advertised().empty() || !sought_prefixes().empty(); }

  bool shares_one(const std::string& member) const;
  const Peer* draw_spare_neighbour();  // one that shares no rare space, or null
  // One of the `free` members that has a space for which too few neighbours are known.
  std::optional<std::string> draw_carrier(const std::vector<std::string>& free);

 private:
  struct Absence {
    Micros since;
    Micros until;                // when it was last seen
    bool is_advertised = false;  // it has lasted too long for a neighbour that is about to open it
  };
  bool lacks(const Peer& peer, const std::string& space) const;
  bool is_over(Absence& absence, bool is_seen);
  std::vector<std::string> sought_prefixes() const;

  const Catalog& catalog_;
  MemberList& members_;
  const PeerTable& peers_;
  std::map<std::string, Absence> rare_;
  PrefixSet others_;
  std::optional<Absence> others_absence_;
};

}  // namespace rejoin::node
