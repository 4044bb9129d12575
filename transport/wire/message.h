// Everything that crosses the wire, as values. The encoding is Cap'n Proto (rejoin.capnp); what
// each message means and when it is sent is in docs/internals/protocol.md.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/delta.h"
#include "rejoin/crdt/event.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/history.h"
#include "rejoin/crdt/result.h"
#include "rejoin/transport/life.h"

namespace rejoin::transport {

// Nodes with different versions refuse each other.
inline constexpr std::uint16_t protocol_version = 4;
inline constexpr std::size_t message_bytes_max = 80u << 20;  // one event at its largest, and change
inline constexpr std::size_t chunk_bytes_max = 4u << 20;
inline constexpr std::size_t name_bytes_max = 255;           // node, cluster and space names
inline constexpr std::size_t digests_max = 1u << 16;         // of one Digests message
inline constexpr std::size_t events_max = 1u << 16;          // of one Events message
inline constexpr std::size_t sketch_symbols_max = 1u << 16;  // of one Sketch message
inline constexpr std::size_t wanted_cells_max = 1u << 18;    // of one SketchAnswer
inline constexpr std::size_t contacts_max = 16;              // of one Neighbour message
inline constexpr std::size_t endpoint_bytes_max = 1024;
inline constexpr std::size_t rumours_max = 1u << 12;  // of one Rumours message
inline constexpr std::uint64_t rumour_number_max = std::uint64_t{1} << 62;
inline constexpr std::size_t writers_enough_max = 1u << 12;  // of one Ack
inline constexpr std::size_t missing_writes_max = 1u << 12;  // of one WantHistory
inline constexpr std::size_t census_members_max = 1u << 16;
inline constexpr std::uint64_t census_number_max = std::uint64_t{1} << 62;
inline constexpr std::uint8_t census_rounds = 3;
inline constexpr std::size_t grant_bytes_max = 1u << 20;
inline constexpr std::size_t device_report_bytes_max = 64u << 10;
inline constexpr std::size_t attachment_reference_bytes_max = 255;
inline constexpr std::size_t attachment_chunk_bytes_max = 128u << 10;
inline constexpr std::size_t reject_reason_bytes_max = 1024;

// What may name a node, a cluster or a space: 1 to name_bytes_max bytes of UTF-8 without control
// characters, so that a name can be a routing id and can be logged as it is.
bool is_valid_name(std::string_view name);

// What a hub and a leaf agree on (docs/internals/fleets.md).
struct Terms {
  bool is_leaf = false;  // it accepts grants, and rebases after a long absence
  std::uint64_t patience_millis = 0;  // of a hub: how long it waits for such a leaf; 0: for ever
  std::string grant = {};             // of a hub: an encoded node::Grant, if the leaf is a device
  std::string contact = {};           // of a leaf: how the devices at its site reach it
  std::string report = {};            // of a device, to a hub: its problems and completed erasures

  friend bool operator==(const Terms&, const Terms&) = default;
};

// What a process says of itself beyond its name. 0: it does not say.
struct Introduction {
  std::uint64_t store = 0;    // names its disk; a copy of the disk has the same
  std::uint64_t cluster = 0;  // names those with whom it belongs, whatever they call themselves
  bool settled = false;       // they have been together for long
  bool owns_ids = false;      // nobody else writes under its replica ids, as far as it knows
  std::uint64_t copied = 0;   // the receiver's disk, where the sender knows another node with it
  std::uint64_t clock = 0;    // what its wall clock shows, in ms since the Unix epoch
  bool name_in_use = false;   // the sender knows another running process with the receiver's name
  Terms terms = {};

  friend bool operator==(const Introduction&, const Introduction&) = default;
};

// First contact, and while the other side is silent. Reveals nothing of any space. Who answers a
// challenge proves that it has run since that was drawn; 0 stands for none of either.
struct Hello {
  std::uint64_t challenge = 0;            // drawn at random, to be answered
  std::uint64_t answer = 0;               // the receiver's challenge
  std::optional<Introduction> self = {};  // with it, the body is an `introduction` on the wire
  bool takes_copies = false;              // the sender has a store for the pages of a Copy
};

// What one end of a link on which nothing happens says of being silent.
struct Pause {
  std::uint16_t seconds = 0;  // for which it offers to be; 0: it does not
  bool is_idle = false;       // and will be, since it has the other end's offer
  bool is_metered = false;    // bytes on this link cost money

  friend bool operator==(const Pause&, const Pause&) = default;
};

// One fixed-size summary of all spaces that the receiver is not known to lack: a sum of hashes of
// (space name, clocks, state hash). Equal summaries: nothing to do.
struct Summary {
  StateHash of_all;
  std::uint32_t spaces = 0;
  std::uint64_t life = 0;  // hash of what the sender believes of who is alive
  Pause pause = {};
};

// Both hashes zero: the sender does not have the space.
struct SpaceDigest {
  std::string space;
  StateHash clock;  // of the fingerprints of the applied and the durable clock
  StateHash state;
};

// Answer to a Summary that differs: one digest a space, in pages.
struct Digests {
  std::vector<SpaceDigest> digests;
};

// Spaces are ordered by their position: the high word of the hash of their name. A range has those
// whose position starts with the first `depth` hexadecimal digits of `first`.
struct SpaceRange {
  static constexpr std::size_t parts = 16;
  static constexpr std::uint8_t depth_max = 16;

