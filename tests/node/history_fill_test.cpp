// Events that came to an archive after what came behind them: from others, in pieces, with
// restarts in between.
#include <gmock/gmock.h>

#include "history/queries.h"
#include "history/upkeep/backfill.h"
#include "history_writers.h"
#include "rejoin/crdt/history.h"
#include "rejoin/crdt/name_mark.h"
#include "temp_directory.h"

namespace rejoin::node::history {
namespace history_fill_test {

using Events = std::vector<EventPtr>;

void give_up_after_round(Backfill& backfill, Backfill::Micros now) {
  if (!backfill.has_ended_round()) return;
  ASSERT_TRUE(backfill.give_up_holes(Backfill::Unasked::none, now).ok());
}

class HistoryFill : public testing::TestWithParam<unsigned> {
 protected:
  // Keeps the events in order, but for stretches of them, which it takes over with a state.
  struct Member {
    std::unique_ptr<TempDirectory> directory = std::make_unique<TempDirectory>();
    std::unique_ptr<Archive> archive;
    Clock clock;

    void open() {
      archive.reset();
      archive = Archive::open({directory->path()}).value();
      ASSERT_TRUE(archive->begin(space, clock).ok());
    }
    void add(const EventPtr& event) {
      archive->add(space, event);
      clock.advance(event->id());
    }
    void skip(const Clock& to) {
      clock.join(to);
      archive->skip(space, to);
    }
    void expect_whole() const {
      const auto verified = archive->verify(space);
      ASSERT_TRUE(verified.ok()) << verified.error().to_string();
      EXPECT_EQ(verified->broken, "");
    }
  };

  Member member() {
    Member made;
    made.open();
    return made;
  }

  std::size_t below(std::size_t end) { return random_() % end; }

  // The rest of `events` from `from` on; a stretch in `stretches` is skipped.
  void take(Member& member, const Events& events, std::size_t from, std::size_t skips) {
    for (std::size_t i = from; i < events.size();) {
      if (skips > 0 && below(events.size()) < 2 * skips) {
        const std::size_t to = std::min(events.size(), i + 1 + below(60));
        member.skip(clock_of({events.begin(), events.begin() + static_cast<std::ptrdiff_t>(to)}));
        i = to;
      } else {
        member.add(events[i++]);
      }
      if (below(5) == 0) {
        ASSERT_TRUE(member.archive->store().ok());
      }
      if (below(60) == 0) reopen(member);
    }
    ASSERT_TRUE(member.archive->store().ok());
  }

  void reopen(Member& member) {
    ASSERT_TRUE(member.archive->store_all(space).ok());
    member.open();
  }

  void renew_links(Member& member) {
    while (true) {
      member.expect_whole();
      const Result<bool> more = member.archive->renew_links(space);
      ASSERT_TRUE(more.ok()) << more.error().to_string();
      if (!*more) return;
      if (below(4) == 0) reopen(member);
    }
  }

  // False when nobody of these has anything for it.
  bool ask(Member& member, const std::vector<const Member*>& others) {
    const auto holes = member.archive->holes(space).value();
    for (const Archive::Hole& hole : holes) {
      for (const Member* other : others) {
        const Events given = other->archive->give(space, hole.gaps, 1 + below(3000)).value();
        if (given.empty()) continue;
        const Status filled = member.archive->fill(space, hole.chunk, given);
        EXPECT_TRUE(filled.ok()) << (filled.ok() ? "" : filled.error().to_string());
        renew_links(member);
        return filled.ok() && !testing::Test::HasFatalFailure();
      }
    }
    return false;
  }

