// Flow control and fair queueing for the messages to one peer.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "wire/message.h"

namespace rejoin::node {

// A message cannot overtake data that the transport already has. Outflow therefore limits the bytes
// in flight to a window, and queues the rest:
//
// - Every Piece is a probe. The link preserves order, so the probe's acknowledgement shows that all
//   earlier bytes have arrived or are lost, and gives a sample of the delivery rate.
// - The window is the delivery rate times the sum of the minimum round-trip time (RTT) and a
//   queueing allowance, as in BBR (Cardwell and others, 2016).
// - An acknowledgement can queue behind the peer's own data, so it carries the probe's arrival
//   time. The rise of the one-way delay above its minimum is the queueing delay in this direction,
//   as in LEDBAT (RFC 6817), and the window shrinks by any excess. With RTTs alone, each end would
//   mistake the other's queue for path delay, and lengthen its own.
// - A message longer than whole_bytes_max() is split into pieces, and resumes after a loss.
// - Streams share the link by start-time fair queueing (Goyal, Vin and Cheng, 1996), so an inactive
//   stream is served next, whatever the backlog of the others. Each stream is FIFO, except for
//   retransmissions and for long control messages.
//
// While the window has room and nothing is queued, a message costs one O(1) call of passes().
class Outflow {
 public:
  using Micros = std::chrono::microseconds;
  using Stream = std::uint64_t;
  // Short messages of this stream have priority until they take half of the link.
  static constexpr Stream control = 0;

  struct Whole {
    Stream stream = control;
    std::string bytes;
    const char* kind = "";
    std::uint64_t number = 0;  // unique in this process
    // Whether it resumes after a timeout or an outage, if part of it was acknowledged. Otherwise it
    // is dropped, because anti-entropy sends the same information in fewer bytes.
    bool resumes = false;
  };
  using Next = std::variant<Whole, transport::Piece>;

  // Returns true, and counts the bytes as sent, if the message may be sent immediately. Otherwise
  // the caller must add() it.
  bool passes(std::size_t bytes, Micros now);
  void add(Whole message);
  // Returns the next message or piece to send, or nothing if the window is full or no data is
  // queued. A probe that is due is returned in either case.
  std::optional<Next> next(Micros now);
  // The kind of a split message; empty if the number is unknown.
  const char* kind_of(std::uint64_t message) const;
  void answered(const transport::PieceAck& ack, Micros now);
  // When the oldest unacknowledged probe times out; Micros::max() if there is none.
  Micros deadline() const;
  // Handles that timeout: treats the data in flight as lost, minimizes the window and backs off.
  // `silent_for` is the time since the peer's last message.
  void tick(Micros now, Micros silent_for = {});
  // Drops all messages that do not resume. Call it when the peer becomes unreachable.
  void drop_unresumable();
  // Drops all messages.
  void drop();
  // Drops the messages of one stream.
  void drop(Stream stream);

  bool is_waiting() const { return !control_.empty() || !schedule_.empty(); }
  bool is_waiting(Stream stream) const;
  // Whether the stream has queued data, or a split message that is not fully acknowledged.
  bool is_busy(Stream stream) const;
  // Whether the stream's backlog is so long that the caller should skip new events, and send their
  // result later.
  bool is_full(Stream stream) const;
  // The length above which a message is currently split.
  std::size_t whole_bytes_max() const;
  // The size up to which events should be batched. The receiver processes only complete messages,
  // so a larger batch would delay its first events.
  std::size_t portion_bytes() const { return std::max<std::size_t>(4 * window_, 4096); }
  // The estimated time to transmit `bytes`; 0 while the rate is unknown.
  Micros time_for(std::uint64_t bytes) const;
  std::size_t buffered() const { return buffered_; }

 private:
  struct Queue {
    std::deque<Whole> messages;
    std::deque<std::uint64_t> splitting;  // numbers of split messages; sent before `messages`
    std::size_t bytes = 0;                // of `messages`
    std::uint64_t start_tag = 0;

