// What a simulation runs: how many nodes, over what network and disks, with which faults, under
// which load. Read from TOML (docs/reference/scenario-keys.md) or filled in by a program.
//
// Wherever a Range stands, each run draws a value from its seed.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/path.h"
#include "rejoin/crdt/result.h"
#include "rejoin/simulation/deployment.h"
#include "rejoin/simulation/promise.h"
#include "rejoin/simulation/random.h"

namespace rejoin::node {
struct NodeOptions;
}

namespace rejoin::simulation {

// `overlay`: the nodes know some of the first, and find the others themselves
// (CoreOptions::overlay). In all others each is told with whom it talks.
enum class Topology { mesh, line, ring, star, random, overlay };

// One link that is not like the others. `up` is what the first of the two nodes sends to the
// second, `down` what comes back.
struct LinkOptions {
  std::vector<std::string> nodes;  // two
  // Until the faults end, bytes leave when the recording says; they wait in a queue of
  // NetworkOptions::queue_bytes, and no bandwidth applies.
  Recorded<LinkTrace> up, down;
  // Until the run ends. Scenario::converge_within is then longer by what the recording takes, at
  // its worst, to carry a full queue and the state that the nodes have then, twice.
  bool stays = false;
  std::optional<Range<Duration>> up_delay, down_delay;  // the median, instead of any other

