#include "engine/monitoring/metrics.h"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/counters.h"
#include "engine/monitoring/monitored_spaces.h"
#include "engine/runtime.h"
#include "engine/shown_spaces.h"

namespace rejoin::node {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;
using Labels = std::vector<ClientMetric::Label>;

// Families in the order in which they were begun. Each is there even when it has no sample, so that
// what is not there is what this version does not know.
class Families {
 public:
  class Family {
   public:
    explicit Family(MetricFamily& family) : family_(family) {}
    void add(double value, Labels labels = {}) {
      ClientMetric& metric = family_.metric.emplace_back();
      metric.label = std::move(labels);
      if (family_.type == MetricType::Counter) {
        metric.counter.value = value;
      } else {
        metric.gauge.value = value;
      }
    }

   private:
    MetricFamily& family_;
  };

  // Of counters the name ends in _total. A Family is of use until the next one is begun.
  Family begin(const char* name, const char* meaning) {
    const bool counts = std::string_view(name).ends_with("_total");
    families_.push_back({name, meaning, counts ? MetricType::Counter : MetricType::Gauge, {}});
    return Family(families_.back());
  }
  void add(const char* name, const char* meaning, double value) { begin(name, meaning).add(value); }
  template <class Counters, std::size_t count>
  void add(const CounterField<Counters> (&fields)[count], const Counters& counters) {
    for (const auto& field : fields) {
      add(field.metric, field.meaning, static_cast<double>(counters.*field.value));
    }
  }

  std::vector<MetricFamily> take() { return std::move(families_); }

