// One direction of a link that carries so many bytes a second, in order, and what crosses it.
#include "sending/outflow.h"

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "sending/inflow.h"

namespace rejoin::node {
namespace outflow_test {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t piece_envelope_bytes = 90;

class OutflowLink {
 public:
  explicit OutflowLink(std::uint64_t bytes_per_second, microseconds delay = milliseconds(10))
      : bytes_per_second_(bytes_per_second), delay_(delay) {}

  void send(Outflow::Stream stream, const std::string& name, std::size_t bytes) {
    send_in_burst(stream, name, bytes);
    leave();
  }
  // Sender offers all messages of one step before it takes probes. send() ends the burst.
  void send_in_burst(Outflow::Stream stream, const std::string& name, std::size_t bytes) {
    std::string content = name;
    content.resize(std::max(bytes, name.size()), '.');
    sent_at_[name] = now;
    if (out.passes(content.size(), now)) {
      cross(Outflow::Whole{stream, std::move(content), "whole"});
    } else {
      out.add({stream, std::move(content), "whole", ++last_number_, true});
    }
  }

  void run_for(microseconds span) {
    const microseconds end = now + span;
    while (step(end)) continue;
  }
  // False when it does not come about within the time.
  bool run_until(const std::function<bool()>& condition, microseconds within) {
    const microseconds end = now + within;
    while (!condition()) {
      if (!step(end)) return false;
    }
    return true;
  }

  // What is under way is lost, both ways, and so is what comes until mend().
  void drop_unresumable() {
    is_cut_ = true;
    arrivals_.clear();
  }
  void mend() {
    is_cut_ = false;
    leave();
  }

  // How long a message took; negative: it has not arrived.
  microseconds took(const std::string& name) const {
    const auto arrived = arrived_at_.find(name);
    return arrived == arrived_at_.end() ? microseconds(-1) : arrived->second - sent_at_.at(name);
  }
  std::size_t length(const std::string& name) const { return lengths_.at(name); }

  Outflow out;
  microseconds jitter{0};        // by which the delay wanders, each way
  microseconds answers_wait{0};  // behind what the other side sends
  microseconds now = seconds(100);
  std::uint64_t bytes_sent = 0;
  std::uint64_t pieces_sent = 0;
  std::vector<std::string> order;

 private:
  static std::string name_of(const std::string& content) {
    return content.substr(0, content.find('.'));
  }

  void cross(Outflow::Next next) {
    const auto* whole = std::get_if<Outflow::Whole>(&next);
    const auto* piece = std::get_if<transport::Piece>(&next);
    const std::size_t size =
        whole ? whole->bytes.size() : piece->bytes.size() + piece_envelope_bytes;
    bytes_sent += size;
    pieces_sent += piece != nullptr;
    if (is_cut_) return;
    free_at_ = std::max(free_at_, now) + microseconds(size * 1'000'000 / bytes_per_second_);
    there_at_ = std::max(there_at_, free_at_ + delay());
    arrivals_.emplace_back(there_at_, [this, next = std::move(next)]() mutable {
      if (auto* whole_here = std::get_if<Outflow::Whole>(&next)) return arrive(whole_here->bytes);
      auto taken = in_.take(std::get<transport::Piece>(std::move(next)), 100u << 20, now);
      if (taken.message) arrive(*taken.message);
      back_at_ = std::max(back_at_, now + delay() + answers_wait);
      arrivals_.emplace_back(back_at_, [this, answer = taken.answer] {
        out.answered(answer, now);
        leave();
      });
    });
  }

  microseconds delay() {
    dice_ = dice_ * 6364136223846793005u + 1442695040888963407u;
    return delay_ + jitter * static_cast<std::int64_t>(dice_ >> 54) / 1024;
  }

  void arrive(const std::string& content) {
    const std::string name = name_of(content);
    EXPECT_FALSE(arrived_at_.contains(name)) << name << " came twice";
    arrived_at_[name] = now;
    lengths_[name] = content.size();
    order.push_back(name);
  }

  void leave() {
    while (auto next = out.next(now)) cross(*std::move(next));
  }

  bool step(microseconds end) {
    const auto first =
        std::ranges::min_element(arrivals_, {}, [](const auto& a) { return a.first; });
    microseconds next = std::min(end, out.deadline());
    if (first != arrivals_.end()) next = std::min(next, first->first);
    now = std::max(now, next);
    if (first != arrivals_.end() && first->first <= now) {
      const auto action = std::move(first->second);
      arrivals_.erase(first);
      action();
    } else if (out.deadline() <= now) {
      out.tick(now);
      leave();
    } else {
      return false;
    }
    return true;
  }

