# Everything that crosses the wire. What each message means, its sizes and its limits are in
# docs/internals/protocol.md; the frame around an Envelope is described there too.
#
# A change that a node of the last release would misread needs a new protocol version.
@0x926c3f697f8d90ca;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("rejoin::transport::wire");

struct Envelope {
  # The root of every message, in this and every future version. protocolVersion stays field 0 of it,
  # so that any version can say which one it was handed; nothing else is read when it differs.
  protocolVersion @0 :UInt16;
  incarnation @1 :UInt64;     # of the sending process, drawn anew at every start
  cluster @2 :Text;
  sender @3 :Text;            # the sending node's name

  body :union {
    hello @4 :Hello;
    summary @5 :Summary;
    digests @6 :Digests;
    clockReport @7 :ClockReport;
    events @8 :Events;
    ack @9 :Ack;
    chunk @10 :Chunk;
    chunkAck @11 :ChunkAck;
    reject @12 :Reject;
    sketch @13 :Sketch;
    sketchAnswer @14 :SketchAnswer;
    neighbour @16 :Neighbour;
    rumours @17 :Rumours;
    wantHistory @18 :WantHistory;
    history @19 :History;
    introduction @20 :Introduction;
    piece @21 :Piece;
    pieceAck @22 :PieceAck;
    census @23 :Census;
    copy @24 :Copy;
    attachment @25 :Attachment;
    range @26 :Range;
  }

  receiver @15 :UInt64;       # incarnation that it is meant for; 0 in a hello and a reject
}

# A clock is Data: a varint count, then 16 bytes of replica id and a varint sequence an entry, in the
# order of the ids. That is 17 to 19 bytes an entry for most; a list of (UInt64, UInt64, UInt64) takes
# 24, and 20 when packed.

struct Hello {
  challenge @0 :UInt64;       # to be answered; 0: none
  answer @1 :UInt64;          # the challenge that this answers; 0: none
  takesCopies @2 :Bool;       # the sender has a store for the pages of a Copy
}

struct Introduction {
  # A hello of one who says more of itself than its name.
  challenge @0 :UInt64;       # as in Hello
  answer @1 :UInt64;
  store @2 :UInt64;           # names its disk; 0: it keeps nothing
  cluster @3 :UInt64;         # names those with whom it belongs
  settled @4 :Bool;           # they have been together for long
  ownsIds @5 :Bool;           # nobody else writes under its replica ids, as far as is known there
  copied @6 :UInt64;          # the receiver's disk, when somebody else has the same; 0: not known
  takesCopies @7 :Bool;       # as in Hello
  clock @8 :UInt64;           # what its wall clock shows, in ms since the Unix epoch; 0: not said
  nameInUse @9 :Bool;         # the sender knows another running process with the receiver's name
  terms @10 :Terms;           # only on a link of a leaf
}

struct Terms {
  leaf @0 :Bool;              # it accepts grants, and rebases after a long absence
  patience @1 :UInt64;        # of a hub: for how many ms it waits for a leaf
  grant @2 :Data;             # of a hub: what the receiver, a device, may do
  contact @3 :Text;           # of a leaf: how the devices at its site reach it
  report @4 :Data;            # of a device, to a hub: its problems and completed erasures
}

struct Summary {
  ofAllLow @0 :UInt64;
  ofAllHigh @1 :UInt64;
  spaces @2 :UInt32;
  life @3 :UInt64;            # hash of what it believes of who is alive
  pauseSeconds @4 :UInt16;    # it offers to be silent for so long; 0: it does not
  isIdle @5 :Bool;            # and will be, since it has the receiver's offer
  isMetered @6 :Bool;         # bytes on this link cost money
}

struct SpaceDigest {
  space @0 :Text;
  clockLow @1 :UInt64;
  clockHigh @2 :UInt64;
  stateLow @3 :UInt64;
  stateHigh @4 :UInt64;
}

struct Digests {
  digests @0 :List(SpaceDigest);
}

struct Range {
  first @0 :UInt64;           # position: the high word of the hash of a space's name
  depth @1 :UInt8;            # the hexadecimal digits of `first` that all its positions share
  kind @2 :UInt8;             # 0: request, 1: sums, 2: digests
  sums @3 :List(UInt64);      # of its 16 parts: the low word of each, then the high word
  digests @4 :List(SpaceDigest);
}

struct ClockReport {
  space @0 :Text;
  applied @1 :Data;           # a clock: exactly the writes that the state reflects
  durable @2 :Data;           # a clock within `applied`: the writes that survive a crash
  stateLow @3 :UInt64;        # hash of the state at `applied`
  stateHigh @4 :UInt64;
  wantReply @5 :Bool;         # requests a report, and the writes that the sender lacks
  gap @6 :Bool;               # the sender has buffered events whose predecessors are missing
  retiredLow @7 :UInt64;      # hash of the retired ids that the clocks omit
  retiredHigh @8 :UInt64;
  puzzled @9 :Bool;           # the sender cannot infer which ids the receiver's last report omits
  writer @10 :Data;           # 16 bytes: the sender's current replica id
  currency @11 :Currency;     # only on a leaf's link, or to a node that adopts `stable`
}