 private:
  std::vector<MetricFamily> families_;
};

double seconds(std::chrono::microseconds time) {
  return std::chrono::duration<double>(time).count();
}

void add_storage(Families& out, Runtime& runtime) {
  const StorageStatus storage = runtime.disk().status();
  out.add("rejoin_storage_write_error",
          "1 while writes to the store are failing and commits are in memory only.",
          !storage.error.empty());
  out.add("rejoin_storage_set_aside",
          "1 if the store was found damaged at startup and was quarantined.",
          !runtime.set_aside_store().empty());
  out.add("rejoin_storage_commits_total", "Group commits made durable.",
          static_cast<double>(storage.commits));
  out.add("rejoin_storage_written_bytes_total",
          "Bytes of records and cells in durable group commits.",
          static_cast<double>(storage.bytes));
  out.add("rejoin_storage_write_seconds_total",
          "Time spent writing group commits, including failed attempts.", seconds(storage.writing));
  out.add("rejoin_storage_unwritten_seconds",
          "Age of the oldest commit that is not yet durable; 0 if all commits are durable.",
          seconds(storage.unwritten));
  out.add("rejoin_storage_file_bytes",
          "Size of the database plus the commits written since it was last rewritten.",
          static_cast<double>(storage.file_bytes));
}

void add_cache(Families& out, Runtime& runtime) {
  const CellCache cache = runtime.core().ask([](const Core& core) {
    return core.cache() != nullptr ? *core.cache() : CellCache{.bytes_max = 0};
  });
  out.add("rejoin_cache_bytes", "Estimated memory of the cached cells of durable spaces.",
          static_cast<double>(cache.bytes));
  out.add("rejoin_cache_limit_bytes", "The size above which cells are evicted; 0 without a store.",
          static_cast<double>(cache.bytes_max));
  out.add("rejoin_cache_hits_total", "Reads and transactions that found all their cells in memory.",
          static_cast<double>(runtime.cache_lookups().hits));
  out.add("rejoin_cache_misses_total", "Reads, transactions and prefetches that loaded cells.",
          static_cast<double>(runtime.cache_lookups().misses));
  out.add("rejoin_cache_evictions_total", "Subtrees that were evicted from the cache.",
          static_cast<double>(cache.evictions));
}

std::uint64_t writes_of(const Clock& clock) {
  std::uint64_t sum = 0;
  for (const auto& [replica, sequence] : clock) sum += sequence;
  return sum;
}

void add_space_counts(Families& out, Runtime& runtime) {
  const auto core = runtime.core().read();
  out.add("rejoin_spaces_awake", "Open spaces that are in memory.",
          static_cast<double>(shown_awake_count(*core)));
  out.add("rejoin_spaces_dormant", "Open spaces that are only on disk until they are used.",
          static_cast<double>(core->dormant_count()));
}

// A hub has a space for each device, so those that its configuration does not list share a label.
std::string space_label(const NodeOptions& options, const std::string& space) {
  const bool is_listed = std::ranges::count(options.spaces, space, &SpaceConfig::name) > 0;
  return options.devices.empty() || is_listed || is_system_space(space) ? space : "*";
}

void add_spaces(Families& out, Runtime& runtime, const std::vector<SpaceStatus>& spaces) {
  const auto each = [&](const char* name, const char* meaning, const auto& value_of) {
    std::map<std::string, double> sums;
    for (const SpaceStatus& space : spaces) {
      sums[space_label(runtime.options(), space.name)] += static_cast<double>(value_of(space));
    }
    auto family = out.begin(name, meaning);
    for (const auto& [label, sum] : sums) family.add(sum, {{"space", label}});
  };
  each("rejoin_space_writes", "Writes covered by the space's clock, from all replicas.",
       [](const SpaceStatus& space) { return writes_of(space.clock); });
  each("rejoin_space_unwritten_writes",
       "Writes applied in the space that are not yet durable on this node.",
       [](const SpaceStatus& space) { return space.clock.distance_beyond(space.durable_clock); });
  each("rejoin_space_replicas", "Replica ids in the space's clock.",
       [](const SpaceStatus& space) { return space.clock.size(); });
  each("rejoin_space_cells", "Cells in the space.",
       [](const SpaceStatus& space) { return space.cells; });
  each("rejoin_space_touches", "Tombstones: removals that some member may not have seen yet.",
       [](const SpaceStatus& space) { return space.touches; });
  each("rejoin_space_waiting_events", "Events waiting for their causal dependencies.",
       [](const SpaceStatus& space) { return space.waiting_events; });

  auto lag = out.begin("rejoin_peer_lag_writes",
                       "Writes on this node that the peer is not known to have, per space.");
  std::map<std::pair<std::string, std::string>, double> lags, ages;  // by space and peer
  for (const SpaceStatus& space : spaces) {
    const std::string label = space_label(runtime.options(), space.name);
    for (const PeerStatus& peer : space.peers)
      lags[{label, peer.name}] += static_cast<double>(peer.lag);
  }
  for (const auto& [where, sum] : lags)
    lag.add(sum, {{"space", where.first}, {"peer", where.second}});
  auto behind =
      out.begin("rejoin_peer_behind_seconds",
                "How long the peer has been missing a write that this node has, measured from the "
                "first health check or scrape that saw it. Absent if the peer is up to date.");
  for (const auto& [where, age] : runtime.lag_ages(spaces)) {
    double& oldest = ages[{space_label(runtime.options(), where.first), where.second}];
    oldest = std::max(oldest, seconds(age));
  }
  for (const auto& [where, age] : ages)
    behind.add(age, {{"space", where.first}, {"peer", where.second}});
}

void add_devices(Families& out, Runtime& runtime) {
  std::map<DeviceStatus::State, int> counts;
  for (const DeviceStatus& device : runtime.core().ask(&Core::devices, time_now()))
    ++counts[device.state];
  auto family =
      out.begin("rejoin_devices", "Devices by state. Absent without `[[devices]]` rules.");
  for (std::size_t i = 0; i < std::size(device_state_names) && !runtime.options().devices.empty();
       ++i) {
    family.add(counts[static_cast<DeviceStatus::State>(i)], {{"state", device_state_names[i]}});
  }
  std::uint64_t held = 0;
  for (const auto& [space, count] : runtime.core().ask(&Core::held_counts)) held += count;
  auto held_family = out.begin("rejoin_held_writes",
                               "Offline writes that wait to be reapplied or discarded, counting up "
                               "to 1,000 per space. Absent without `[[devices]]` rules.");
  if (!runtime.options().devices.empty()) held_family.add(static_cast<double>(held));
}

void add_peers(Families& out, const std::vector<SpaceStatus>& spaces) {
  std::map<std::string, const PeerStatus*> peers;  // the same in every space, but for clocks
  for (const SpaceStatus& space : spaces) {
    for (const PeerStatus& peer : space.peers) peers[peer.name] = &peer;
  }
  auto up = out.begin("rejoin_peer_up", "1 if the peer is reachable, 0 if it is not.");
  for (const auto& [name, peer] : peers) up.add(peer->alive, {{"peer", name}});
  auto silent = out.begin("rejoin_peer_silent_seconds",
                          "Time since the peer last sent a message or was idle. Absent if it has "
                          "never been reachable.");
  for (const auto& [name, peer] : peers) {
    if (!peer->was_heard()) continue;
    silent.add(static_cast<double>(peer->silent_millis) / 1000, {{"peer", name}});
  }
}

void add_members(Families& out, Runtime& runtime) {
  std::map<transport::Life, int> lives;
  int neighbours = 0;
  for (const MemberStatus& member : runtime.core().ask(&Core::members)) {
    ++lives[member.life];
    neighbours += member.neighbour && runtime.options().overlay ? 1 : 0;
  }
  auto members =
      out.begin("rejoin_members", "Cluster members by liveness state. Absent without an overlay.");
  if (runtime.options().overlay) {
    for (const transport::Life life :
         {transport::Life::alive, transport::Life::suspected, transport::Life::dead}) {
      members.add(lives[life], {{"life", transport::life_name(life)}});
    }
  }
  out.add("rejoin_neighbours",
          "Overlay members that this node is directly connected to. 0 without an overlay.",
          neighbours);
}

void add_kinds(Families& out, const MessageCounts& kinds, const char* messages_name,
               const char* messages_meaning, const char* bytes_name, const char* bytes_meaning) {
  auto messages = out.begin(messages_name, messages_meaning);
  for (const auto& [kind, count] : kinds) {
    messages.add(static_cast<double>(count.messages), {{"kind", std::string(kind)}});
  }
  auto bytes = out.begin(bytes_name, bytes_meaning);
  for (const auto& [kind, count] : kinds) {
    bytes.add(static_cast<double>(count.bytes), {{"kind", std::string(kind)}});
  }
}

void add_backups(Families& out, Runtime& runtime) {
  const auto status = runtime.backups() ? runtime.backups()->status() : std::nullopt;
  const BackupStatus backups = status.value_or(BackupStatus());
  const auto add = [&](const char* name, const char* meaning, auto value) {
    auto family = out.begin(name, meaning);
    if (status) family.add(static_cast<double>(value));
  };
  add("rejoin_backup_age_seconds",
      "Time since the last backup in S3 began, or since the node started if there is none.",
      seconds(backups.age));
  add("rejoin_backup_last_success_timestamp_seconds",
      "Unix time at which the last backup in S3 began; 0 if there is none.",
      static_cast<double>(backups.last_success_millis) / 1000);
  add("rejoin_backup_interval_seconds", "The configured time between backups.",
      seconds(backups.interval));
  add("rejoin_backup_last_duration_seconds", "Duration of the last scheduled backup.",
      seconds(backups.last_duration));
  add("rejoin_backup_consecutive_failures",
      "Scheduled backups that have failed since the last success.", backups.consecutive_failures);
  add("rejoin_backup_failures_total", "Scheduled backups that failed.", backups.failures);
  add("rejoin_backups_total", "Scheduled backups that succeeded.", backups.backups);
  add("rejoin_backup_uploaded_bytes_total", "Bytes of the scheduled backups that succeeded.",
      backups.uploaded_bytes);
  add("rejoin_backup_retries_total",
      "Requests to S3 that were repeated after throttling or a failure.", backups.retries);
}

std::vector<MetricFamily> collect(Runtime& runtime) {
  const std::vector<SpaceStatus> spaces = monitored_spaces(runtime);
  Families out;
  out.begin("rejoin_node_info", "Always 1. The labels give the node's name, cluster and version.")
      .add(1, {{"name", runtime.options().name},
               {"cluster", runtime.options().cluster},
               {"version", REJOIN_VERSION}});
  out.add("rejoin_unhealthy", "Number of failing health checks; `rejoin health` lists them.",
          static_cast<double>(flaws_of(runtime, spaces).size()));
  out.add(core_counter_fields, runtime.core().ask(&Core::counters));
  out.add(traffic_counter_fields, runtime.network().traffic());
  add_kinds(out, runtime.network().sent(), "rejoin_sent_messages_total",
            "Messages sent to peers, by kind.", "rejoin_sent_bytes_total",
            "Bytes of messages sent to peers, by kind.");
  add_kinds(out, runtime.network().received(), "rejoin_received_messages_total",
            "Messages received from peers, by kind; `unknown` if they could not be parsed.",
            "rejoin_received_bytes_total", "Bytes of messages received from peers, by kind.");
  out.add("rejoin_buffered_bytes", "Bytes in buffers that peers can fill.",
          static_cast<double>(runtime.core().ask(&Core::buffered_bytes)));
  out.add("rejoin_links_cut", "Links disabled on purpose with the admin command `link`.",
          static_cast<double>(runtime.network().links_down().size()));

  add_storage(out, runtime);
  add_cache(out, runtime);
  add_space_counts(out, runtime);
  add_spaces(out, runtime, spaces);
  out.add("rejoin_spaces_filling",
          "Spaces that started empty and are being filled from a reachable peer.",
          static_cast<double>(runtime.fills().filling(*runtime.core().read()).size()));
  add_peers(out, spaces);
  add_members(out, runtime);
  add_devices(out, runtime);
  add_backups(out, runtime);
  return out.take();
}

}  // namespace

std::string metrics_text(Runtime& runtime) {
  const prometheus::Serializer& serializer = prometheus::TextSerializer();
  return serializer.Serialize(collect(runtime));
}

}  // namespace rejoin::node
