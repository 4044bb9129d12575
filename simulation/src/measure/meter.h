// Measures a deployment while it runs.
#pragma once

#include <map>
#include <vector>

#include "measure/cuts.h"
#include "measure/races.h"

namespace rejoin::simulation {

class Meter {
 public:
  Meter(const Scenario& scenario, const Cuts::Hosts& hosts, HostServices& services,
        const Commits& commits, Neighbours ways);

  Cuts& cuts() { return cuts_; }
  void committed(const Host& host, const std::string& space, const Event& event);
  void clock_moved(const Host& host, const Clock& news);
  void crashed();
  // `all`: who belong to the cluster in the end.
  Measurements finish(const std::vector<Host*>& all);

 private:
  std::size_t slice_of(Duration time) const;
  void end_slice(std::size_t slice);

  const Duration duration_;
  const Cuts::Hosts& hosts_;
  HostServices& services_;
  const Commits& commits_;
  Cuts cuts_;
  Races races_;
  std::vector<Clock> shown_;  // by node, over all its spaces and disks: the first time counts
  std::uint64_t bytes_before_ = 0;
  Measurements measured_;
};

}  // namespace rejoin::simulation
