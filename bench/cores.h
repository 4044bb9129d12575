// Protocol cores that talk with each other in virtual time: every disk is quick, every message
// takes as long.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/core.h"
#include "disks/make_disk.h"

namespace rejoin::bench {

class Cores {
 public:
  using Micros = std::chrono::microseconds;

  // A process begins under this name on an empty disk, in place of the one that was there. Without
  // a disk, batches are discarded, so that they take no memory.
  node::Core& start(node::CoreOptions options, bool has_disk = true) {
    const std::string name = options.name;
    const auto [found, is_new] = index_.try_emplace(name, cores_.size());
    if (is_new) {
      names_.push_back(name);
      disks_.emplace_back();
      cores_.emplace_back();
      deadlines_.emplace_back();
    }
    auto& core = cores_[found->second] = std::make_unique<node::Core>(std::move(options), now());
    if (!has_disk) return *core;
    auto& disk = disks_[found->second] =
        simulation::make_disk(simulation::DiskStore::model, {}, [] { return simulation::Random(0); });
    const auto cache = std::make_shared<CellCache>();
    disk->load_paged(cache).value();
    core->use_store({disk->cell_store(), cache});
    return *core;
  }
  void stop(const std::string& name) { cores_[index_.at(name)].reset(); }

  node::Core& operator[](const std::string& name) { return *cores_[index_.at(name)]; }
  const node::Core& operator[](const std::string& name) const { return *cores_[index_.at(name)]; }

  Micros time() const { return time_; }
  node::Now now() const {
    return {time_, 1'700'000'000'000 + static_cast<std::uint64_t>(time_.count()) / 1000};
  }

  // What a core wants after it was called from outside.
  void drain(const std::string& name) { drain(index_.at(name)); }

  void run_for(Micros span) {
    run_until([] { return false; }, span);
  }
  // Until it holds, or for so long.
  template <class Condition>
  bool run_until(const Condition& condition, Micros at_most) {
    const Micros end = time_ + at_most;
    for (std::size_t i = 0; i < cores_.size(); ++i) {
      deadlines_[i] = cores_[i] ? cores_[i]->next_deadline() : Micros::max();
    }
    while (!condition()) {
      if (time_ >= end) return false;
      step(end);
    }
    return true;
  }

  // Whether there is a link between two.
  std::function<bool(const std::string&, const std::string&)> connected = [](auto&, auto&) {
    return true;
  };
  Micros latency{1000};
  std::uint64_t bytes_sent = 0;
  std::uint64_t census_bytes = 0;  // of these, in tallies and in the pieces of large messages
  std::uint64_t largest = 0;       // message

 private:
  struct Packet {
    Micros arrives;
    std::size_t from, to;
    std::string bytes;
  };

  void drain(std::size_t from) {
    node::Core& core = *cores_[from];
    while (const auto batch = core.take_batch()) {
      core.persisted(batch->ticket, disks_[from] ? disks_[from]->write(*batch) : Status(), now());
    }
    node::Outputs outputs = core.take();
    deadlines_[from] = outputs.deadline;
    for (node::Send& send : outputs.sends) {
      const auto to = index_.find(send.to);
      if (to == index_.end() || !connected(names_[from], send.to)) continue;
      bytes_sent += send.bytes.size();
      const std::string_view kind = send.kind;
      if (kind == "census" || kind.starts_with("piece")) census_bytes += send.bytes.size();
      largest = std::max<std::uint64_t>(largest, send.bytes.size());
      packets_.push_back({time_ + latency, from, to->second, std::move(send.bytes)});
    }
  }

  void step(Micros end) {
    for (const Micros deadline : deadlines_) end = std::min(end, deadline);
    if (!packets_.empty()) end = std::min(end, packets_.front().arrives);
    time_ = std::max(time_, end);
    while (!packets_.empty() && packets_.front().arrives <= time_) {
      const Packet packet = std::move(packets_.front());
      packets_.pop_front();
      if (!cores_[packet.to]) continue;
      cores_[packet.to]->receive(names_[packet.from], packet.bytes, now());
      drain(packet.to);
    }
    for (std::size_t i = 0; i < cores_.size(); ++i) {
      if (deadlines_[i] > time_) continue;
      cores_[i]->tick(now());
      drain(i);
    }
  }

  std::vector<std::string> names_;
  std::vector<std::unique_ptr<simulation::Disk>> disks_;
  std::vector<std::unique_ptr<node::Core>> cores_;
  std::vector<Micros> deadlines_;
  std::map<std::string, std::size_t, std::less<>> index_;
  std::deque<Packet> packets_;
  Micros time_{std::chrono::seconds(1)};
};

}  // namespace rejoin::bench
