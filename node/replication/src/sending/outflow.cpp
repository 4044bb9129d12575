#include "sending/outflow.h"

#include <limits>
#include <utility>
#include <vector>

namespace rejoin::node {

using Micros = Outflow::Micros;

namespace {

// The tolerated queueing delay, and thus about the time that an urgent message waits.
constexpr Micros queueing_allowance_min = std::chrono::milliseconds(200);
// Without arrival times, the window grows with the delivery rate only up to this RTT.
constexpr Micros growth_delay_max = std::chrono::milliseconds(500);
// The highest rate sample stays valid for this long, because jitter lowers single samples.
constexpr Micros rate_lifetime = std::chrono::seconds(2);
// With fewer probes, half of the window would wait for the acknowledgement of the other half. A
// piece is at most the same fraction of the window, so that streams interleave.
constexpr std::uint64_t probes_per_window = 4;
constexpr std::uint64_t piece_bytes_min = 512;
constexpr std::uint64_t piece_bytes_max = 256u << 10;
constexpr std::uint64_t whole_bytes_min = 2304;  // shorter messages are never split
constexpr std::uint64_t window_bytes_max = 16u << 20;
// The largest factor by which one acknowledgement grows the window.
constexpr std::uint64_t window_growth_max = 8;
// The approximate overhead of a message that carries a piece.
constexpr std::uint64_t envelope_bytes = 90;
// While no probe is outstanding, data in flight is assumed to arrive at least at this rate.
constexpr std::int64_t assumed_bytes_per_second_min = 1000;
// A lightly used link is probed after this much time and data since the last probe.
constexpr Micros probe_interval = std::chrono::seconds(1);
constexpr std::uint64_t probe_interval_bytes = 4096;
// The route may change, and the minimum RTT may include this node's own queue.
constexpr Micros min_rtt_lifetime = std::chrono::seconds(10);
constexpr Micros ack_jitter = std::chrono::milliseconds(2);
constexpr Micros timeout_min = std::chrono::milliseconds(500);
constexpr Micros timeout_max = std::chrono::seconds(8);
// The bytes by which control may lead the other backlogged streams.
constexpr std::uint64_t control_ahead_max = 1024;
constexpr std::size_t queues_kept = 64;
// Two arrivals give a rate sample only if the time between them is within these bounds.
constexpr std::uint32_t arrival_span_millis_min = 20;
constexpr std::uint32_t arrival_span_millis_max = 1000;
constexpr std::size_t timeout_kept_bytes_max = 4096;
constexpr std::size_t stream_seconds_max = 8;  // of backlog, at the link's rate
constexpr std::size_t stream_bytes_min = 64u << 10;
constexpr std::size_t stream_bytes_max = 32u << 20;

// Jitter looks like queueing, and a long path has more of it.
Micros queueing_allowance(Micros round_trip) {
  return std::max(queueing_allowance_min, round_trip / 2);
}

std::uint64_t rate_for_same_window(std::uint64_t rate, Micros old_round_trip, Micros round_trip) {
  const auto with_allowance = [](Micros time) {
    return static_cast<std::uint64_t>((time + queueing_allowance(time)).count());
  };
  return rate * with_allowance(old_round_trip) / with_allowance(round_trip);
}

}  // namespace

// ---- Queueing ----

std::size_t Outflow::piece_bytes() const {
  return std::clamp(window() / probes_per_window, piece_bytes_min, piece_bytes_max);
}

std::size_t Outflow::whole_bytes_max() const { return std::max(piece_bytes(), whole_bytes_min); }

bool Outflow::is_probe_due() const { return unprobed() >= window() / probes_per_window; }

bool Outflow::passes(std::size_t bytes, Micros now) {
  age_in_flight(now);
  const bool is_window_fresh = now - acked_at_ < min_rtt_lifetime;
  const std::uint64_t room = is_window_fresh ? window() : std::min(window(), window_initial);
  if (is_waiting() || bytes > whole_bytes_max() || in_flight() >= room) return false;
  // A first probe at the end of a burst would measure the burst as the path's round-trip time.
  if (min_rtt_ == Micros::max() && is_probe_due()) return false;
  sent_ += bytes;
  return true;
}

void Outflow::add(Whole message) {
  const std::size_t size = message.bytes.size();
  buffered_ += size;
  if (message.stream == control && size <= whole_bytes_max()) {
    return control_.push_back(std::move(message));
  }
  if (message.stream == control) message.stream = next_own_stream_++;
  const Stream stream = message.stream;
  Queue& queue = activate(stream);
  queue.bytes += size;
  queue.messages.push_back(std::move(message));
}

// Schedules the stream's queue. The caller must add to it, because `schedule_` holds exactly the
// nonempty queues.
Outflow::Queue& Outflow::activate(Stream stream) {
  Queue& queue = queues_[stream];
  if (queue.empty()) {
    queue.start_tag = std::max(queue.start_tag, virtual_time_);
    schedule_.emplace(queue.start_tag, stream);
  }
  return queue;
}

bool Outflow::is_waiting(Stream stream) const {
  const auto queue = queues_.find(stream);
  return queue != queues_.end() && !queue->second.empty();
}

bool Outflow::is_busy(Stream stream) const {
  if (is_waiting(stream)) return true;
  return std::ranges::any_of(
      split_, [&](const auto& entry) { return entry.second.message.stream == stream; });
}

bool Outflow::is_full(Stream stream) const {
  const auto queue = queues_.find(stream);
  if (queue == queues_.end()) return false;
  return queue->second.bytes >
         std::clamp<std::size_t>(stream_seconds_max * rate_, stream_bytes_min, stream_bytes_max);
}

Micros Outflow::time_for(std::uint64_t bytes) const {
  if (rate_ == 0) return Micros{0};
  return Micros(static_cast<std::int64_t>(bytes * 1'000'000 / rate_));
}

// ---- Sending ----

void Outflow::age_in_flight(Micros now) {
  if (probes_.empty() && in_flight() > 0) {
    const std::int64_t passed =
        (now - aged_at_).count() *
        std::max(assumed_bytes_per_second_min, static_cast<std::int64_t>(rate_ / 2)) / 1'000'000;
    if (passed <= 0) return;
    acked_ += std::min(in_flight(), static_cast<std::uint64_t>(passed));
  }
  aged_at_ = now;
}

std::optional<Outflow::Next> Outflow::next(Micros now) {
  age_in_flight(now);
  if (is_waiting() && now - min_rtt_at_ >= min_rtt_lifetime && min_rtt_ != Micros::max())
    measures_min_rtt_ = true;
  if (measures_min_rtt_ && probes_.empty() && in_flight() <= window_min) return make_probe({}, now);
  const bool has_room = in_flight() < window();
  if (is_probe_due() ||
      (unprobed() >= probe_interval_bytes && now - probed_at_ >= probe_interval) ||
      (!has_room && is_waiting() && probes_.empty())) {
    return make_probe({}, now);
  }
  if (!has_room || !is_waiting()) return std::nullopt;
  if (schedule_.empty()) control_ahead_ = 0;
  const bool is_controls_turn =
      !control_.empty() && (schedule_.empty() || control_ahead_ < control_ahead_max);
  return is_controls_turn ? next_of_control() : next_of_queues(now);
}

transport::Piece Outflow::make_probe(transport::Piece piece, Micros now) {
  piece.serial = ++last_serial_;
  // A probe follows the message that exceeds the window. With a backlog of short messages, the link
  // therefore never drains to window_min, and waiting for that would never end the measurement.
  const bool is_nearly_drained = in_flight() <= (measures_min_rtt_ ? 2 * window_min : window_min);
  sent_ += piece.bytes.size() + envelope_bytes;
  probed_ = sent_;
  probed_at_ = now;
  probes_.push_back({.serial = piece.serial,
                     .message = piece.message,
                     .end = piece.offset + piece.bytes.size(),
                     .position = sent_,
                     .in_flight = in_flight(),
                     .at = now,
                     .fills_window = 2 * in_flight() >= window(),
                     .samples_min_rtt = is_nearly_drained});
  return piece;
}

Outflow::Next Outflow::next_of_control() {
  Whole message = std::move(control_.front());
  control_.pop_front();
  buffered_ -= message.bytes.size();
  sent_ += message.bytes.size();
  if (!schedule_.empty()) control_ahead_ += message.bytes.size();
  return message;
}

Outflow::Next Outflow::next_of_queues(Micros now) {
  const auto [start_tag, stream] = *schedule_.begin();
  schedule_.erase(schedule_.begin());
  virtual_time_ = start_tag;
  Queue& queue = queues_.at(stream);
  auto [taken, bytes] = dequeue(queue, now);
  queue.start_tag += bytes;
  control_ahead_ -= std::min(control_ahead_, bytes);
  if (!queue.empty()) {
    schedule_.emplace(queue.start_tag, stream);
  } else if (schedule_.empty()) {
    queues_.clear();
  } else if (queues_.size() > queues_kept) {
    std::erase_if(queues_, [&](const auto& entry) {
      return entry.second.empty() && entry.second.start_tag <= virtual_time_;
    });
  }
  return std::move(taken);
}

std::pair<Outflow::Next, std::uint64_t> Outflow::dequeue(Queue& queue, Micros now) {
  if (queue.splitting.empty()) {
    Whole message = std::move(queue.messages.front());
    queue.messages.pop_front();
    const std::uint64_t size = message.bytes.size();
    queue.bytes -= size;
    if (size <= whole_bytes_max()) {
      buffered_ -= size;
      sent_ += size;
      return {std::move(message), size};
    }
    queue.splitting.push_back(message.number);
    split_.emplace(message.number, Split{.message = std::move(message)});
  }
  const std::uint64_t number = queue.splitting.front();
  Split& split = split_.at(number);
  const std::uint64_t total = split.message.bytes.size();
  const std::uint64_t size = std::min<std::uint64_t>(piece_bytes(), total - split.sent);
  transport::Piece piece{.message = number,
                         .total_bytes = total,
                         .offset = split.sent,
                         .bytes = split.message.bytes.substr(split.sent, size)};
  split.sent += size;
  if (split.sent == total) queue.splitting.pop_front();
  return {make_probe(std::move(piece), now), size + envelope_bytes};
}

const char* Outflow::kind_of(std::uint64_t message) const {
  const auto split = split_.find(message);
  return split == split_.end() ? "" : split->second.message.kind;
}

// ---- Acknowledgements ----

void Outflow::rewind(std::uint64_t message) {
  const auto found = split_.find(message);
  if (found == split_.end()) return;
  Split& split = found->second;
  const bool is_queued = split.sent < split.message.bytes.size();
  split.sent = split.acked;
  split.rewound_at_serial = last_serial_ + 1;
  if (is_queued) return;
  const Stream stream = split.message.stream;
  Queue& queue = activate(stream);
  queue.splitting.push_front(message);
}

void Outflow::answered(const transport::PieceAck& ack, Micros now) {
  const auto probe = std::ranges::find(probes_, ack.serial, &Probe::serial);
  const bool is_late = probe == probes_.end();  // timed out, or reordered
  const auto found = split_.find(ack.message);
  if (found != split_.end()) {
    Split& split = found->second;
    const std::uint64_t total = split.message.bytes.size();
    if (ack.received >= total) {
      if (split.sent < total) {  // it is queued for retransmission
        Queue& queue = queues_.at(split.message.stream);
        std::erase(queue.splitting, ack.message);
        if (queue.empty()) schedule_.erase({queue.start_tag, split.message.stream});
      }
      buffered_ -= total;
      split_.erase(found);
    } else if (is_late || ack.serial < split.rewound_at_serial) {
      split.acked = std::max(split.acked, ack.received);
      split.sent = std::max(split.sent, split.acked);
    } else {
      // The prefix shrinks if the receiver has discarded the partial message.
      split.acked = ack.received;
      split.sent = std::max(split.sent, split.acked);
      if (ack.received < probe->end) rewind(ack.message);
    }
  }
  if (is_late) return;
  const Probe acked_probe = *probe;
  // The link preserves order, so earlier unacknowledged probes are lost.
  std::vector<std::uint64_t> lost;
  for (auto before = probes_.begin(); before != probe; ++before) {
    if (before->message != 0 && before->message != ack.message) lost.push_back(before->message);
  }
  probes_.erase(probes_.begin(), std::next(probe));
  update_window(acked_probe, ack, now);
  acked_ = std::max(acked_, acked_probe.position);
  for (const std::uint64_t message : lost) rewind(message);
}

Micros Outflow::queueing_delay(const Probe& probe, const transport::PieceAck& ack, Micros delay) {
  if (ack.came_at_millis == 0) return delay - min_rtt_;
  const auto sent_millis = static_cast<std::uint32_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(probe.at).count());
  const auto one_way_delay = static_cast<std::int32_t>(ack.came_at_millis - sent_millis);
  base_delay_ = std::min(base_delay_.value_or(one_way_delay), one_way_delay);
  return std::chrono::milliseconds(one_way_delay - *base_delay_);
}