struct Currency {
  syncedAt @0 :UInt64;        # when the sender last agreed with a hub, in ms by that hub's clock
  needsRebase @1 :Bool;       # requests the receiver's whole state, or a reconciliation
  stable @2 :Data;            # a clock within which a device or other non-member may collect garbage
}

struct Events {
  space @0 :Text;
  events @1 :List(Data);      # each in the canonical encoding of docs/internals/formats.md
}

struct Ack {
  space @0 :Text;
  durable @1 :Data;           # a clock: only the entries that advanced since the last ack
  enough @2 :Data;            # replica ids, 16 bytes each: prunes the link from these writers' trees
}

struct Chunk {
  space @0 :Text;
  transfer @1 :UInt64;        # increases within a process
  totalBytes @2 :UInt64;
  offset @3 :UInt64;
  bytes @4 :Data;
}

struct ChunkAck {
  space @0 :Text;
  transfer @1 :UInt64;
  received @2 :UInt64;        # length of the gap-free prefix
}

struct Piece {
  serial @0 :UInt64;          # numbers the pieces on a link: 1, 2, ...
  message @1 :UInt64;         # number of the split message; 0: the piece is only a probe
  totalBytes @2 :UInt64;
  offset @3 :UInt64;
  bytes @4 :Data;
}

struct PieceAck {
  serial @0 :UInt64;          # of the acknowledged piece
  message @1 :UInt64;
  received @2 :UInt64;        # length of the message's gap-free prefix
  cameAtMillis @3 :UInt32;    # the piece's arrival time, by any monotonic clock; 0: unknown
}

struct Sketch {
  space @0 :Text;
  comparison @1 :UInt64;      # random id of the reconciliation, and the seed of its cell hashes
  clock @2 :Data;             # the clock of the sketched state
  cells @3 :UInt64;           # the number of its cells
  from @4 :UInt32;            # index of the first symbol
  symbols @5 :Data;           # encoded as in docs/internals/formats.md
  retiredLow @6 :UInt64;      # hash of the retired ids that the clock omits
  retiredHigh @7 :UInt64;
}

struct SketchAnswer {
  space @0 :Text;
  comparison @1 :UInt64;
  have @2 :UInt32;            # number of symbols received; 2^32 - 1 requests the whole state
  done @3 :Bool;              # all differences are decoded
  wanted @4 :Data;            # hashes of the cells that only the receiver has, 8 bytes little-endian each
}

struct Neighbour {
  step @0 :UInt8;             # 0 ask, 1 accept, 2 refuse, 3 part
  urgent @1 :Bool;            # in ask: a full receiver drops a neighbour to make room
  leaf @2 :Bool;              # in ask: the sender cannot be dialled
  others @3 :List(Contact);   # in refuse and part: nodes to ask instead
  endpoint @4 :Text;          # in ask: the sender's endpoint
}

struct Contact {
  name @0 :Text;
  endpoint @1 :Text;
}

struct Rumours {
  rumours @0 :List(Rumour);
}

struct Rumour {
  member @0 :Text;
  number @1 :UInt64;          # only the member increments it; a higher number is newer
  life @2 :UInt8;             # 0 alive, 1 suspected, 2 dead
}

struct Census {
  space @0 :Text;
  number @1 :UInt64;          # of the stability round
  members @2 :UInt64;         # hash of the members' names
  entries @3 :Data;           # per member, in name order: its phase (1 byte) and, unless that is 0, its
                              # incarnation (8 bytes, little-endian) and the first 4 bytes of its replica
                              # id. Empty: the round has failed
  applied @4 :Data;           # a clock that the receiver must have stored before it merges `entries`
  retiredLow @5 :UInt64;      # hash of the retired ids that the clock omits
  retiredHigh @6 :UInt64;
  wantReply @7 :Bool;
}

struct WantHistory {
  space @0 :Text;
  missing @1 :Data;           # per range: a replica id (16 bytes), the first and last sequence (varints)
}

struct Copy {
  space @0 :Text;
  kind @1 :UInt8;             # 0: offer, 1: request, 2: refusal, 3: check, 4: confirmation,
                              # 5: deletion, 6: state
  position @2 :Data;          # of the requested page, as the previous page gave it; empty: the first
}

struct Attachment {
  space @0 :Text;
  reference @1 :Data;
  kind @2 :UInt8;             # 0: request, 1: retry, 2: chunk, 3: missing, 4: busy, 5: check,
                              # 6: pinned, 7: kept
  index @3 :UInt32;           # of a chunk
  wanted @4 :UInt32;          # bit i requests the chunk index + i
  hops @5 :UInt8;             # how often a request may be relayed
  bytes @6 :Data;             # of the chunk, followed by the hash of the rest
}

struct History {
  space @0 :Text;
  events @1 :List(Data);      # as in Events, or redacted ones
  lacking @2 :Data;           # as WantHistory.missing
}

struct Reject {
  code @0 :UInt16;            # the number of an error code, as docs/internals/protocol.md lists them
  reason @1 :Text;
}