  std::uint64_t first = 0;  // its other digits are 0
  std::uint8_t depth = 0;

  std::uint64_t last() const {
    return depth >= depth_max ? first : first | UINT64_MAX >> (4 * depth);
  }
  // These require a depth below the maximum.
  SpaceRange part(std::size_t index) const {
    return {first | std::uint64_t{index} << (60 - 4 * depth), static_cast<std::uint8_t>(depth + 1)};
  }
  std::size_t part_of(std::uint64_t position) const { return position >> (60 - 4 * depth) & 15; }

  friend bool operator==(const SpaceRange&, const SpaceRange&) = default;
};

// Describes the spaces in a range that the receiver is not known to lack, or asks for that.
struct Range {
  enum class Kind : std::uint8_t { request, sums, digests };
  SpaceRange range;
  Kind kind = Kind::request;
  std::vector<StateHash> sums = {};       // as in Summary, one for each part of the range
  std::vector<SpaceDigest> digests = {};  // of all these spaces
};

// How current a replica is, on a link of a leaf.
struct Currency {
  std::uint64_t synced_at = 0;  // when the sender last agreed with a hub, by that hub's wall clock
  bool needs_rebase = false;    // it asks for the receiver's state, and takes nothing less
  Clock stable = {};            // a device that has all of the report may collect garbage within it

  friend bool operator==(const Currency&, const Currency&) = default;
};

// The clock of a space with the certificate: what the sender has applied, and how much of it would
// survive its power loss. `want_reply` asks for the receiver's clock in return; `gap` says that
// events wait at the sender for some that it lacks, so what the receiver sent last did not all
// arrive.
struct ClockReport {
  std::string space;
  Clock applied;
  Clock durable;
  StateHash state;
  bool want_reply = false;
  bool gap = false;
  // Of the ids that the clocks leave out, because all that they wrote is here and durable
  // (Document::retired_hash).
  StateHash retired = {};
  // It could not be told from the receiver's last report what the receiver leaves out.
  bool puzzled = false;
  ReplicaId writer = {};  // what the sender writes under
  Currency currency = {};
};

// New or missing events, in causal order.
struct Events {
  std::string space;
  std::vector<EventPtr> events;
};

// What of the receiver's recent events is durable at the sender: only entries that changed. Events
// of the writers in `enough` came by another way before: they need not be passed on at once.
struct Ack {
  std::string space;
  Clock durable;
  std::vector<ReplicaId> enough = {};
};

// Part of an encoded Delta. All parts of one transfer carry the same totals; the receiver applies
// the delta when it has every part.
struct Chunk {
  std::string space;
  std::uint64_t transfer = 0;  // chosen by the sender, unique per sender incarnation
  std::uint64_t total_bytes = 0;
  std::uint64_t offset = 0;
  std::string bytes;
};

// The receiver has every byte of the transfer before `received`. Opens the sender's window.
struct ChunkAck {
  std::string space;
  std::uint64_t transfer = 0;
  std::uint64_t received = 0;
};

// Part of an encoded message that is too long to be sent at once; or nothing but a question. Either
// is answered when it arrives, and the answer says that what was sent before has arrived or is
// lost.
struct Piece {
  std::uint64_t serial = 0;   // of the question, ascending
  std::uint64_t message = 0;  // number of the message, unique per sender incarnation; 0: none
  std::uint64_t total_bytes = 0;
  std::uint64_t offset = 0;
  std::string bytes = {};
};

struct PieceAck {
  std::uint64_t serial = 0;
  std::uint64_t message = 0;
  std::uint64_t received = 0;  // of the message, without a gap
  // When the question came, by a clock of the receiver that goes on; 0: not said.
  std::uint32_t came_at_millis = 0;
};

// Part of a sketch (rejoin/crdt/sketch.h) of the sender's cells at `clock`, by which the receiver
// finds out in which cells it differs: for one that cannot be told what it lacks, since removals
// are forgotten that it has not seen.
struct Sketch {
  std::string space;
  std::uint64_t comparison = 0;  // seed of the hashes; drawn for each comparison
  Clock clock;
  std::uint64_t cells = 0;  // that the sender has
  std::uint32_t from = 0;   // number of the first symbol
  std::string bytes;        // encode_symbols()
  StateHash retired = {};   // of the ids that the clock leaves out
};

// Asks for the symbols from `have` on; or, when all differences are found, for the sender's cells
// with the hashes in `wanted`, which come as a transfer.
struct SketchAnswer {
  std::string space;
  std::uint64_t comparison = 0;
  std::uint32_t have = 0;
  bool done = false;
  std::vector<std::uint64_t> wanted;
};

// Who are neighbours in a cluster too large for everybody to talk with everybody.
struct Neighbour {
  enum class Step : std::uint8_t { ask, accept, refuse, part };
  Step step = Step::ask;
  bool urgent = false;  // of ask: the sender finds no neighbour, or comes from another part of a
                        // cluster that was cut in two
  bool leaf = false;    // of ask: the sender cannot be dialled
  std::string endpoint = {};  // of ask: at which it can be
  // Of refuse and part: who else may be asked.
  struct Contact {
    std::string name;
    std::string endpoint;
  };
  std::vector<Contact> others = {};
};

// What is said of a member. A higher number is newer; of equal ones the worse news counts. Only the
// member itself raises its number.
struct Rumour {
  std::string member;
  std::uint64_t number = 0;
  Life life = Life::alive;