  std::mt19937 random_{GetParam()};
};

TEST_P(HistoryFill, ends_as_if_nothing_had_been_missing) {
  Writers writers(GetParam());
  writers.run(400);
  Member whole = member();
  take(whole, writers.events, 0, 0);
  Member some = member();
  take(some, writers.events, 0, 6);
  Member late = member();
  if (below(2) == 0) late.skip(clock_of({writers.events.begin(), writers.events.begin() + 90}));
  take(late, writers.events, late.clock.empty() ? 0 : 90, 4);
  while (ask(late, {&some})) {
    // It goes on meanwhile.
    if (below(2) != 0) continue;
    const std::size_t from = writers.events.size();
    writers.run(3);
    for (Member* each : {&whole, &some, &late}) take(*each, writers.events, from, 0);
  }
  while (ask(late, {&some, &whole})) {
  }
  if (below(2) == 0) reopen(late);

  EXPECT_TRUE(late.archive->gaps(space).value().empty());
  EXPECT_EQ(late.archive->heads(space).value(), whole.archive->heads(space).value());
  late.expect_whole();
  const Events all = all_of(*late.archive, late.archive->beyond(space, {}).value());
  EXPECT_EQ(all.size(), writers.events.size());
  Clock before;
  for (const EventPtr& event : all) {
    EXPECT_EQ(before.get(event->writer()), event->first() - 1);
    EXPECT_TRUE(before.includes(event->dependencies())) << event->id().to_string();
    before.advance(event->id());
    EXPECT_EQ(late.archive->seen(space, event->writer(), event->last()).value(),
              whole.archive->seen(space, event->writer(), event->last()).value());
  }
}

TEST_P(HistoryFill, events_that_a_peer_lacks_do_not_block_those_that_it_has) {
  Writers writers(GetParam());
  writers.run(400);
  Member whole = member();
  take(whole, writers.events, 0, 0);
  Member some = member();
  take(some, writers.events, 0, 6);
  Member late = member();
  late.skip(clock_of({writers.events.begin(), writers.events.begin() + 300}));
  take(late, writers.events, 300, 4);
  const auto has = [](const Member& member, const EventPtr& event) {
    return member.archive->event(space, event->id()).value() != nullptr;
  };
  const auto backfill_from = [&](const Member& other) {
    Backfill backfill(*late.archive, space);
    while (!backfill.has_ended_round()) {
      const auto asked = backfill.work({.members = {"other"}}, Backfill::Micros{0}).value();
      if (!asked) continue;
      const auto& want = std::get<transport::WantHistory>(asked->body);
      const auto answer = answer_from(*other.archive, want, 1 + below(3000)).value();
      ASSERT_TRUE(backfill.take("other", answer, Backfill::Micros{0}).ok());
      late.expect_whole();
    }
  };

  ASSERT_NO_FATAL_FAILURE(backfill_from(some));
  for (const EventPtr& event : writers.events) {
    EXPECT_TRUE(has(late, event) || !has(some, event)) << event->id().to_string();
  }

  reopen(late);
  ASSERT_NO_FATAL_FAILURE(backfill_from(whole));
  EXPECT_TRUE(late.archive->gaps(space).value().empty());
  EXPECT_EQ(late.archive->heads(space).value(), whole.archive->heads(space).value());
  Clock before;
  for (const EventPtr& event : all_of(*late.archive, late.archive->beyond(space, {}).value())) {
    EXPECT_TRUE(before.includes(event->dependencies())) << event->id().to_string();
    before.advance(event->id());
    EXPECT_EQ(late.archive->seen(space, event->writer(), event->last()).value(),
              whole.archive->seen(space, event->writer(), event->last()).value());
  }
}

// After a crash, the archive gets its newest events again from the store's log. The store may also
// have lost writes that the archive had; peers then send them again.
TEST_P(HistoryFill, verifies_after_a_crash_between_a_fill_and_the_renewal_of_links) {
  Writers writers(GetParam());
  writers.run(60);
  const auto first = [&](std::size_t count) {
    return Events(writers.events.begin(),
                  writers.events.begin() + static_cast<std::ptrdiff_t>(count));
  };
  const std::size_t total = writers.events.size();
  Member whole = member();
  take(whole, writers.events, 0, 0);
  for (const std::size_t durable : {total, below(total), below(total), below(20)}) {
    SCOPED_TRACE("durable events: " + std::to_string(durable));
    Member late = member();
    late.skip(clock_of(first(20)));
    for (const EventPtr& event : first(20 + below(2) * below(total - 20))) late.add(event);
    ASSERT_TRUE(late.archive->store_all(space).ok());
    for (const EventPtr& event : writers.events) late.add(event);
    const ChunkId hole = late.archive->holes(space).value().at(0).chunk;
    ASSERT_TRUE(late.archive->fill(space, hole, first(20)).ok());

    late.clock = clock_of(first(durable));
    late.open();
    for (const EventPtr& event : writers.events) late.add(event);
    late.expect_whole();
    if (below(2) == 0) reopen(late);
    renew_links(late);
    EXPECT_EQ(late.archive->heads(space).value(), whole.archive->heads(space).value());
  }
}

TEST_P(HistoryFill, splits_a_hole_only_behind_its_beginning) {
  Writers writers(GetParam());
  writers.run(50);
  Member late = member();
  late.skip(clock_of(writers.events));
  ASSERT_TRUE(late.archive->store().ok());
  const Archive::Hole hole = late.archive->holes(space).value().at(0);
  const auto splits = [&](const std::vector<Gap>& front) {
    return late.archive->split(space, hole.chunk, front).value();
  };
  const auto [writer, first, last] = hole.gaps.front();
  EXPECT_FALSE(splits(hole.gaps));
  EXPECT_FALSE(splits({{writer, first + 1, last}}));
  EXPECT_FALSE(splits({{writer, first, last + 1}}));
  EXPECT_FALSE(splits({{ReplicaId::from_words(1, 2), 1, 1}}));
  EXPECT_TRUE(splits({{writer, first, first}}));
  EXPECT_EQ(late.archive->holes(space).value().size(), 2U);
  late.expect_whole();
}

// What is asked and answered may be lost; some have no history, and some lie.
TEST_P(HistoryFill, is_asked_for_until_it_is_there) {
  using std::chrono::seconds;
  Writers writers(GetParam());
  writers.run(300);
  Member whole = member();
  take(whole, writers.events, 0, 0);
  Member some = member();
  take(some, writers.events, 0, 6);
  Member late = member();
  take(late, writers.events, 0, 6);
  Backfill backfill(*late.archive, space);
  Backfill::Micros now{0};
  int rounds = 0;
  for (; backfill.due() != Backfill::Micros::max(); ++rounds) {
    ASSERT_LT(rounds, 2000);
    now = std::max(now, backfill.due());
    const auto asked = backfill.work({.members = {"nobody", "liar", "some", "whole"}}, now).value();
    if (!asked || below(4) == 0) continue;
    const auto& want = std::get<transport::WantHistory>(asked->body);
    transport::History answer{space, {}};
    if (asked->peer == "liar") answer.events = {writers.events[below(300)]};
    const Member* other = asked->peer == "some" ? &some : asked->peer == "whole" ? &whole : nullptr;
    if (other) answer = answer_from(*other->archive, want, 500).value();
    if (below(4) == 0) continue;
    now += seconds(below(12));  // sometimes too late
    (void)backfill.work({.members = {"nobody", "liar", "some", "whole"}}, now);
    (void)backfill.take(asked->peer, answer, now);
  }
  EXPECT_TRUE(late.archive->gaps(space).value().empty());
  EXPECT_EQ(late.archive->heads(space).value(), whole.archive->heads(space).value());
  late.expect_whole();
}

// A message that is lost costs two seconds, and a second answer to the same question nothing.
TEST_P(HistoryFill, asks_once_more_where_an_answer_is_lost) {
  using std::chrono::seconds;
  Writers writers(GetParam());
  writers.run(300);
  Member whole = member();
  take(whole, writers.events, 0, 0);
  Member late = member();
  late.skip(clock_of(writers.events));
  ASSERT_TRUE(late.archive->store().ok());
  Backfill backfill(*late.archive, space);
  Backfill::Micros now{0};
  std::optional<HistoryMessage> asked;
  const auto work = [&] {
    for (asked.reset(); !asked && backfill.due() <= now;) {
      asked = backfill.work({.members = {"whole"}}, now).value();
    }
  };
  int questions = 0;
  int lost = 0;
  for (work(); backfill.due() != Backfill::Micros::max(); ++questions) {
    ASSERT_LT(questions, 200);
    if (questions % 2 == 0) {
      ++lost;
      now = backfill.due();
      work();
      continue;
    }
    const auto& want = std::get<transport::WantHistory>(asked->body);
    const transport::History answer{space, whole.archive->give(space, want.missing, 2000).value()};
    EXPECT_TRUE(backfill.take("whole", answer, now).ok());
    work();
    EXPECT_TRUE(backfill.take("whole", answer, now).ok());
  }
  EXPECT_GT(lost, 3);
  EXPECT_TRUE(late.archive->gaps(space).value().empty());
  EXPECT_LE(now, seconds(2) * lost);
  EXPECT_EQ(late.archive->heads(space).value(), whole.archive->heads(space).value());
}

TEST_P(HistoryFill, asks_again_soon_however_often_new_gaps_were_looked_for) {
  Writers writers(GetParam());
  writers.run(50);
  Member late = member();
  late.skip(clock_of(writers.events));
  ASSERT_TRUE(late.archive->store().ok());
  Backfill backfill(*late.archive, space);
  for (int i = 0; i < 10; ++i) {
    backfill.look_again();
    EXPECT_FALSE(backfill.work({}, Backfill::Micros{0}).value());
  }
  EXPECT_EQ(backfill.due(), std::chrono::seconds(1));
}

// Where nobody has it, it is asked for now and then.
TEST_P(HistoryFill, costs_little_where_nobody_can_help) {
  Writers writers(GetParam());
  writers.run(50);
  Member late = member();
  late.skip(clock_of(writers.events));
  ASSERT_TRUE(late.archive->store().ok());
  Backfill backfill(*late.archive, space);
  int questions = 0;
  Backfill::Micros now{0};
  while (now < std::chrono::hours(10)) {
    now = std::max(now, backfill.due());
    const auto asked = backfill.work({.members = {"a", "b"}}, now).value();
    if (!asked) continue;
    ++questions;
    ASSERT_TRUE(backfill.take(asked->peer, {space, {}}, now).ok());
  }
  EXPECT_GT(questions, 100);
  EXPECT_LT(questions, 300);
}

// The feed is read at random moments of a backfill from a peer that lacks some events.
TEST_P(HistoryFill, a_feed_skips_only_what_no_peer_has) {
  Writers writers(GetParam());
  writers.run(200);
  Member some = member();
  take(some, writers.events, 0, 3);
  Member late = member();
  take(late, writers.events, 0, 6);
  Clock cursor;
  std::set<Dot> delivered;
  const auto read = [&] {
    const Result<Feed> page = feed(*late.archive, space, cursor, 1 + below(40));
    if (!page) {
      EXPECT_EQ(page.error().code, ErrorCode::busy);
      return;
    }
    for (const Feed::Step& step : page->steps) {
      if (step.event) {
        EXPECT_TRUE(delivered.insert(step.event->id()).second);
      }
      cursor = step.cursor;
    }
  };
  Backfill backfill(*late.archive, space);
  Backfill::Micros now{0};
  for (int steps = 0; cursor != late.clock; ++steps) {
    ASSERT_LT(steps, 2000);
    read();
    if (backfill.due() == Backfill::Micros::max()) continue;
    now = std::max(now, backfill.due());
    const auto asked = backfill.work({.members = {"some"}}, now).value();
    give_up_after_round(backfill, now);
    if (!asked || below(3) == 0) continue;
    const auto& want = std::get<transport::WantHistory>(asked->body);
    ASSERT_TRUE(backfill.take("some", answer_from(*some.archive, want, 500).value(), now).ok());
  }
  for (const EventPtr& event : writers.events) {
    const bool exists = late.archive->event(space, event->id()).value() != nullptr ||
                        some.archive->event(space, event->id()).value() != nullptr;
    EXPECT_EQ(delivered.contains(event->id()), exists) << event->id().to_string();
  }
}

// A hub that lacks all events of the devices d0, d1 and d2.
class DeviceFill : public HistoryFill {
 protected:
  void SetUp() override {
    writers.run(50);
    take(whole, writers.events, 0, 0);
    skip(clock_of(writers.events));
  }
  void skip(const Clock& clock) {
    hub.skip(clock);
    ASSERT_TRUE(hub.archive->store().ok());
    backfill.look_again();
  }
  // The peers that are asked within that time. They have no events, or never answer.
  std::vector<std::string> run_for(Backfill::Micros time, const HistorySources& sources,
                                   bool do_answer = true) {
    std::vector<std::string> asked;
    for (const auto end = now + time; backfill.due() <= end;) {
      now = std::max(now, backfill.due());
      const auto question = backfill.work(sources, now).value();
      if (!question) continue;
      asked.push_back(question->peer);
      if (!do_answer) continue;
      EXPECT_TRUE(backfill.take(question->peer, {space, {}}, now).ok());
    }
    return asked;
  }