// Late acknowledgements overstate the bytes in flight, and with them the rate sample. The rate
// between two recent arrivals is an upper bound for it. Returns max() if there is no such bound.
std::uint64_t Outflow::arrival_rate(Arrival last) {
  const std::uint32_t span = last.came_at_millis - earlier_.came_at_millis;
  const std::uint64_t bytes = last.position - earlier_.position;
  if (span >= 2 * arrival_span_millis_min) earlier_ = std::exchange(latest_, last);
  if (span < arrival_span_millis_min || span > arrival_span_millis_max) {
    return std::numeric_limits<std::uint64_t>::max();
  }
  return bytes * 1000 / span;
}

void Outflow::update_window(const Probe& probe, const transport::PieceAck& ack, Micros now) {
  const Micros delay = std::max(now - probe.at, Micros{1});
  timeout_ = std::clamp(4 * delay, timeout_min, timeout_max);
  if (probe.samples_min_rtt && std::exchange(measures_min_rtt_, false)) {
    // A much longer RTT suggests a new route, for which the window is not valid.
    if (delay > 2 * min_rtt_ + ack_jitter) {
      window_ = std::min(window_, window_initial);
      // The ack may also have queued behind the peer's data, which must not widen the window.
      rate_ = rate_for_same_window(rate_, min_rtt_, delay);
    }
    min_rtt_ = delay;
    base_delay_.reset();
    min_rtt_at_ = now;
  }
  min_rtt_ = std::min(min_rtt_, delay);
  acked_at_ = now;

  // All bytes in flight were delivered within `delay`, so the bandwidth is at least this.
  auto rate = probe.in_flight * 1'000'000 / static_cast<std::uint64_t>(delay.count());
  if (ack.came_at_millis != 0) {
    rate = std::min(rate, arrival_rate({ack.came_at_millis, probe.position}));
  }
  const bool rate_has_grown = 4 * rate > 5 * rate_;
  if (rate >= rate_ || (probe.fills_window && now - rate_at_ >= rate_lifetime)) {
    rate_ = std::max<std::uint64_t>(rate, 1);
    rate_at_ = now;
  }
  const auto bytes_in = [&](Micros time) {
    return rate_ * static_cast<std::uint64_t>(time.count()) / 1'000'000;
  };
  const Micros queueing_max = queueing_allowance(min_rtt_);
  const std::uint64_t target = bytes_in(min_rtt_ + queueing_max);
  const bool has_timestamp = ack.came_at_millis != 0;
  const Micros in_queue = queueing_delay(probe, ack, delay);
  const Micros excess_delay = in_queue - queueing_max;
  // On a link with jitter, the rate is limited by the window, and rises when the window does.
  const bool may_grow =
      has_timestamp ? in_queue <= queueing_max / 2 : rate_has_grown && delay <= growth_delay_max;
  if (has_timestamp && excess_delay > Micros{0}) {
    const std::uint64_t excess = std::min(bytes_in(excess_delay), probe.in_flight);
    window_ = std::clamp(probe.in_flight - excess, window_min, window_);
    // The link was saturated, so the rate was overestimated and would restore the old window.
    rate_ = std::max(rate, rate_ - rate_ / 8);
  } else if (target > window_) {
    window_ = std::min({target, window_growth_max * window_, window_bytes_max});
  } else if (probe.fills_window && rate_has_grown && may_grow) {
    window_ += probe.position - std::min(acked_, probe.position);
  } else if (probe.fills_window && excess_delay > Micros{0}) {
    window_ = std::max(target, window_min);
  }
  validated_ = excess_delay > Micros{0}
                   ? std::clamp(target, window_min, window_)
                   : std::clamp(std::max(target, validated_), window_min, window_);
}

