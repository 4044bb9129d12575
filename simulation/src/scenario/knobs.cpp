#include "scenario/knobs.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "config/startup.h"
#include "scenario/toml_reader.h"
#include "wording/amounts.h"

namespace rejoin::simulation {

namespace {

using node::CoreOptions;

struct Knob {
  const char* name;
  bool duration;
  Range<std::uint64_t> wild;
  void (*set)(CoreOptions&, std::uint64_t);
};

constexpr std::uint64_t ms = 1'000, s = 1'000'000, kib = 1'024, mib = 1'048'576;

Duration micros(std::uint64_t v) { return Duration(static_cast<std::int64_t>(v)); }
std::size_t size(std::uint64_t v) { return static_cast<std::size_t>(v); }

// An option's place says which generator it is drawn from.
const std::vector<Knob>& knobs_in_order() {
  static const std::vector<Knob> knobs = {
      {"exchange_interval",
       true,
       {100 * ms, 3 * s},
       [](CoreOptions& o, std::uint64_t v) { o.exchange_interval = micros(v); }},
      {"peer_timeout",
       true,
       {1 * s, 10 * s},
       [](CoreOptions& o, std::uint64_t v) { o.peer_timeout = micros(v); }},
      {"resend_after",
       true,
       {50 * ms, 2 * s},
       [](CoreOptions& o, std::uint64_t v) { o.resend_after = micros(v); }},
      {"gap_report_interval",
       true,
       {5 * ms, 500 * ms},
       [](CoreOptions& o, std::uint64_t v) { o.gap_report_interval = micros(v); }},
      {"relay_delay",
       true,
       {1, 500 * ms},
       [](CoreOptions& o, std::uint64_t v) { o.relay_delay = micros(v); }},
      {"clock_ahead_max",
       true,
       {1 * s, 120 * s},
       [](CoreOptions& o, std::uint64_t v) {
         o.clock_ahead_max = std::chrono::milliseconds(static_cast<std::int64_t>(v / ms));
       }},
      {"push_bytes_max",
       false,
       {256, 256 * kib},
       [](CoreOptions& o, std::uint64_t v) { o.push_bytes_max = size(v); }},
      {"recent_bytes_max",
       false,
       {256, 1 * mib},
       [](CoreOptions& o, std::uint64_t v) { o.recent_bytes_max = size(v); }},
      {"waiting_bytes_max",
       false,
       {1 * kib, 1 * mib},
       [](CoreOptions& o, std::uint64_t v) { o.waiting_bytes_max = size(v); }},
      {"chunk_bytes",
       false,
       {64, 64 * kib},
       [](CoreOptions& o, std::uint64_t v) { o.chunk_bytes = size(v); }},
      {"chunk_window",
       false,
       {1, 16},
       [](CoreOptions& o, std::uint64_t v) { o.chunk_window = size(v); }},
      {"incoming_transfer_bytes_max",
       false,
       {64 * mib, 256 * mib},
       [](CoreOptions& o, std::uint64_t v) { o.incoming_transfer_bytes_max = size(v); }},
      {"checkpoint_log_bytes",
       false,
       {256, 1 * mib},
       [](CoreOptions& o, std::uint64_t v) { o.checkpoint_log_bytes = size(v); }},
      {"member_away_after",
       true,
       {500 * ms, 60 * s},
       [](CoreOptions& o, std::uint64_t v) { o.member_away_after = micros(v); }},
      {"forget_after",
       true,
       {0, 10 * s},
       [](CoreOptions& o, std::uint64_t v) { o.forget_after = micros(v); }},
      {"compare_from_bytes",
       false,
       {1, 64 * kib},
       [](CoreOptions& o, std::uint64_t v) { o.compare_from_bytes = size(v); }},
      {"link_bytes_per_second",
       false,
       {128 * kib, 4 * mib},
       [](CoreOptions& o, std::uint64_t v) { o.link_bytes_per_second = v; }},
      {"part_bytes",
       false,
       {64, 64 * kib},
       [](CoreOptions& o, std::uint64_t v) { o.part_bytes = size(v); }},
      {"idle_interval",
       true,
       {0, 30 * s},
       [](CoreOptions& o, std::uint64_t v) { o.idle_interval = micros(v); }},
      // Only where a scenario says so: the hour in which a dead peer is missed is longer than most.
      {"metered", false, {0, 0}, [](CoreOptions& o, std::uint64_t v) { o.metered = v > 0; }},
      {"neighbours",
       false,
       {2, 6},
       [](CoreOptions& o, std::uint64_t v) {
         if (o.overlay) o.overlay->neighbours = std::max<std::size_t>(1, size(v));
       }},
      {"remove_dead_after",
       true,
       {0, 0},
       [](CoreOptions& o, std::uint64_t v) {
         if (o.overlay) o.overlay->remove_dead_after = micros(v);
       }},
      {"sync_every",
       true,
       {0, 2 * s},
       [](CoreOptions& o, std::uint64_t v) { o.sync_every = micros(v); }},
      {"leaves_max",
       false,
       {1, 4},
       [](CoreOptions& o, std::uint64_t v) {
         if (o.overlay) o.overlay->leaves_max = v == 0 ? SIZE_MAX : size(v);
       }},
      // After the options that it lowers.
      {"memory_max",
       false,
       {16 * mib, 256 * mib},
       [](CoreOptions& o, std::uint64_t v) {
         // A page of a copy takes a round trip, so it does not shrink with a tiny limit.
         const std::size_t page_bytes = std::min(o.part_bytes, size(16 * kib));
         node::fit_to_memory(size(v), o);
         o.part_bytes = std::max(o.part_bytes, page_bytes);
       }},
      // 0: the default. The other sizes are derived so that small states exceed them.
      {"cache_bytes",
       false,
       {1, 64 * kib},
       [](CoreOptions& o, std::uint64_t v) {
         if (v == 0) return;
         o.cache.bytes_max = v % 4 == 1 ? 1 : size(v);
         o.cache.unit_bytes_max = size(v % 5 * 400);
         o.cache.journal_keys_min = size(16 << v % 7);
       }},
      {"delta_bytes_max",
       false,
       {1 * kib, 256 * kib},
       [](CoreOptions& o, std::uint64_t v) { o.delta_bytes_max = size(v); }},
      {"leave_after",
       true,
       {0, 0},
       [](CoreOptions& o, std::uint64_t v) {
         if (o.overlay) o.overlay->leave_after = micros(v);
       }},
      // Of the host: Orchestrator.
      {"discover_interval", true, {0, 0}, [](CoreOptions&, std::uint64_t) {}},
      {"digests_per_message",
       false,
       {512, 512},
       [](CoreOptions& o, std::uint64_t v) { o.digests_per_message = size(v); }},
      {"clock_doubt",
       true,
       {1 * s, 60 * s},
       [](CoreOptions& o, std::uint64_t v) { o.clock_doubt = micros(v); }},
      // 0: no space becomes dormant.
      {"dormant_after",
       true,
       {20 * ms, 3 * s},
       [](CoreOptions& o, std::uint64_t v) { o.dormant_after = micros(v); }},
      {"awake_spaces_max",
       false,
       {0, 3},
       [](CoreOptions& o, std::uint64_t v) { o.awake_spaces_max = size(v); }},
      {"compact_after_removals",
       false,
       {0, 8},
       [](CoreOptions& o, std::uint64_t v) { o.compact_after_removals = size(v); }},
      // Only where a scenario says so, because it weakens what the checks may assume.
      {"replicate_before_sync",
       false,
       {0, 0},
       [](CoreOptions& o, std::uint64_t v) { o.sends_before_durable |= v > 0; }},
      // Of the host: draw_host_duration().
      {"uses_spaces_for", true, {0, 0}, [](CoreOptions&, std::uint64_t) {}},
  };
  return knobs;
}

// Limits a value that the scenario did not ask for, so that it cannot make a correct run fail.
std::uint64_t feasible(std::string_view knob, std::uint64_t drawn, const Scenario& scenario,
                       const CoreOptions& earlier) {
  // With less in flight, a transfer over a slow link takes minutes.
  constexpr std::uint64_t window_bytes_min = 512;
  if (knob == "chunk_window")
    return std::max(drawn, window_bytes_min / std::max<std::uint64_t>(1, earlier.chunk_bytes));
  if (knob == "sync_every" && scenario.workload.shown_within > Duration(0)) return 0;
  // A busy space is examined once per interval.
  constexpr std::uint64_t examinations_max = 10'000;
  if (knob == "dormant_after") {
    const auto duration = static_cast<std::uint64_t>(scenario.duration.count());
    return std::max(drawn, duration / examinations_max);
  }
  if (knob == "leaves_max" && scenario.fleet) return scenario.nodes.size();
  if (knob != "leaves_max" || scenario.leaf_nodes == 0) return drawn;
  // Leave a place for every leaf, even if all others connect to as many hubs as they can.
  constexpr std::uint64_t neighbours_max = 6;
  const std::uint64_t hubs = scenario.nodes.size() - scenario.leaf_nodes;
  return std::max(drawn, (scenario.leaf_nodes - 1) * std::min(neighbours_max, hubs) / hubs + 1);
}

}  // namespace

const CoreKnobs& known_core_knobs() {
  static const CoreKnobs known = [] {
    CoreKnobs all;
    for (const auto& knob : knobs_in_order()) all[knob.name] = knob.wild;
    return all;
  }();
  return known;
}

std::set<std::string> all_core_knobs() {
  std::set<std::string> names;
  for (const auto& knob : knobs_in_order()) names.insert(knob.name);
  return names;
}

bool is_duration_knob(const std::string& name) {
  for (const auto& knob : knobs_in_order()) {
    if (name == knob.name) return knob.duration;
  }
  return false;
}

void read_core_options(TomlTable& table, CoreKnobs& core) {
  for (const auto& [name, wild] : known_core_knobs()) {
    if (!table.has(name)) {
      table.node(name);  // known, so that it is named where an unknown one is
      continue;
    }
    if (is_duration_knob(name)) {
      Range<Duration> range;
      table.read(name, range);
      if (range.low < Duration(0)) table.problem(name, "core." + name + ": must not be negative");
      core[name] = {static_cast<std::uint64_t>(std::max<std::int64_t>(0, range.low.count())),
                    static_cast<std::uint64_t>(std::max<std::int64_t>(0, range.high.count()))};
    } else {
      Range<std::uint64_t> range;
      if (name.find("bytes") == std::string::npos && name != "memory_max") {
        table.read(name, range);
      } else {
        table.read_bytes(name, range, name.ends_with("per_second") ? bandwidth_form : size_form);
      }
      core[name] = range;
    }
  }
  table.finish();
}

void check_exchange_interval(TomlTable& table, const CoreKnobs& core) {
  const auto exchange = core.find("exchange_interval"), timeout = core.find("peer_timeout");
  const Duration every =
      exchange == core.end() ? node::defaults::exchange_interval : micros(exchange->second.low);
  const Duration dead_after =
      timeout == core.end() ? node::defaults::peer_timeout : micros(timeout->second.high);
  if (every <= dead_after) return;
  table.problem(exchange == core.end() ? "peer_timeout" : "exchange_interval",
                "core.exchange_interval: peers sync every " + duration_text(every) +
                    " but time out after " + duration_text(dead_after) +
                    ", so new writes would not be pushed to them; set core.peer_timeout to at "
                    "least three times the interval");
}

void draw_core_options(const Scenario& scenario, const Random& random, CoreOptions& options) {
  // A day is longer than most runs.
  if (!scenario.deployment) options.forget_after = std::chrono::seconds(2);
  // No run removes as many elements as the default.
  if (!scenario.deployment) options.compact_after_removals = 0;
  // Then none of a run's few spaces stays awake without a reason.
  if (!scenario.deployment) options.awake_spaces_max = 16;
  if (!scenario.deployment) options.dormant_after = Duration(0);
  // Hubs keep every removal for this long, even while all devices are online.
  if (scenario.fleet) options.member_away_after = std::chrono::seconds(10);
  for (std::size_t i = 0; i < knobs_in_order().size(); ++i) {
    const Knob& knob = knobs_in_order()[i];
    Random own = random.fork(i);
    const auto named = scenario.core.find(knob.name);
    if (named != scenario.core.end()) {
      knob.set(options, own.draw(named->second));
    } else if (scenario.buggify.contains(knob.name) && own.coin()) {
      knob.set(options, feasible(knob.name, own.draw(knob.wild), scenario, options));
    }
  }
}

Duration draw_host_duration(const Scenario& scenario, const std::string& knob, Random& random) {
  const auto named = scenario.core.find(knob);
  return named == scenario.core.end() ? Duration(0) : micros(random.draw(named->second));
}

bool has_small_cache(const CoreOptions& options) {
  return options.cache.unit_bytes_max != CellCache().unit_bytes_max;
}

bool evicts(const CoreOptions& options) {
  return has_small_cache(options) || options.dormant_after > Duration(0);
}

}  // namespace rejoin::simulation