  Events written_by(const std::string& device) const {
    Events own;
    std::ranges::copy_if(writers.events, std::back_inserter(own), [&](const EventPtr& event) {
      return has_name_mark(event->writer(), device);
    });
    return own;
  }

  Writers writers{GetParam(), "d"};
  Member whole = member();
  Member hub = member();
  Backfill backfill{*hub.archive, space};
  Backfill::Micros now{0};
};

using std::chrono::hours;
using testing::ElementsAre;

TEST_P(DeviceFill, asks_members_first_and_each_device_once_per_hole) {
  const std::chrono::milliseconds round(500);
  EXPECT_THAT(run_for(round, {.members = {"south"}, .devices = {"d0", "d1"}}),
              ElementsAre("south", "d0", "d1"));
  EXPECT_THAT(run_for(hours(10), {.devices = {"d0", "d1"}}), ElementsAre());
  writers.run(40);
  skip(clock_of(writers.events));
  EXPECT_THAT(run_for(hours(10), {.devices = {"d0", "d1"}}), ElementsAre("d0", "d1"));
}

TEST_P(DeviceFill, backs_off_from_a_silent_device_and_takes_its_late_answer) {
  const EventPtr first = writers.events.front();
  std::string slow = "d0";
  while (!has_name_mark(first->writer(), slow)) ++slow.back();
  const std::size_t questions = run_for(hours(10), {.devices = {slow}}, false).size();
  EXPECT_GT(questions, 5u);
  EXPECT_LT(questions, 15u);
  EXPECT_TRUE(backfill.take("unasked", {space, {first}}, now).ok());
  EXPECT_EQ(hub.archive->event(space, first->id()).value(), nullptr);
  EXPECT_TRUE(backfill.take(slow, {space, {first}}, now).ok());
  EXPECT_NE(hub.archive->event(space, first->id()).value(), nullptr);
}

TEST_P(DeviceFill, refuses_the_events_of_other_writers_and_does_not_ask_again) {
  const auto gaps = hub.archive->gaps(space).value();
  ASSERT_TRUE(backfill.work({.devices = {"d0"}}, now).value());
  EXPECT_EQ(backfill.take("d0", {space, writers.events}, now).error().code, ErrorCode::malformed);
  EXPECT_EQ(hub.archive->gaps(space).value(), gaps);
  EXPECT_THAT(run_for(hours(10), {.devices = {"d0"}}), ElementsAre());
}

TEST_P(DeviceFill, merges_the_own_events_of_devices_that_depend_on_each_other) {
  std::vector<std::string> asked;
  while (!backfill.has_ended_round()) {
    const auto question = backfill.work({.devices = {"d0", "d1", "d2"}}, now).value();
    if (!question) continue;
    asked.push_back(question->peer);
    const auto& want = std::get<transport::WantHistory>(question->body);
    const transport::History answer = answer_from(*whole.archive, want, 1 << 20).value();
    EXPECT_EQ(answer.events.size(), written_by(question->peer).size());
    ASSERT_TRUE(backfill.take(question->peer, answer, now).ok());
  }
  EXPECT_THAT(asked, ElementsAre("d0", "d1", "d2"));
  EXPECT_EQ(hub.archive->heads(space).value(), whole.archive->heads(space).value());
  hub.expect_whole();
}

TEST_P(DeviceFill, lost_events_of_others_do_not_block_those_of_a_device) {
  const auto backfill_from = [&](const HistorySources& sources) {
    for (backfill.look_again(); !backfill.has_ended_round(); give_up_after_round(backfill, now)) {
      const auto question = backfill.work(sources, now).value();
      if (!question) continue;
      const auto& want = std::get<transport::WantHistory>(question->body);
      const transport::History answer = answer_from(*whole.archive, want, 400).value();
      ASSERT_TRUE(backfill.take(question->peer, answer, now).ok());
    }
  };
  ASSERT_NO_FATAL_FAILURE(backfill_from({.devices = {"d0", "d2"}}));
  const Feed all = feed(*hub.archive, space, {}, 1000).value();
  const auto has_event = [](const Feed::Step& step) { return step.event != nullptr; };
  EXPECT_EQ(std::ranges::count_if(all.steps, has_event),
            std::ssize(written_by("d0")) + std::ssize(written_by("d2")));

  ASSERT_NO_FATAL_FAILURE(backfill_from({.members = {"returned"}}));
  EXPECT_EQ(hub.archive->heads(space).value(), whole.archive->heads(space).value());
  hub.expect_whole();
}

TEST_P(DeviceFill, a_feed_waits_some_minutes_for_a_silent_device) {
  const auto is_stalled_after = [&](Backfill::Micros time) {
    for (const auto end = now + time; now < end;) {
      now = std::max(now, backfill.due());
      (void)backfill.work({.devices = {"d0"}}, now).value();
      give_up_after_round(backfill, now);
    }
    return !feed(*hub.archive, space, {}, 10).ok();
  };
  EXPECT_TRUE(is_stalled_after(std::chrono::minutes(1)));
  EXPECT_FALSE(is_stalled_after(hours(1)));
}

TEST_P(DeviceFill, asks_only_the_writer_among_many_devices) {
  HistorySources sources;
  for (int i = 0; i < 1000; ++i) sources.devices.push_back("shop-" + std::to_string(i));
  Clock clock;
  clock.advance({with_name_mark(ReplicaId::from_words(9, 9), "shop-700"), 1});
  skip(clock);
  EXPECT_THAT(run_for(hours(1), sources), ElementsAre("shop-700"));
}

INSTANTIATE_TEST_SUITE_P(Seeds, DeviceFill, testing::Range(1u, 3u));
INSTANTIATE_TEST_SUITE_P(Seeds, HistoryFill, testing::Range(1u, 17u));

// What a peer sends is not believed.
TEST_P(HistoryFill, takes_nothing_that_does_not_belong_there) {
  Writers writers(3);
  writers.run(60);
  const Events& events = writers.events;
  Member late = member();
  late.skip(clock_of({events.begin(), events.begin() + 40}));
  take(late, events, 40, 0);
  const auto hole = late.archive->holes(space).value().at(0);
  const auto gaps = late.archive->gaps(space).value();
  const auto refused = [&](ChunkId chunk, const Events& sent) {
    const Status filled = late.archive->fill(space, chunk, sent);
    EXPECT_FALSE(filled.ok());
    EXPECT_EQ(filled.error().code, ErrorCode::malformed);
    EXPECT_EQ(late.archive->gaps(space).value(), gaps);
    late.expect_whole();
  };
  refused(hole.chunk, {events[50]});  // is there
  refused(hole.chunk + 1, {events[0]});
  for (std::size_t i = 1; i < 40; ++i) {
    const bool first = events[i]->first() == 1 && events[i]->dependencies().empty();
    if (!first) refused(hole.chunk, {events[i]});
  }
  Events doubled(events.begin(), events.begin() + 10);
  doubled.push_back(events[0]);
  refused(hole.chunk, doubled);
  EXPECT_TRUE(late.archive->fill(space, hole.chunk, {events.begin(), events.begin() + 40}).ok());
  EXPECT_TRUE(late.archive->gaps(space).value().empty());
}

}  // namespace history_fill_test
}  // namespace rejoin::node::history