// ---- Timeouts and outages ----

Micros Outflow::deadline() const {
  return probes_.empty() ? Micros::max() : probes_.front().at + timeout_;
}

void Outflow::tick(Micros now, Micros silent_for) {
  if (now < deadline()) return;
  abandon_in_flight(timeout_kept_bytes_max);
  window_ = window_min;
  timeout_ = std::min(2 * timeout_, std::max(timeout_max, silent_for / 2));
}

// Anti-entropy makes up for dropped messages. The acknowledgement may only be late, so this keeps
// the control queue, and the queue of each stream that has at most `kept_bytes`.
void Outflow::abandon_in_flight(std::size_t kept_bytes) {
  probes_.clear();
  acked_ = probed_ = sent_;
  std::erase_if(split_, [&](const auto& entry) {
    if (entry.second.message.resumes && entry.second.acked > 0) return false;
    std::erase(queues_[entry.second.message.stream].splitting, entry.first);
    buffered_ -= entry.second.message.bytes.size();
    return true;
  });
  for (auto& [stream, queue] : queues_) {
    if (queue.bytes <= kept_bytes) continue;
    buffered_ -= queue.bytes;
    queue.bytes = 0;
    queue.messages.clear();
  }
  std::erase_if(schedule_, [&](const auto& entry) { return queues_.at(entry.second).empty(); });
  for (auto& [number, split] : split_) {
    if (split.sent > split.acked) rewind(number);
  }
}

void Outflow::drop_unresumable() {
  for (const Whole& message : control_) buffered_ -= message.bytes.size();
  control_.clear();
  abandon_in_flight(0);
  window_ = std::min(window_, window_initial);
  validated_ = std::min(validated_, validated_initial);
  min_rtt_ = Micros::max();
  measures_min_rtt_ = false;
  timeout_ = timeout_initial;
}

void Outflow::drop(Stream stream) {
  std::erase_if(split_, [&](const auto& entry) {
    if (entry.second.message.stream != stream) return false;
    buffered_ -= entry.second.message.bytes.size();
    return true;
  });
  const auto found = queues_.find(stream);
  if (found == queues_.end()) return;
  Queue& queue = found->second;
  if (!queue.empty()) schedule_.erase({queue.start_tag, stream});
  buffered_ -= queue.bytes;
  queue.bytes = 0;
  queue.messages.clear();
  queue.splitting.clear();
}

void Outflow::drop() {
  drop_unresumable();
  split_.clear();
  queues_.clear();
  schedule_.clear();
  buffered_ = 0;
}

}  // namespace rejoin::node
