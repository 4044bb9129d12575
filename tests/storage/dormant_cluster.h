// Cores on model disks, with a network that delivers every message after one millisecond.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "config/startup.h"
#include "core/core.h"
#include "disks/disk.h"
#include "rejoin/crdt/types/map.h"
#include "rejoin/crdt/types/register.h"

namespace rejoin::node {

class DormantCluster : public ::testing::Test {
 protected:
  using Span = std::chrono::microseconds;

  struct Machine {
    CoreOptions options;
    simulation::ModelDisk disk{simulation::DiskOptions{.uncertain_after_crash = {0}},
                               [] { return simulation::Random(1); }};
    std::unique_ptr<Core> core;
    std::int64_t clock_skew_millis = 0;
    bool is_in_doubt = false;
    bool is_cut_off = false;
    bool is_disk_stalled = false;
    std::shared_ptr<const PersistBatch> writing;
    std::vector<Notice> notices;
  };

  // All of `names` are members, and peers of each other.
  void configure(const std::vector<std::string>& names) {
    for (const std::string& name : names) {
      CoreOptions& options = machines[name].options;
      options.name = name;
      options.peers = options.members = names;
      options.carried = {{"t*"}};
      options.dormant_after = std::chrono::seconds(2);
      options.awake_spaces_max = 16;
      options.forget_after = std::chrono::seconds(40);
      options.badge = Badge{.store = hash_bytes(name).low, .cluster = 1};
    }
  }
  void start_all(const std::vector<std::string>& names) {
    configure(names);
    for (const std::string& name : names) start(name);
  }

  void start(const std::string& name) {
    Machine& machine = machines.at(name);
    machine.core.reset();
    machine.writing.reset();
    machine.options.random_seed[0] = ++starts_;
    const auto cache = std::make_shared<CellCache>();
    machine.disk.set_loads_on_demand(true);
    std::vector<StoredSpace> stored = machine.disk.load_paged(cache).value();
    machine.core = std::make_unique<Core>(machine.options, now(name));
    Core& started = *machine.core;
    started.use_store({machine.disk.cell_store(), cache});
    for (StoredSpace& space : stored) ASSERT_TRUE(started.open_space(std::move(space), now(name)));
    ASSERT_TRUE(started.open_catalog(std::exchange(machine.is_in_doubt, false), now(name)));
    ASSERT_TRUE(open_member_list(started, true, {}, now(name)));
    join_cluster(started, name, now(name));
    drain(name);
  }
  void stop(const std::string& name) { machines.at(name).core.reset(); }

  Core& core(const std::string& name) { return *machines.at(name).core; }
  Now now(const std::string& name) const {
    const std::int64_t millis = now_ / std::chrono::milliseconds(1);
    const std::int64_t wall = 1'700'000'000'000 + millis + machines.at(name).clock_skew_millis;
    return {now_, static_cast<std::uint64_t>(wall)};
  }

  Result<Committed> write(const std::string& name, const std::string& space,
                          const std::function<Status(Transaction&)>& change) {
    if (!core(name).has_space(space)) REJOIN_TRY(core(name).open_space(space, {}, now(name)));
    Result<Committed> committed = core(name).transact(space, "", "", change, now(name));
    drain(name);
    return committed;
  }
  Committed put(const std::string& name, const std::string& space, const Value& value) {
    return write(name, space, [&](Transaction& t) { return t.root().reg("k").set(value); }).value();
  }
  void create(const std::string& name, int count) {
    for (int i = 0; i < count; ++i) {
      put(name, "t" + std::to_string(i), i);
      run_for(std::chrono::milliseconds(2));
    }
  }
  const Document& read(const std::string& name, const std::string& space) {
    EXPECT_TRUE(core(name).wake(space, now(name)));
    drain(name);
    return core(name).document(space);
  }
  SpaceStatus status(const std::string& name, const std::string& space) {
    return core(name).status(space, now(name));
  }

  bool run_until(const std::function<bool()>& holds, Span span = std::chrono::minutes(5)) {
    for (const Span end = now_ + span; !holds(); step(end)) {
      if (now_ >= end) return false;
    }
    return true;
  }
  void run_for(Span span) {
    run_until([] { return false; }, span);
  }
  // Until only the member lists are awake.
  bool falls_asleep() {
    return run_until([&] {
      return std::ranges::all_of(machines, [](const auto& machine) {
        return !machine.second.core || machine.second.core->awake_count() == 1;
      });
    });
  }
  std::size_t bytes_in_all() const {
    std::size_t bytes = 0;
    for (const auto& [kind, sent] : bytes_sent) bytes += sent;
    return bytes;
  }

  std::map<std::string, Machine> machines;
  std::map<std::string, std::size_t> bytes_sent;  // by kind

 private:
  void drain(const std::string& name) {
    Machine& machine = machines.at(name);
    for (bool has_written = true; has_written;) {
      Outputs outputs = machine.core->take();
      std::ranges::move(outputs.notices, std::back_inserter(machine.notices));
      for (Send& send : outputs.sends) {
        bytes_sent[send.kind] += send.bytes.size();
        if (!machine.is_cut_off) in_flight_.emplace_back(name, std::move(send));
      }
      for (Load& load : outputs.loads) {
        load.prefetch.read();
        machine.core->loaded(std::move(load), now(name));
      }
      if (outputs.batch) machine.writing = std::move(outputs.batch);
      const auto batch = machine.is_disk_stalled ? nullptr : std::exchange(machine.writing, {});
      if (batch) machine.core->persisted(batch->ticket, machine.disk.write(*batch), now(name));
      has_written = batch || !outputs.loads.empty();
    }
  }

  void step(Span end) {
    Span next = in_flight_.empty() ? end : now_;
    for (const auto& [name, machine] : machines) {
      if (machine.core) next = std::min(next, machine.core->next_deadline());
    }
    now_ = std::max(next, now_ + std::chrono::milliseconds(1));
    for (const auto& [from, send] : std::exchange(in_flight_, {})) {
      const Machine& receiver = machines.at(send.to);
      if (receiver.core && !receiver.is_cut_off)
        receiver.core->receive(from, send.bytes, now(send.to));
    }
    for (const auto& [name, machine] : machines) {
      if (!machine.core) continue;
      if (machine.core->next_deadline() <= now_) machine.core->tick(now(name));
      drain(name);
    }
  }

  Span now_ = std::chrono::seconds(1000);
  std::uint64_t starts_ = 0;
  std::vector<std::pair<std::string, Send>> in_flight_;
};

}  // namespace rejoin::node