  std::uint64_t bytes_per_second_;
  microseconds delay_;
  bool is_cut_ = false;
  microseconds free_at_{0}, there_at_{0}, back_at_{0};
  std::uint64_t dice_ = 1;
  std::deque<std::pair<microseconds, std::function<void()>>> arrivals_;
  Inflow in_;
  std::uint64_t last_number_ = 0;
  std::map<std::string, microseconds> sent_at_, arrived_at_;
  std::map<std::string, std::size_t> lengths_;
};

TEST(Outflow, what_is_small_overtakes_what_is_large_on_links_of_any_thinness) {
  struct Case {
    std::uint64_t bytes_per_second;
    std::size_t large;
    microseconds small_within;
  };
  for (const Case& link :
       {Case{1'000, 60'000, milliseconds(3'500)}, Case{8'000, 1'000'000, milliseconds(1'000)},
        Case{100'000, 1'000'000, milliseconds(400)},
        Case{10'000'000, 50'000'000, milliseconds(250)}}) {
    OutflowLink w(link.bytes_per_second);
    w.send(1, "large", link.large);
    microseconds slowest{0};
    for (int i = 0; w.took("large") < microseconds(0); ++i) {
      const std::string name = "small" + std::to_string(i);
      w.run_for(milliseconds(300));
      w.send(2, name, 200);
      ASSERT_TRUE(w.run_until([&] { return w.took(name) >= microseconds(0); }, seconds(20)));
      slowest = std::max(slowest, w.took(name));
    }
    EXPECT_LT(slowest, link.small_within) << link.bytes_per_second << " bytes a second";
    EXPECT_EQ(w.length("large"), link.large);
    // The link was used: what else crossed it took little.
    const auto alone = link.large * 1'000'000 / link.bytes_per_second;
    EXPECT_LT(w.took("large"), microseconds(alone + alone / 2) + milliseconds(500))
        << link.bytes_per_second << " bytes a second";
  }
}

TEST(Outflow, a_long_message_goes_on_where_it_was_cut) {
  OutflowLink w(20'000);
  const std::size_t large = 400'000;
  w.send(1, "large", large);
  for (int cuts = 0; cuts < 10; ++cuts) {
    w.run_for(seconds(1));
    w.drop_unresumable();
    w.run_for(seconds(cuts));
    if (cuts % 2 == 0) w.out.drop_unresumable();  // it was noticed
    w.mend();
  }
  ASSERT_TRUE(w.run_until([&] { return w.took("large") >= microseconds(0); }, seconds(60)));
  EXPECT_LT(w.bytes_sent, large + large / 2);
  w.run_for(seconds(1));  // the last answer
  EXPECT_EQ(w.out.buffered(), 0u);
}

TEST(Outflow, what_waits_is_not_lost_because_an_answer_is_late) {
  OutflowLink w(8'000);
  w.send(1, "large", 100'000);
  for (int i = 0; i < 10; ++i) {
    w.answers_wait = milliseconds(i % 2 == 0 ? 0 : 900);
    w.run_for(seconds(1));
    const std::string name = "small" + std::to_string(i);
    w.send(2, name, 200);
    EXPECT_TRUE(w.run_until([&] { return w.took(name) >= microseconds(0); }, seconds(3))) << name;
  }
}

TEST(Outflow, within_a_stream_the_order_stays) {
  OutflowLink w(8'000);
  w.send(1, "a", 300);
  w.send(1, "b", 20'000);
  w.send(1, "c", 300);
  w.send(1, "d", 5'000);
  w.send(1, "e", 100);
  ASSERT_TRUE(w.run_until([&] { return w.order.size() == 5; }, seconds(60)));
  EXPECT_EQ(w.order, (std::vector<std::string>{"a", "b", "c", "d", "e"}));
}

TEST(Outflow, a_stream_that_was_silent_is_next_however_much_waits_in_others) {
  OutflowLink w(8'000);
  for (int i = 0; i < 1'000; ++i) w.send(1, "old" + std::to_string(i), 250);
  w.run_for(seconds(5));
  w.send(2, "new", 250);
  ASSERT_TRUE(w.run_until([&] { return w.took("new") >= microseconds(0); }, seconds(2)));
  EXPECT_LT(w.took("new"), milliseconds(500));
}

TEST(Outflow, what_keeps_others_going_leaves_them_half_of_the_link) {
  OutflowLink w(8'000);
  w.send(1, "large", 40'000);
  for (int i = 0; w.took("large") < microseconds(0); ++i) {
    ASSERT_LT(i, 1'000);
    for (int n = 0; n < 10; ++n) {  // more than the link carries
      w.send(Outflow::control, "talk" + std::to_string(i) + "-" + std::to_string(n), 150);
    }
    w.run_for(milliseconds(100));
  }
  EXPECT_LT(w.took("large"), seconds(15));
}

TEST(Outflow, a_quick_link_is_filled_after_a_few_round_trips_with_few_pieces) {
  OutflowLink w(1'000'000'000, microseconds(50));
  w.send(1, "first", 1'000'000);
  ASSERT_TRUE(w.run_until([&] { return w.took("first") >= microseconds(0); }, seconds(1)));
  EXPECT_LT(w.took("first"), milliseconds(4));
  w.pieces_sent = 0;
  w.send(1, "second", 1'000'000);
  ASSERT_TRUE(w.run_until([&] { return w.took("second") >= microseconds(0); }, seconds(1)));
  EXPECT_LT(w.took("second"), microseconds(1'500));
  EXPECT_LT(w.pieces_sent, 20u);
}

TEST(Outflow, a_delay_that_wanders_by_itself_keeps_nothing_waiting) {
  OutflowLink w(1'000'000, milliseconds(20));
  w.jitter = milliseconds(140);
  microseconds slowest{0};
  for (int i = 0; i < 1'000; ++i) {
    w.send(1, "a" + std::to_string(i), 200);
    w.run_for(milliseconds(10));
  }
  w.run_for(seconds(1));
  for (int i = 200; i < 1'000; ++i) slowest = std::max(slowest, w.took("a" + std::to_string(i)));
  EXPECT_LT(slowest, milliseconds(170));
}

TEST(Outflow, the_jitter_of_a_long_path_does_not_close_the_window) {
  OutflowLink w(1'000'000, milliseconds(500));
  w.jitter = milliseconds(450);
  w.send(1, "large", 2'000'000);
  EXPECT_TRUE(w.run_until([&] { return w.took("large") > microseconds(0); }, seconds(90)));
}

TEST(Outflow, a_link_that_became_thin_while_nothing_was_sent_is_not_flooded) {
  OutflowLink quick(100'000'000, microseconds(200));
  quick.send(1, "large", 10'000'000);
  ASSERT_TRUE(quick.run_until([&] { return quick.took("large") >= microseconds(0); }, seconds(5)));
  OutflowLink w(8'000);
  w.out = quick.out;
  w.now = quick.now + seconds(60);
  w.send(1, "large", 100'000);
  w.run_for(seconds(1));
  w.send(2, "small", 200);
  ASSERT_TRUE(w.run_until([&] { return w.took("small") >= microseconds(0); }, seconds(10)));
  EXPECT_LT(w.took("small"), seconds(1));
}

TEST(Outflow, a_burst_on_a_new_link_is_not_measured_as_its_round_trip_time) {
  OutflowLink w(8'000);
  w.now = seconds(0);  // the round-trip time is not measured again for 10 s
  for (int i = 0; i < 50; ++i) w.send_in_burst(1, "chunk" + std::to_string(i), 2'100);
  w.send(1, "last", 2'100);
  w.run_for(milliseconds(1'200));
  w.send(2, "small", 200);
  ASSERT_TRUE(w.run_until([&] { return w.took("small") >= microseconds(0); }, seconds(10)));
  EXPECT_LT(w.took("small"), seconds(1));
}

// The bytes sent at once after a round-trip time of 250 ms was measured again, as `measured`.
std::size_t burst_after_measuring(microseconds measured) {
  Outflow out;
  Inflow in;
  microseconds now = seconds(100);
  out.add({1, std::string(100'000, '.'), "whole", 1, true});
  const auto round_trip = [&](microseconds delay) {
    std::size_t bytes = 0;
    std::vector<transport::PieceAck> answers;
    while (auto next = out.next(now)) {
      auto& piece = std::get<transport::Piece>(*next);
      bytes += piece.bytes.size();
      answers.push_back(in.take(std::move(piece), 100'000, now).answer);
    }
    now += delay;
    for (const auto& answer : answers) out.answered(answer, now);
    return bytes;
  };
  round_trip(milliseconds(250));
  round_trip(measured);
  return round_trip(milliseconds(250));
}

TEST(Outflow, a_late_answer_to_a_probe_does_not_widen_the_window) {
  const std::size_t usual = burst_after_measuring(milliseconds(250));
  EXPECT_GT(usual, 2'000u);
  EXPECT_LE(burst_after_measuring(milliseconds(900)), usual);
}

TEST(Outflow, a_backlog_fills_the_link_whatever_the_size_of_its_messages) {
  constexpr std::size_t bytes_per_second = 20'000;
  for (const int delay : {20, 100, 300}) {
    for (std::size_t size = 200; size <= 2'600; size += 50) {
      OutflowLink w(bytes_per_second, milliseconds(delay));
      const std::size_t messages = 40 * bytes_per_second / size;
      for (std::size_t i = 0; i < messages; ++i) w.send(1, std::to_string(i), size);
      EXPECT_TRUE(w.run_until([&] { return w.order.size() == messages; }, seconds(70)))
          << size << " bytes, " << delay << " ms";
    }
  }
}

TEST(Outflow, idle_talk_asks_nothing) {
  OutflowLink w(1'000'000);
  for (int i = 0; i < 100; ++i) {
    w.send(Outflow::control, "summary" + std::to_string(i), 100);
    w.run_for(seconds(1));
  }
  EXPECT_EQ(w.pieces_sent, 0u);
  EXPECT_EQ(w.order.size(), 100u);
}

TEST(Outflow, a_stream_is_full_when_more_waits_than_the_link_carries_soon) {
  OutflowLink w(8'000);
  for (int i = 0; i < 200; ++i) w.send(1, "a" + std::to_string(i), 250);
  EXPECT_FALSE(w.out.is_full(1));
  w.run_for(seconds(3));
  for (int i = 200; i < 2'000; ++i) w.send(1, "a" + std::to_string(i), 250);
  EXPECT_TRUE(w.out.is_full(1));
  EXPECT_FALSE(w.out.is_full(2));
}

}  // namespace outflow_test
}  // namespace rejoin::node
