#include "sending/outflow.h"

#include <limits>
#include <utility>
#include <vector>

namespace rejoin::node {

using Micros = Outflow::Micros;

namespace {

// How long anything may queue on the way. What is sent next waits about as long.
constexpr Micros queueing_before_others_max = std::chrono::milliseconds(200);
// While answers come as soon as this, more under way is tried as long as more comes through.
constexpr Micros growth_delay_max = std::chrono::milliseconds(500);
// The most that came through counts for so long, since the delay wanders.
constexpr Micros rate_holds = std::chrono::seconds(2);
// A piece is at most so large a part of the window: others get their turn in between. Something is
// asked as often, or half of the window would wait for the answer to the other half.
constexpr std::uint64_t questions_per_window = 4;
constexpr std::uint64_t piece_bytes_min = 512;
constexpr std::uint64_t piece_bytes_max = 256u << 10;
constexpr std::uint64_t whole_bytes_min = 2304;  // of what is not worth cutting
constexpr std::uint64_t window_bytes_max = 16u << 20;
// A link that proved to be quick is trusted with so many times the window at once.
constexpr std::uint64_t window_leap = 8;
// Of a message that carries a piece: so much is not the piece, more or less.
constexpr std::uint64_t envelope_bytes = 90;
// While nobody waits nothing is asked: what was sent is taken to arrive at so many bytes a second.
constexpr std::int64_t trickle_bytes_per_second = 1000;
// Even where the window is wide and little of it used, something is asked so often.
constexpr Micros ask_after = std::chrono::seconds(1);
constexpr std::uint64_t ask_after_bytes = 4096;
// The link may be another one, or the quickest answer have queued behind what we sent ourselves.
constexpr Micros probe_after = std::chrono::seconds(10);
constexpr Micros answer_jitter = std::chrono::milliseconds(2);
constexpr Micros patience_min = std::chrono::milliseconds(500);
constexpr Micros patience_max = std::chrono::seconds(8);
// By which control may be ahead of what waits beside it.
constexpr std::uint64_t control_ahead_max = 1024;
constexpr std::size_t queues_kept = 64;
// Milliseconds: the arrivals of two questions by which a rate is measured.
constexpr std::uint32_t arrivals_apart = 20;
constexpr std::uint32_t arrivals_together = 1000;
constexpr std::size_t little_bytes = 4096;
constexpr std::size_t stream_seconds_max = 8;  // may wait, of what the link carries
constexpr std::size_t stream_bytes_min = 64u << 10;
constexpr std::size_t stream_bytes_max = 32u << 20;

// Jitter looks like queueing, and a long path has more of it.
Micros queueing_allowance(Micros round_trip) {
  return std::max(queueing_before_others_max, round_trip / 2);
}

std::uint64_t rate_for_same_window(std::uint64_t rate, Micros old_round_trip, Micros round_trip) {
  const auto with_allowance = [](Micros time) {
    return static_cast<std::uint64_t>((time + queueing_allowance(time)).count());
  };
  return rate * with_allowance(old_round_trip) / with_allowance(round_trip);
}

}  // namespace

// ---- What waits ----

std::size_t Outflow::piece_bytes() const {
  return std::clamp(window() / questions_per_window, piece_bytes_min, piece_bytes_max);
}

std::size_t Outflow::whole_bytes_max() const { return std::max(piece_bytes(), whole_bytes_min); }

bool Outflow::is_probe_due() const { return unasked() >= window() / questions_per_window; }

bool Outflow::passes(std::size_t bytes, Micros now) {
  refresh(now);
  const bool is_known = now - answered_at_ < probe_after;
  const std::uint64_t room = is_known ? window() : std::min(window(), window_first);
  if (is_waiting() || bytes > whole_bytes_max() || under_way() >= room) return false;
  // A first probe at the end of a burst would measure the burst as the path's round-trip time.
  if (quickest_ == Micros::max() && is_probe_due()) return false;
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
  Queue& queue = queue_with_turn(stream);
  queue.bytes += size;
  queue.messages.push_back(std::move(message));
}

// For something to be put into it.
Outflow::Queue& Outflow::queue_with_turn(Stream stream) {
  Queue& queue = queues_[stream];
  if (queue.empty()) {
    queue.turn = std::max(queue.turn, turn_);
    turns_.emplace(queue.turn, stream);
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
      long_, [&](const auto& entry) { return entry.second.message.stream == stream; });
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

// ---- What leaves ----

void Outflow::refresh(Micros now) {
  if (questions_.empty() && under_way() > 0) {
    const std::int64_t passed =
        (now - refreshed_at_).count() *
        std::max(trickle_bytes_per_second, static_cast<std::int64_t>(rate_ / 2)) / 1'000'000;
    if (passed <= 0) return;
    arrived_ += std::min(under_way(), static_cast<std::uint64_t>(passed));
  }
  refreshed_at_ = now;
}

std::optional<Outflow::Next> Outflow::next(Micros now) {
  refresh(now);
  if (is_waiting() && now - probed_at_ >= probe_after && quickest_ != Micros::max()) probes_ = true;
  if (probes_ && questions_.empty() && under_way() <= window_min) return ask({}, now);
  const bool has_room = under_way() < window();
  if (is_probe_due() ||
      (unasked() >= ask_after_bytes && now - asked_at_ >= ask_after) ||
      (!has_room && is_waiting() && questions_.empty())) {
    return ask({}, now);
  }
  if (!has_room || !is_waiting()) return std::nullopt;
  if (turns_.empty()) control_ahead_ = 0;
  const bool is_controls_turn =
      !control_.empty() && (turns_.empty() || control_ahead_ < control_ahead_max);
  return is_controls_turn ? next_of_control() : next_of_queues(now);
}

// Asks whether all that was sent before has arrived.
transport::Piece Outflow::ask(transport::Piece piece, Micros now) {
  piece.serial = ++last_serial_;
  // A probe follows the message that exceeds the window. With a backlog of short messages, the link
  // therefore never drains to window_min, and waiting for that would never end the measurement.
  const bool has_little_under_way = under_way() <= (probes_ ? 2 * window_min : window_min);
  sent_ += piece.bytes.size() + envelope_bytes;
  asked_ = sent_;
  asked_at_ = now;
  questions_.push_back({.serial = piece.serial,
                        .message = piece.message,
                        .end = piece.offset + piece.bytes.size(),
                        .position = sent_,
                        .under_way = under_way(),
                        .at = now,
                        .fills_window = 2 * under_way() >= window(),
                        .probes = has_little_under_way});
  return piece;
}

Outflow::Next Outflow::next_of_control() {
  Whole message = std::move(control_.front());
  control_.pop_front();
  buffered_ -= message.bytes.size();
  sent_ += message.bytes.size();
  if (!turns_.empty()) control_ahead_ += message.bytes.size();
  return message;
}

Outflow::Next Outflow::next_of_queues(Micros now) {
  const auto [turn, stream] = *turns_.begin();
  turns_.erase(turns_.begin());
  turn_ = turn;
  Queue& queue = queues_.at(stream);
  auto [taken, bytes] = taken_from(queue, now);
  queue.turn += bytes;
  control_ahead_ -= std::min(control_ahead_, bytes);
  if (!queue.empty()) {
    turns_.emplace(queue.turn, stream);
  } else if (turns_.empty()) {
    queues_.clear();
  } else if (queues_.size() > queues_kept) {
    std::erase_if(queues_, [&](const auto& entry) {
      return entry.second.empty() && entry.second.turn <= turn_;
    });
  }
  return std::move(taken);
}

std::pair<Outflow::Next, std::uint64_t> Outflow::taken_from(Queue& queue, Micros now) {
  if (queue.cut.empty()) {
    Whole message = std::move(queue.messages.front());
    queue.messages.pop_front();
    const std::uint64_t size = message.bytes.size();
    queue.bytes -= size;
    if (size <= whole_bytes_max()) {
      buffered_ -= size;
      sent_ += size;
      return {std::move(message), size};
    }
    queue.cut.push_back(message.number);
    long_.emplace(message.number, Long{.message = std::move(message)});
  }
  const std::uint64_t number = queue.cut.front();
  Long& crossing = long_.at(number);
  const std::uint64_t total = crossing.message.bytes.size();
  const std::uint64_t size = std::min<std::uint64_t>(piece_bytes(), total - crossing.sent);
  transport::Piece piece{.message = number,
                         .total_bytes = total,
                         .offset = crossing.sent,
                         .bytes = crossing.message.bytes.substr(crossing.sent, size)};
  crossing.sent += size;
  if (crossing.sent == total) queue.cut.pop_front();
  return {ask(std::move(piece), now), size + envelope_bytes};
}

const char* Outflow::kind_of(std::uint64_t message) const {
  const auto crossing = long_.find(message);
  return crossing == long_.end() ? "" : crossing->second.message.kind;
}

// ---- What has arrived ----

void Outflow::go_back(std::uint64_t message) {
  const auto found = long_.find(message);
  if (found == long_.end()) return;
  Long& crossing = found->second;
  const bool waits = crossing.sent < crossing.message.bytes.size();
  crossing.sent = crossing.arrived;
  crossing.since = last_serial_ + 1;
  if (waits) return;
  const Stream stream = crossing.message.stream;
  Queue& queue = queue_with_turn(stream);
  queue.cut.push_front(message);
}

void Outflow::answered(const transport::PieceAck& answer, Micros now) {
  const auto question = std::ranges::find(questions_, answer.serial, &Question::serial);
  const bool is_late = question == questions_.end();  // given up, or overtaken
  const auto found = long_.find(answer.message);
  if (found != long_.end()) {
    Long& crossing = found->second;
    const std::uint64_t total = crossing.message.bytes.size();
    if (answer.received >= total) {
      if (crossing.sent < total) {  // it was to be sent again
        Queue& queue = queues_.at(crossing.message.stream);
        std::erase(queue.cut, answer.message);
        if (queue.empty()) turns_.erase({queue.turn, crossing.message.stream});
      }
      buffered_ -= total;
      long_.erase(found);
    } else if (is_late || answer.serial < crossing.since) {
      crossing.arrived = std::max(crossing.arrived, answer.received);
      crossing.sent = std::max(crossing.sent, crossing.arrived);
    } else {
      // Less than before when the receiver has given it up meanwhile.
      crossing.arrived = answer.received;
      crossing.sent = std::max(crossing.sent, crossing.arrived);
      if (answer.received < question->end) go_back(answer.message);
    }
  }
  if (is_late) return;
  const Question asked = *question;
  // The link keeps the order: what was asked before is lost.
  std::vector<std::uint64_t> lost;
  for (auto before = questions_.begin(); before != question; ++before) {
    if (before->message != 0 && before->message != answer.message) lost.push_back(before->message);
  }
  questions_.erase(questions_.begin(), std::next(question));
  adjust(asked, answer, now);
  arrived_ = std::max(arrived_, asked.position);
  for (const std::uint64_t message : lost) go_back(message);
}

Micros Outflow::queued(const Question& question, const transport::PieceAck& answer, Micros delay) {
  if (answer.came_at_millis == 0) return delay - quickest_;
  const auto asked = static_cast<std::uint32_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(question.at).count());
  const auto way = static_cast<std::int32_t>(answer.came_at_millis - asked);
  way_ = std::min(way_.value_or(way), way);
  return std::chrono::milliseconds(way - *way_);
}

// Some of what counted as under way may have arrived, and its answers been late: then no more came
// through than between this question and one that came a little earlier.
std::uint64_t Outflow::rate_of_arrival(Arrival last) {
  const std::uint32_t since = last.came_at_millis - earlier_.came_at_millis;
  const std::uint64_t bytes = last.position - earlier_.position;
  if (since >= 2 * arrivals_apart) earlier_ = std::exchange(latest_, last);
  if (since < arrivals_apart || since > arrivals_together) {
    return std::numeric_limits<std::uint64_t>::max();
  }
  return bytes * 1000 / since;
}

void Outflow::adjust(const Question& question, const transport::PieceAck& answer, Micros now) {
  const Micros delay = std::max(now - question.at, Micros{1});
  patience_ = std::clamp(4 * delay, patience_min, patience_max);
  if (question.probes && std::exchange(probes_, false)) {
    // Much slower than before: what is known of the link is of another one.
    if (delay > 2 * quickest_ + answer_jitter) {
      window_ = std::min(window_, window_first);
      // The answer may also have queued behind the peer's data, which must not widen the window.
      rate_ = rate_for_same_window(rate_, quickest_, delay);
    }
    quickest_ = delay;
    way_.reset();
    probed_at_ = now;
  }
  quickest_ = std::min(quickest_, delay);
  answered_at_ = now;

  // All that was under way has come through since, so the link carries so much at least.
  auto rate = question.under_way * 1'000'000 / static_cast<std::uint64_t>(delay.count());
  if (answer.came_at_millis != 0) {
    rate = std::min(rate, rate_of_arrival({answer.came_at_millis, question.position}));
  }
  const bool more_came_through = 4 * rate > 5 * rate_;
  if (rate >= rate_ || (question.fills_window && now - rated_at_ >= rate_holds)) {
    rate_ = std::max<std::uint64_t>(rate, 1);
    rated_at_ = now;
  }
  const auto carried_in = [&](Micros time) {
    return rate_ * static_cast<std::uint64_t>(time.count()) / 1'000'000;
  };
  const Micros queueing_max = queueing_allowance(quickest_);
  const std::uint64_t fits = carried_in(quickest_ + queueing_max);
  const bool is_way_known = answer.came_at_millis != 0;
  const Micros in_queue = queued(question, answer, delay);
  const Micros too_long = in_queue - queueing_max;  // by so much
  // The delay wanders by itself: the more was under way, the more came through.
  const bool may_grow = is_way_known ? in_queue <= queueing_max / 2
                                     : more_came_through && delay <= growth_delay_max;
  if (is_way_known && too_long > Micros{0}) {
    const std::uint64_t excess = std::min(carried_in(too_long), question.under_way);
    window_ = std::clamp(question.under_way - excess, window_min, window_);
    // The link was full, so it carries less than it seemed to: the window would leap back.
    rate_ = std::max(rate, rate_ - rate_ / 8);
  } else if (fits > window_) {
    window_ = std::min({fits, window_leap * window_, window_bytes_max});
  } else if (question.fills_window && more_came_through && may_grow) {
    window_ += question.position - std::min(arrived_, question.position);
  } else if (question.fills_window && too_long > Micros{0}) {
    window_ = std::max(fits, window_min);
  }
  proven_ = too_long > Micros{0} ? std::clamp(fits, window_min, window_)
                                 : std::clamp(std::max(fits, proven_), window_min, window_);
}

// ---- Silence ----

Micros Outflow::deadline() const {
  return questions_.empty() ? Micros::max() : questions_.front().at + patience_;
}

void Outflow::tick(Micros now, Micros silent_for) {
  if (now < deadline()) return;
  lose_all(little_bytes);
  window_ = window_min;
  patience_ = std::min(2 * patience_, std::max(patience_max, silent_for / 2));
}

// What is dropped the next exchange brings, as it is by then. The answer may only be late: so
// control stays, which has our own answers, and what waits in a stream if it is no more than
// `kept_bytes`.
void Outflow::lose_all(std::size_t kept_bytes) {
  questions_.clear();
  arrived_ = asked_ = sent_;
  std::erase_if(long_, [&](const auto& entry) {
    if (entry.second.message.goes_on && entry.second.arrived > 0) return false;
    std::erase(queues_[entry.second.message.stream].cut, entry.first);
    buffered_ -= entry.second.message.bytes.size();
    return true;
  });
  for (auto& [stream, queue] : queues_) {
    if (queue.bytes <= kept_bytes) continue;
    buffered_ -= queue.bytes;
    queue.bytes = 0;
    queue.messages.clear();
  }
  std::erase_if(turns_, [&](const auto& turn) { return queues_.at(turn.second).empty(); });
  for (auto& [number, crossing] : long_) {
    if (crossing.sent > crossing.arrived) go_back(number);
  }
}

void Outflow::cut() {
  for (const Whole& message : control_) buffered_ -= message.bytes.size();
  control_.clear();
  lose_all(0);
  window_ = std::min(window_, window_first);
  proven_ = std::min(proven_, proven_first);
  quickest_ = Micros::max();
  probes_ = false;
  patience_ = patience_first;
}

void Outflow::drop(Stream stream) {
  std::erase_if(long_, [&](const auto& entry) {
    if (entry.second.message.stream != stream) return false;
    buffered_ -= entry.second.message.bytes.size();
    return true;
  });
  const auto found = queues_.find(stream);
  if (found == queues_.end()) return;
  Queue& queue = found->second;
  if (!queue.empty()) turns_.erase({queue.turn, stream});
  buffered_ -= queue.bytes;
  queue.bytes = 0;
  queue.messages.clear();
  queue.cut.clear();
}

void Outflow::drop() {
  cut();
  long_.clear();
  queues_.clear();
  turns_.clear();
  buffered_ = 0;
}

}  // namespace rejoin::node