  friend bool operator==(const LinkOptions&, const LinkOptions&) = default;
};

// One direction of a link. The delay of a message is log-normal around the link's median, with a
// share of messages that take a heavy-tailed (Pareto) multiple of it. Messages of one direction
// stay in order, except those that are reordered or duplicated on purpose.
struct NetworkOptions {
  Range<Duration> delay{Duration(5'000), Duration(60'000)};  // the median; drawn for each link
  bool asymmetric = false;  // each direction draws a median of its own
  // The median between nodes that `region` places: half of the round trip of their regions.
  Recorded<RegionLatency> regions;
  std::map<std::string, std::string> region = {};  // of a node
  std::vector<LinkOptions> links = {};
  std::uint32_t spread_ppm = 300'000;          // of the delay's logarithm, base 2
  Range<Share> slow{Share{0}, Share{20'000}};  // messages from the heavy tail
  std::uint32_t slow_alpha_ppm = 1'200'000;    // its exponent: the smaller, the heavier
  Range<Share> loss = Range<Share>::of(Share{0});
  // Messages that are lost in a row, on average (Gilbert and Elliott's model: a link is good or
  // bad, and loses all while it is bad); 1: each by itself.
  std::uint64_t loss_burst = 1;
  Range<Share> duplicate = Range<Share>::of(Share{0});
  Range<Share> reorder = Range<Share>::of(Share{0});
  Range<Share> corrupt = Range<Share>::of(Share{0});  // bytes changed, cut off, added or made up
  // Bytes a second, for each link direction; 0: no limit. What waits for the link beyond
  // queue_bytes is dropped, as by a socket's high-water mark.
  Range<std::uint64_t> bandwidth = Range<std::uint64_t>::of(0);
  std::uint64_t queue_bytes = 8u << 20;

  friend bool operator==(const NetworkOptions&, const NetworkOptions&) = default;
};

// What keeps a node's state: a model of a store, which is quick; the real one on SQLite, with a
// disk in memory under it; or one of the two, drawn for each node.
enum class DiskStore { model, sqlite, either };

struct DiskOptions {
  DiskStore store = DiskStore::model;
  Range<Duration> sync{Duration(200), Duration(5'000)};  // the median; drawn for each node
  std::uint32_t spread_ppm = 500'000;
  // Crashes that are the machine's and not the process's alone: what was not synced may be lost, in
  // part and in any order. (A model store has something to lose then only while its disk lies.)
  Share power_loss = percent(50);
  // Of a model store: a crash meets a batch that is being written, and it is then there after the
  // restart, or not.
  Share torn_batch_kept = percent(50);
  // Of a model store: after a crash it cannot tell whether its last writes are all there.
  Share uncertain_after_crash = percent(20);
  // Of an SQLite store: the share of disk failures that hit an open, a close, a stat or a sync of a
  // file or of the directory, instead of the next writes.
  Share failing_calls{0};
  bool encrypted = false;  // of an SQLite store

  friend bool operator==(const DiskOptions&, const DiskOptions&) = default;
};

// Every node's clocks: how wrong the wall clock is, and how fast both run.
struct ClockOptions {
  Range<Duration> skew = Range<Duration>::of(Duration(0));       // may be negative
  Range<std::uint64_t> drift_ppm = Range<std::uint64_t>::of(0);  // drawn, with either sign

  friend bool operator==(const ClockOptions&, const ClockOptions&) = default;
};

// The first of a client's steps is number 1.
struct ClientStep {
  std::uint64_t client = 0;
  std::uint64_t step = 0;
  friend auto operator<=>(const ClientStep&, const ClientStep&) = default;
};

struct WorkloadOptions {
  Range<std::uint64_t> clients{4, 10};
  Range<Duration> think{Duration(50'000), Duration(500'000)};  // mean time between a client's steps
  Range<std::uint64_t> writes{1, 6};                           // most writes of one transaction
  Share move = percent(10);                 // a step moves the client to another node
  Share removal = percent(5);               // a write that removes a subtree
  Share abort = percent(3);                 // a transaction that fails halfway
  Range<std::uint64_t> value_bytes{1, 64};  // length of string values
  Range<std::uint64_t> keys{1, 2};          // names a type and map: fewer meet more often
  bool ephemeral_space = false;             // a second space that no disk keeps
  Duration token_wait{20'000'000};          // then the client gives its token up
  std::set<Type> types = {};                // writes of others are left out; empty: none is
  // Those that are taken, each as it would be in the whole run; unset: all.
  std::optional<std::set<ClientStep>> steps = {};
  // Large values that cannot be packed; they go into a space of their own, "large". None where the
  // size is 0.
  Range<std::uint64_t> large_bytes = Range<std::uint64_t>::of(0);
  Range<Duration> large_every{Duration(10'000'000), Duration(30'000'000)};  // mean time between two
  // What clients write must be shown at all nodes that are up within this time; 0: not demanded.
  Duration shown_within{0};
  // Half of the runs also write entries with a TTL, to a space of their own, "expiring".
  bool expiry = true;
  // Further spaces, which operators close, drop, repair and delete at random.
  std::uint64_t removable_spaces = 0;
  // Whether clients also upload attachments, move and remove their references, and read them.
  bool attachments = false;
  // Whether clients also write sorted sets, which a node rejects until all members support them.
  bool sorted_sets = false;
  // Unless 0, this replaces the clients: at this mean interval, each node adds or removes sessions,
  // jobs, log entries or entries with a TTL.
  Range<Duration> backlog_every = Range<Duration>::of(Duration(0));
  // Likewise: each node adds to, sets or removes float counters with a TTL.
  Range<Duration> spending_every = Range<Duration>::of(Duration(0));
  // Likewise: each node makes exclusive writes, spends a budget, and sometimes stops gracefully.
  Range<Duration> exclusive_every = Range<Duration>::of(Duration(0));

  bool writes_type(Type type) const { return types.empty() || types.contains(type); }
  // Step 0, a client's arrival, happens for those that take any.
  bool takes_step(std::uint64_t client, std::uint64_t step) const;

  friend bool operator==(const WorkloadOptions&, const WorkloadOptions&) = default;
};

enum class FaultKind {
  partition,     // some nodes cannot talk with the rest
  one_way,       // messages from one node to another are lost, not those back
  crash,         // the process dies; what was not durable is gone
  disk_loss,     // a crash that takes the store along; the node comes back with new replica ids
  pause,         // the process stands still; messages wait for it
  clock_jump,    // the wall clock jumps; if the fault lasts, the clock is corrected afterwards
  disk_failure,  // every write to the disk is refused (full, or an I/O error)
  link_cut,      // two nodes cannot talk with each other, though both may reach the others
  flapping,      // the same, on and off again all the time
  slow,          // the process works for moments and stands still in between: ten to a thousand
                 // times slower than it should be, and not dead
  bit_flip,      // a bit of what is on the disk turns
  read_error,    // what is on the disk cannot be read now and then, and no node starts with it
  slow_sync,     // a durable write takes a hundred times longer
  lying_sync,  // a sync returns at once and does nothing: a power loss loses what it said was safe
  slow_drip,   // a link carries a few bytes a second; then the connection is made anew
  other_version,  // the process is restarted with another version of the protocol, and back again
  // What nodes send and write is done by the priorities of causal chains of messages, not by its
  // latency: "probabilistic concurrency testing".
  priority_schedule,
  // The store is lost, and the node comes back with a copy of another one's, which goes on. Model
  // stores alone are copied.
  disk_copy,
  // The first node is stopped, and the others start from its disk image, most of them under its
  // name. They get their own names back when the fault ends. Model stores only.
  clone,
  // A snapshot of the disk is taken, and later restored twice. Model stores only.
  rollback,
  // A device with the wrong key, or from another cluster, connects under the node's name.
  impostor,
  memory_pressure,  // the node has almost no memory for the data that its peers send
  // These two affect only the connections of an application's clients.
  client_cut,    // nothing passes between the node and its clients
  lost_replies,  // the node runs requests, but each connection breaks before the reply arrives
};
inline constexpr int fault_kinds = 24;
// Those of a moment, which need no duration.
constexpr bool is_momentary(FaultKind kind) {
  return kind == FaultKind::clock_jump || kind == FaultKind::bit_flip;
}
// Those of two nodes.
constexpr bool is_of_two(FaultKind kind) {
  return kind == FaultKind::one_way || kind == FaultKind::link_cut || kind == FaultKind::flapping ||
         kind == FaultKind::slow_drip || kind == FaultKind::disk_copy;
}
std::string_view to_string(FaultKind kind);

// A fault at a stated time.
struct PlannedFault {
  FaultKind kind = FaultKind::partition;
  Duration at{0};
  Duration lasts{0};  // of a crash or disk loss: until the restart; 0 for what is_momentary()
  // partition: one side; one_way: from, to; link_cut, flapping, slow_drip: both ends; disk_copy:
  // whose is lost, and whose is copied; else: whom
  std::vector<std::string> nodes = {};
  Duration jump{0};  // clock_jump: by how much, may be negative

  friend bool operator==(const PlannedFault&, const PlannedFault&) = default;
};

// A fault that happens again and again to nodes drawn from the seed.
struct RandomFault {
  FaultKind kind = FaultKind::partition;
  Range<Duration> every{Duration(0), Duration(0)};  // mean time between two, over the whole cluster
  Range<Duration> lasts{Duration(0), Duration(0)};
  Range<Duration> jump{Duration(0), Duration(0)};

  friend bool operator==(const RandomFault&, const RandomFault&) = default;
};

// What a node is that is not healed.
enum class Absence {
  down,  // its process does not run
  cut,   // it and those that are healed cannot talk with each other
  slow,  // FaultKind::slow
};
inline constexpr int absences = 3;
std::string_view to_string(Absence absence);

// After the faults only a core of the nodes is healed at first, and must go on alone: what is
// written there is acknowledged, the core agrees, and is silent then, each within
// Scenario::converge_within. Then the others are healed, too. (TigerBeetle's simulator calls this
// its liveness mode.)
struct LivenessOptions {
  Share share{Share::whole};           // of the runs
  std::vector<std::string> core = {};  // connected; empty: more than half of the nodes, drawn
  std::set<Absence> others{Absence::down, Absence::cut, Absence::slow};  // drawn for each

  friend bool operator==(const LivenessOptions&, const LivenessOptions&) = default;
};

// A node that joins the running cluster, or leaves it for good.
struct MemberChange {
  std::string node;
  Range<Duration> at = Range<Duration>::of(Duration(0));

  friend bool operator==(const MemberChange&, const MemberChange&) = default;
};

// Members leave for good all the time, and new ones join in their places, under new names. In an
// overlay or a star; those who are asked first stay. In the end nothing may be left of the former
// ones, or of what was removed, but the record of retired ids.
struct Turnover {
  Range<Duration> every{Duration(0), Duration(0)};  // mean time between two, over the whole cluster
  Range<Duration> vacant{Duration(0), Duration(0)};  // until the next one joins there
  std::uint64_t clock_entries_max = 0;               // of any clock meanwhile; 0: not demanded

  friend bool operator==(const Turnover&, const Turnover&) = default;
};

// Hubs with devices at sites, and a workload of their own (docs/reference/scenario-keys.md). The
// name of a node gives its role: "hub-1", "shop-SITE-1" or, if it misbehaves, "rogue-SITE-1".
struct FleetOptions {
  bool rules = true;           // false: the devices are plain leaves, and members of the cluster
  bool shared_writes = false;  // all devices also write one common space
  bool only_expiring = false;  // every write adds an entry with a TTL
  Range<Duration> write_every = Range<Duration>::of(std::chrono::seconds(1));  // 0: never
  Range<Duration> ttl = Range<Duration>::of(std::chrono::seconds(5));
  Share absent{0};  // of the sites
  Range<Duration> absent_for = Range<Duration>::of(Duration(0));
  Share cut_off{0};            // of the absences: the site keeps running without its uplink
  Share restored{0};           // of the rest: a device keeps running, and then returns to a backup
  // Mean times between two, over the whole fleet; 0: never.
  Duration replaced_every{0};
  Duration hub_restored_every{0};  // a hub returns to a backup of any age
  Duration damaged_every{0};       // two nodes get different writes with the same dot
  bool budgets = false;            // writes also fund and spend a bounded counter
  bool erasures = false;           // writes also request the erasure of entries
  bool moves = false;              // devices know only the first hub, and finally move to the others

  friend bool operator==(const FleetOptions&, const FleetOptions&) = default;
};

// Protocol options by the names they have in CoreOptions; times in microseconds.
using CoreKnobs = std::map<std::string, Range<std::uint64_t>>;
// What `core` in a scenario may name, with the range that `buggify` draws from.
const CoreKnobs& known_core_knobs();
std::set<std::string> all_core_knobs();  // their names

// What a seed means: raised whenever the simulator draws otherwise, so that the same scenario and
// seed give another run.
inline constexpr std::uint64_t replay_format = 2;

inline constexpr std::size_t nodes_max = 10'000;

struct Scenario {
  std::string name = "unnamed";
  std::string description = {};
  std::string source = {};  // the file it came from, for messages
  // A scenario that is about one run: the seed, and the promise that the run is known to break.
  std::optional<std::uint64_t> seed = {};
  std::optional<Promise> breaks = {};

  std::vector<std::string> nodes{"a", "b", "c"};
  Topology topology = Topology::mesh;
  std::uint64_t degree = 6;       // random topology: how many neighbours a node has on average
  Duration duration{60'000'000};  // of load and faults
  // After healing, all nodes must agree within this time.
  Duration converge_within{60'000'000};
  // Each run leaves out every second kind of random fault, on average: some bugs need the absence
  // of what hides them (Groce et al., "Swarm testing", 2012).
  bool swarm = false;
  // The core options that are drawn from wild ranges, where `core` does not name them.
  std::set<std::string> buggify = all_core_knobs();
  std::vector<std::string> expects = {};  // states that a campaign must reach (coverage.h)
  std::uint64_t steps_max = 0;  // more are a failure; 0: as many as links, time and commits explain
  std::uint64_t deep_check_every = 2'000;  // steps between checks of the whole state of every node

  NetworkOptions network = {};
  DiskOptions disk = {};
  ClockOptions clocks = {};
  WorkloadOptions workload = {};
  std::optional<LivenessOptions> liveness = {};
  // Nobody knows a node that joins until then (Core::add_peer). One that leaves stays a member in
  // the eyes of the others, who wait for it before they forget removals: until
  // CoreOptions::member_away_after. In a mesh or an overlay.
  std::vector<MemberChange> joins = {}, leaves = {};
  // Nodes that an operator has evicted from the beginning: the others do not count them among the
  // members (CoreOptions::members), so nothing waits for them.
  std::vector<std::string> evicted = {};
  // Nodes that open no space by themselves, but carry every one that a peer has
  // (CoreOptions::carried).
  std::vector<std::string> carriers = {};
  CoreKnobs core = {};
  std::vector<PlannedFault> planned = {};
  std::vector<RandomFault> random = {};
  // Every node is told who the members are (CoreOptions::members). Otherwise, in an overlay, and
  // where members change, they find out.
  bool list_members = true;
  std::uint64_t leaf_nodes = 0;  // of an overlay: so many after the first three cannot be dialled
  std::optional<Turnover> turnover = {};
  std::optional<Deployment> deployment = {};
  // Of a deployment: the node.toml of every node, by node name. They determine the links and the
  // protocol options; `core` overrides them.
  std::map<std::string, Recorded<node::NodeOptions>> configs = {};
  // The format that the file with the seed was written in. An earlier one gives a different run.
  std::uint64_t format = replay_format;
  std::optional<FleetOptions> fleet = {};

  // The same with a deployment, and with what real nodes have in the place of every default that is
  // there to find bugs. Files that tell of a deployment have these defaults.
  Scenario deployed() const;

  // Errors name file, line, key and what was expected there.
  static Result<Scenario> from_toml_file(const std::string& path);
  static Result<Scenario> from_toml(std::string_view text, const std::string& source = "scenario");
  // What from_toml reads as this scenario: whatever is not as by default.
  std::string to_toml() const;
  // What from_toml checks beyond single keys: names that exist, times within the run.
  Status validate() const;

  friend bool operator==(const Scenario&, const Scenario&) = default;
};

// "250ms", "-10s", "2m": a whole number and a unit.
std::optional<Duration> parse_duration(std::string_view text);

// One shipped with the package, or a path: "lossy_mesh" finds simulation/scenarios/lossy_mesh.toml
// in the source tree, the build or the installation.
Result<Scenario> find_scenario(const std::string& name_or_path);
// All shipped ones, by name. `not_found` when there is no folder of them.
Result<std::vector<Scenario>> shipped_scenarios();

}  // namespace rejoin::simulation