    bool empty() const { return messages.empty() && splitting.empty(); }
  };
  struct Split {
    Whole message;
    std::uint64_t acked = 0;  // length of the acknowledged prefix
    std::uint64_t sent = 0;
    std::uint64_t rewound_at_serial = 0;  // acks of earlier probes cannot show a new loss
  };
  struct Probe {
    std::uint64_t serial = 0;
    std::uint64_t message = 0;    // number of the piece's message; 0: an empty probe
    std::uint64_t end = 0;        // of the piece within its message
    std::uint64_t position = 0;   // `sent_` after this probe
    std::uint64_t in_flight = 0;  // bytes, including this probe
    Micros at{0};
    bool fills_window = false;
    bool samples_min_rtt = false;
  };

  struct Arrival {
    std::uint32_t came_at_millis = 0;
    std::uint64_t position = 0;
  };

  Queue& activate(Stream stream);
  std::size_t piece_bytes() const;
  std::uint64_t in_flight() const { return sent_ - acked_; }
  std::uint64_t unprobed() const { return sent_ - std::max(probed_, acked_); }
  bool is_probe_due() const;
  std::uint64_t window() const {
    if (measures_min_rtt_) return std::min(window_, window_min);
    return split_.empty() ? window_ : std::min(window_, validated_);
  }
  void age_in_flight(Micros now);
  transport::Piece make_probe(transport::Piece piece, Micros now);
  Next next_of_control();
  Next next_of_queues(Micros now);
  std::pair<Next, std::uint64_t> dequeue(Queue& queue, Micros now);
  void rewind(std::uint64_t message);
  void abandon_in_flight(std::size_t kept_bytes);
  // Estimates how long the probe was queued on its way to the peer.
  Micros queueing_delay(const Probe& probe, const transport::PieceAck& ack, Micros delay);
  std::uint64_t arrival_rate(Arrival last);
  void update_window(const Probe& probe, const transport::PieceAck& ack, Micros now);

  std::deque<Whole> control_;
  std::uint64_t control_ahead_ = 0;  // bytes by which control leads the other streams
  std::map<Stream, Queue> queues_;
  std::set<std::pair<std::uint64_t, Stream>> schedule_;  // nonempty queues, by start tag
  std::uint64_t virtual_time_ = 0;                       // start tag of the queue served last
  Stream next_own_stream_ = Stream{1} << 32;             // each long control message gets one
  std::map<std::uint64_t, Split> split_;                 // by number, until fully acknowledged
  std::size_t buffered_ = 0;

  std::uint64_t sent_ = 0;    // all bytes ever sent
  std::uint64_t acked_ = 0;   // acknowledged or presumed lost; at most `sent_`
  std::uint64_t probed_ = 0;  // `sent_` at the last probe
  std::deque<Probe> probes_;
  std::uint64_t last_serial_ = 0;

  static constexpr std::uint64_t window_min = 1024;
  static constexpr std::uint64_t window_initial = 8192;
  static constexpr std::uint64_t validated_initial = 2048;
  static constexpr Micros timeout_initial = std::chrono::seconds(2);

  std::uint64_t window_ = window_initial;
  std::uint64_t validated_ = validated_initial;  // limits the window while a message is split
  std::uint64_t rate_ = 0;                       // bytes per second; 0: unknown
  Micros min_rtt_ = Micros::max();               // max(): unknown
  std::optional<std::int32_t> base_delay_;  // minimum one-way delay in ms, plus the clock offset
  Arrival earlier_, latest_;                // of probes
  Micros min_rtt_at_{0};                    // when `min_rtt_` was last measured
  bool measures_min_rtt_ = false;           // the window is minimal until the link has drained
  Micros rate_at_{0};
  Micros timeout_ = timeout_initial;
  Micros aged_at_{0};
  Micros probed_at_{0};
  Micros acked_at_{0};
};

}  // namespace rejoin::node
