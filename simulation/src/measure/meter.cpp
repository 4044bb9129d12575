#include "measure/meter.h"

#include <algorithm>
#include <utility>

namespace rejoin::simulation {

Meter::Meter(const Scenario& scenario, const Cuts::Hosts& hosts, HostServices& services,
             const Commits& commits, Neighbours ways)
    : duration_(scenario.duration),
      hosts_(hosts),
      services_(services),
      commits_(commits),
      cuts_(hosts, services, commits, std::move(ways)),
      shown_(hosts.size()) {
  measured_.footprints.resize(hosts.size());
  for (std::size_t slice = 0; slice + 1 < slices_a_run; ++slice) {
    services.queue.at(duration_ * (slice + 1) / slices_a_run, [this, slice] { end_slice(slice); });
  }
}

std::size_t Meter::slice_of(Duration time) const {
  return std::min<std::size_t>(time * slices_a_run / duration_, slices_a_run - 1);
}

void Meter::end_slice(std::size_t slice) {
  const std::uint64_t bytes = services_.network.traffic().bytes();
  measured_.slices[slice].bytes = bytes - std::exchange(bytes_before_, bytes);
  for (const auto& host : hosts_) {
    Footprint& most = measured_.footprints[host->index()];
    most.disk = std::max<std::uint64_t>(most.disk, host->disk().bytes());
    if (std::chrono::abs(host->clock_error()) > std::chrono::abs(most.clock_error)) {
      most.clock_error = host->clock_error();
    }
    std::uint64_t memory = 0;
    for (const auto& [name, space] : host->spaces()) {
      if (space.document == nullptr) continue;
      // The cells, and what they point to.
      memory += space.document->memory_bytes() + space.document->whole_bytes_estimate();
    }
    most.memory = std::max(most.memory, memory);
  }
}

void Meter::committed(const Host& host, const std::string& space, const Event& event) {
  races_.committed(host.index(), space, event, host.document(space), services_.queue.now(),
                   measured_);
}

void Meter::clock_moved(const Host& host, const Clock& news) {
  const NodeIndex node = host.index();
  for (const auto& [id, last] : news) {
    const auto writer = commits_.writers().find(id);
    if (writer == commits_.writers().end() || writer->second.host == &host) continue;
    const NodeIndex from = writer->second.host->index();
    Delays& delays = measured_.delays[{from, node}];
    for (const Commits::Commit& commit : writer->second.between(shown_[node].get(id), last)) {
      const Duration took = services_.queue.now() - commit.at;
      delays.all.add(took);
      if (cuts_.were_connected(from, node, commit.at)) delays.connected.add(took);
      measured_.slices[slice_of(commit.at)].delays.add(took);
    }
    shown_[node].advance({id, last});
  }
  cuts_.clock_moved(host);
}

void Meter::crashed() {
  races_.forget_lost(commits_);
  cuts_.look_soon();
}

Measurements Meter::finish(const std::vector<Host*>& all) {
  end_slice(slices_a_run - 1);
  for (const auto& [id, writer] : commits_.writers()) {
    const auto space = std::ranges::find(services_.spaces, writer.space, &Workload::Space::name);
    for (const Host* host : all) {
      if (host == writer.host || !space->is_at(host->index())) continue;
      measured_.delays[{writer.host->index(), host->index()}].never +=
          writer.after(shown_[host->index()].get(id)).size();
    }
  }
  measured_.links = services_.network.traffic().links();
  measured_.cuts = cuts_.all();
  measured_.losses = commits_.losses(all);
  return std::move(measured_);
}

}  // namespace rejoin::simulation
