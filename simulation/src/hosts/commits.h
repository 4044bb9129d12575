// When and where each commit was made, and which of them no node has any more.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "hosts/host.h"
#include "rejoin/simulation/run.h"

namespace rejoin::simulation {

class Commits {
 public:
  struct Commit {
    Sequence last;
    Duration at;
    std::uint32_t author;
    std::uint32_t crash = 0;  // after which nobody had it, from 1; a message may still bring it
  };
  struct Writer {
    const Host* host;
    std::string space;
    bool is_durable;
    std::vector<Commit> commits = {};

    std::span<const Commit> between(Sequence known, Sequence last) const;
    std::span<const Commit> after(Sequence known) const { return between(known, ~Sequence{0}); }
  };

  void add(const Host& host, const std::string& space, bool is_durable, const Event& event,
           Duration now);
  // The host has just lost its process, or what its disk had. `all`: who belong to the cluster.
  void crashed(const Host& host, const std::vector<Host*>& all, Duration now);
  std::vector<Loss> losses(const std::vector<Host*>& all) const;

  const std::map<ReplicaId, Writer>& writers() const { return writers_; }

 private:
  using Losses = std::map<std::pair<std::uint32_t, NodeIndex>, Loss>;  // by crash and writer's node
  void note(Losses& losses, const Writer& writer, const Commit& commit, bool acknowledged) const;

  std::map<ReplicaId, Writer> writers_;
  std::vector<std::string> authors_;
  std::map<std::string, std::uint32_t, std::less<>> author_numbers_;
  std::vector<std::pair<const Host*, Duration>> crashes_;
  Losses for_good_;  // whose dots may be used again
};

}  // namespace rejoin::simulation
