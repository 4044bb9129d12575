// Nodes that join while a run goes on, and that leave: with a word, without one, or taken out.
#pragma once

#include <set>
#include <string>

#include "rejoin/simulation/workload.h"
#include "world/orchestrator.h"
#include "world/world.h"

namespace rejoin::simulation {

class MemberChanges {
 public:
  MemberChanges(World& world, Orchestrator& orchestrator)
      : world_(world), orchestrator_(orchestrator) {}

  void schedule();
  // Whether nodes keep who the members are in a space.
  bool are_found_out() const;
  bool is_leaf(NodeIndex node) const;
  bool is_dialled_at_first(NodeIndex node) const;
  bool is_there(const std::string& member) const;
  // What an operator does now and then during a turnover, where the cluster does not.
  void take_out_the_gone();
  bool joins_later(NodeIndex node) const;
  bool any_left() const { return !left_.empty(); }
  bool has_left(NodeIndex node) const { return left_.contains(node); }  // for good
  bool was_taken_out(const std::string& member) const { return taken_out_.contains(member); }

 private:
  void join(NodeIndex node);
  void leave(NodeIndex node);
  void turn_over_after(Duration mean);
  void replace_one();
  void gone_for_good(NodeIndex node);
  // By an operator, at some other node.
  void take_out(const std::string& member);
  // The node keeps running until `stops_at`, and must get nothing from those that know its removal.
  void check_stays_out(NodeIndex node, Duration stops_at);

  World& world_;
  Orchestrator& orchestrator_;
  std::set<NodeIndex> left_;
  std::set<std::string> taken_out_;
  std::set<NodeIndex> changing_;  // during a turnover: leaving, or vacant
  Random turnover_random_{0};
  std::uint64_t newcomers_ = 0;
};

}  // namespace rejoin::simulation