  friend bool operator==(const Rumour&, const Rumour&) = default;
};
struct Rumours {
  std::vector<Rumour> rumours;
};

// How far each member has come in a census, by which members that do not all hear each other find
// what is stable. It counts where all of `applied` is durable.
struct Census {
  struct Entry {
    std::uint8_t round = 0;                   // 0: not heard of, and nothing else is said
    std::array<std::uint8_t, 4> writer = {};  // how the replica id begins under which it writes
    std::uint64_t incarnation = 0;

    friend bool operator==(const Entry&, const Entry&) = default;
  };
  std::string space;
  std::uint64_t number = 0;
  std::uint64_t members = 0;        // hash of their names
  std::vector<Entry> entries = {};  // in the order of the names; none: this census has failed
  Clock applied = {};               // at the sender
  StateHash retired = {};           // of the ids that the clock leaves out
  bool want_reply = false;
};

// Asks one who keeps the history of a space for events that came to the sender's without them.
struct WantHistory {
  std::string space;
  std::vector<MissingWrites> missing;
};

// The first of them in causal order; none when the sender has nothing to give.
struct History {
  std::string space;
  std::vector<EventPtr> events;
  // Without events: the first of the requested writes, if the sender lacks their events too. They
  // depend on none of the other requested writes.
  std::vector<MissingWrites> lacking = {};
};

// Controls a disk-to-disk copy of a space. Each requested page comes as a transfer.
//
// A node that is about to drop its own copy sends a `check`, whose position names the writes that
// the peer must have. The `confirmation` repeats that position. A `deletion` tells a device
// that the space was deleted. `state` asks for the whole state as a delta, for a repair.
struct Copy {
  enum class Kind : std::uint8_t { offer, request, refusal, check, confirmation, deletion, state };
  std::string space;
  Kind kind = Kind::offer;
  std::string position = {};  // CopyPage::position of the previous page; empty: the first page
};

// One step in the transfer of an attachment's content (docs/internals/attachments.md).
struct Attachment {
  enum class Kind : std::uint8_t {
    request,  // for the `wanted` chunks
    retry,    // the same, unless chunks are still on their way
    chunk,
    missing,  // the sender does not have the content
    busy,     // it will send the chunks
    check,    // the sender wants to evict its copy
    pinned,   // the sender keeps the content until a peer has answered `kept`
    kept,     // the sender never evicts it
  };
  std::string space;
  std::string reference;
  Kind kind = Kind::request;
  std::uint32_t index = 0;
  std::uint32_t wanted = 0;  // bit i stands for the chunk `index` + i
  std::uint8_t hops = 0;     // how often a request may be relayed
  std::string bytes = {};    // of a chunk
};

// Why the sender will not talk: another protocol version or another cluster.
struct Reject {
  ErrorCode code = ErrorCode::invalid_argument;
  std::string reason;
};

using Body = std::variant<Hello, Summary, Digests, ClockReport, Events, Ack, Chunk, ChunkAck,
                          Reject, Sketch, SketchAnswer, Neighbour, Rumours, WantHistory, History,
                          Piece, PieceAck, Census, Copy, Attachment, Range>;

struct Message {
  std::string cluster;            // nodes of different clusters do not mix
  std::string sender;             // the sending node's name
  std::uint64_t incarnation = 0;  // of the sending process: drawn anew at every start
  std::uint64_t receiver = 0;     // incarnation that it is meant for; 0: Hello and Reject, for any
  Body body;
};

// Lower-case name of a body's kind ("clock_report"), for logs, metrics and traces.
const char* kind_name(const Body& body);

// A message that breaks a limit or a rule that decode() enforces is a programmer error and aborts:
// names are checked where they enter (is_valid_name), and whoever fills a message counts as it
// goes. Only a Reject's reason is made to fit. O(size).
// `version`: another one is for who tests that it is refused.
std::string encode(const Message& message, std::uint16_t version = protocol_version);
// `malformed` when the bytes do not parse, pass a limit or break a rule; `unsupported_version` when
// they are of another protocol version (the error names both). Never throws, and takes memory in
// proportion to the bytes it is given. The cluster is not compared with anything. `bytes` may lie
// at any address; from one that is a multiple of eight, as a std::string's on the heap is, nothing
// is copied but what the message keeps.
Result<Message> decode(std::string_view bytes);
// The same for a message without its last eight bytes, the checksum that decode() holds it to: for
// tests and fuzzers, whose made-up messages would otherwise not come far.
Result<Message> decode_frame(std::string_view frame);

}  // namespace rejoin::transport
