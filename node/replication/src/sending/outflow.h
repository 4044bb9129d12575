// What goes to one peer, so that nothing large holds up what is small and new in another stream.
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

#include "rejoin/transport/message.h"

namespace rejoin::node {

// What was handed to the transport can be overtaken no more. So only little is under way at any
// time, and the rest waits here:
//
// - The window, in bytes, is what the link carries in the time of its quickest answer and a little
//   more, as in BBR (Cardwell and others, 2016). A question is a Piece; its answer says that all
//   before it has arrived, too, or is lost, and so how much came through in this time.
// - An answer may itself wait behind what the peer sends. So it says when the question came: what
//   that varies by is the queue on the way there, as in LEDBAT (RFC 6817), and if that is too long
//   the window shrinks by as much. Without it each side would take the other's queue for the length
//   of the link, and make its own longer.
// - What is longer than a part of the window crosses in pieces, which go on where they were cut.
// - Streams take turns by bytes (start-time fair queueing; Goyal, Vin and Cheng, 1996): one that
//   was silent is next, however much waits in others. Within a stream the order stays.
//
// On a quick link the window is wide, and all this is a look at a few numbers a message.
class Outflow {
 public:
  using Micros = std::chrono::microseconds;
  using Stream = std::uint64_t;
  // What keeps the others going: goes first, until it takes half of the link.
  static constexpr Stream control = 0;

  struct Whole {
    Stream stream = control;
    std::string bytes;
    const char* kind = "";
    std::uint64_t number = 0;  // unique in this process
    // After a silence, if a part of it has arrived. All else can be said shorter by then.
    bool goes_on = false;
  };
  using Next = std::variant<Whole, transport::Piece>;

  // True when a message may leave at once; it then counts as sent. False: add() it.
  bool passes(std::size_t bytes, Micros now);
  void add(Whole message);
  // What is to leave now; nothing when nothing waits, or enough is under way.
  std::optional<Next> next(Micros now);
  // Of which kind a long message is that has begun to cross.
  const char* kind_of(std::uint64_t message) const;
  void answered(const transport::PieceAck& answer, Micros now);
  // When next() or tick() has something to do, whatever comes; Micros::max() when never.
  Micros deadline() const;
  // Gives up on answers that are overdue.
  void tick(Micros now, Micros silent_for = {});
  // The peer is silent: what is not to go on later is dropped.
  void cut();
  // It was silent for long: all.
  void drop();
  // Nothing of this stream is needed any more.
  void drop(Stream stream);

  bool is_waiting() const { return !control_.empty() || !turns_.empty(); }
  bool is_waiting(Stream stream) const;
  // Whether anything of the stream waits, or is a long message that has not arrived.
  bool is_busy(Stream stream) const;
  // So much waits in the stream that it is better to send later what has become of it by then.
  bool is_full(Stream stream) const;
  // The longest message that is not cut now.
  std::size_t whole_bytes_max() const;
  // What is put into one message takes effect at once: so much of it arrives soon.
  std::size_t portion_bytes() const { return std::max<std::size_t>(4 * window_, 4096); }
  // How long so many bytes take, as far as is known.
  Micros time_for(std::uint64_t bytes) const;
  std::size_t buffered() const { return buffered_; }

 private:
  struct Queue {
    std::deque<Whole> messages;
    std::deque<std::uint64_t> cut;  // long ones, by number, that go before these
    std::size_t bytes = 0;
    std::uint64_t turn = 0;

    bool empty() const { return messages.empty() && cut.empty(); }
  };
  struct Long {
    Whole message;
    std::uint64_t arrived = 0;  // without a gap
    std::uint64_t sent = 0;
    std::uint64_t since = 0;  // what answers to earlier questions say of gaps is old
  };
  struct Question {
    std::uint64_t serial = 0;
    std::uint64_t message = 0;    // whose piece it is; 0: none
    std::uint64_t end = 0;        // of the piece
    std::uint64_t position = 0;   // bytes sent before the answer is due
    std::uint64_t under_way = 0;  // of them
    Micros at{0};
    bool fills_window = false;
    bool probes = false;
  };

  struct Arrival {
    std::uint32_t came_at_millis = 0;
    std::uint64_t position = 0;
  };

  Queue& queue_with_turn(Stream stream);
  std::size_t piece_bytes() const;
  std::uint64_t under_way() const { return sent_ - arrived_; }
  std::uint64_t unasked() const { return sent_ - std::max(asked_, arrived_); }
  bool is_probe_due() const;
  std::uint64_t window() const {
    if (probes_) return std::min(window_, window_min);
    return long_.empty() ? window_ : std::min(window_, proven_);
  }
  void refresh(Micros now);
  transport::Piece ask(transport::Piece piece, Micros now);
  Next next_of_control();
  Next next_of_queues(Micros now);
  std::pair<Next, std::uint64_t> taken_from(Queue& queue, Micros now);
  void go_back(std::uint64_t message);
  void lose_all(std::size_t kept_bytes);
  // How long a question queued on its way, as far as is known.
  Micros queued(const Question& question, const transport::PieceAck& answer, Micros delay);
  std::uint64_t rate_of_arrival(Arrival last);
  void adjust(const Question& question, const transport::PieceAck& answer, Micros now);

  std::deque<Whole> control_;
  std::uint64_t control_ahead_ = 0;  // bytes, of what others sent meanwhile
  std::map<Stream, Queue> queues_;
  std::set<std::pair<std::uint64_t, Stream>> turns_;  // of queues that are not empty
  std::uint64_t turn_ = 0;                            // the last one that was taken
  Stream next_own_stream_ = Stream{1} << 32;          // for long ones that need no order
  std::map<std::uint64_t, Long> long_;                // by number: those that have begun to cross
  std::size_t buffered_ = 0;

  std::uint64_t sent_ = 0;     // bytes in all
  std::uint64_t arrived_ = 0;  // or lost
  std::uint64_t asked_ = 0;    // `sent_` at the last question
  std::deque<Question> questions_;
  std::uint64_t last_serial_ = 0;

  static constexpr std::uint64_t window_min = 1024;
  static constexpr std::uint64_t window_first = 8192;
  static constexpr std::uint64_t proven_first = 2048;
  static constexpr Micros patience_first = std::chrono::seconds(2);

  std::uint64_t window_ = window_first;
  std::uint64_t proven_ = proven_first;  // what is long keeps to that much of the window
  std::uint64_t rate_ = 0;               // bytes a second; 0: not known
  Micros quickest_ = Micros::max();      // answer
  std::optional<std::int32_t> way_;      // the shortest there, in ms, but for how the clocks differ
  Arrival earlier_, latest_;             // of questions
  Micros probed_at_{0};                  // when that was last seen with next to nothing under way
  bool probes_ = false;
  Micros rated_at_{0};
  Micros patience_ = patience_first;
  Micros refreshed_at_{0};
  Micros asked_at_{0};
  Micros answered_at_{0};
};

}  // namespace rejoin::node
