// Destroying what events wrote at a place.
#include "rejoin/crdt/redact.h"

#include <gmock/gmock.h>
#include <rapidcheck/gtest.h>

#include "history.h"
#include "origins.h"
#include "rejoin/crdt/history.h"

namespace rejoin {

namespace redact_test {

const ReplicaId a = ReplicaId::from_words(1, 1);

EventPtr commit(Document& document, std::uint64_t millis,
                const std::function<void(MapRef root)>& write) {
  Transaction transaction = document.begin({HybridTime{millis << 16}, "ann", "a note"});
  write(transaction.root());
  return transaction.commit();
}

Path parse(const char* text) { return Path::parse(text).value(); }

EventPtr without(const EventPtr& event, const char* place) {
  const HiddenPlace hidden[] = {HiddenPlace::of(parse(place))};
  return redact(event, hidden).value();
}

TEST(redact, leaves_who_and_when_and_what_was_written_elsewhere) {
  Document document(a);
  const EventPtr event = commit(document, 5, [](MapRef root) {
    (void)root.map("users").map("u17").reg("mail").set(Value("ann@example.org"));
    (void)root.map("users").map("u17").text("about").insert(0, "likes tea");
    (void)root.map("users").map("u18").reg("mail").set(Value("bob@example.org"));
    (void)root.reg("plan").set(Value("x"));
  });
  const EventPtr rest = without(event, "/users/map:u17");
  EXPECT_EQ(digest_of(*rest), digest_of(*event));
  EXPECT_EQ(rest->id(), event->id());
  EXPECT_EQ(rest->time(), event->time());
  EXPECT_EQ(rest->author(), "ann");
  for (const char* gone : {"ann@example.org", "likes tea", "a note", "u17", "about"}) {
    EXPECT_EQ(rest->encoded().find(gone), std::string::npos) << gone;
  }
  const std::vector<Written> writes = writes_of(*rest);
  ASSERT_EQ(writes.size(), 4u);
  EXPECT_EQ(writes[0].kind, Written::Kind::destroyed);
  EXPECT_EQ(writes[0].path, parse("/map:users"));
  EXPECT_EQ(writes[1].kind, Written::Kind::destroyed);
  EXPECT_EQ(writes[1].count, 9u);
  EXPECT_THAT(writes[1].places, testing::ElementsAre(place_hash(parse("/users/map:u17")),
                                                     place_hash(parse("/users/u17/text:about"))));
  EXPECT_EQ(writes[2].path, parse("/users/u18/register:mail"));
  EXPECT_THAT(writes[2].values, testing::ElementsAre(Value("bob@example.org")));
  EXPECT_EQ(writes[3].path, parse("/register:plan"));
  EXPECT_THAT(paths_of(*rest), testing::ElementsAre(writes[2].path, writes[3].path));
  EXPECT_TRUE(touches(*rest, parse("/map:users")));
  EXPECT_TRUE(touches(*rest, parse("/users/map:u17")));
  EXPECT_FALSE(touches(*rest, parse("/users/map:u19")));
}

TEST(redact, leaves_an_event_that_wrote_elsewhere) {
  Document document(a);
  const EventPtr event =
      commit(document, 5, [](MapRef root) { (void)root.reg("plan").set(Value("x")); });
  EXPECT_EQ(without(event, "/register:plans"), event);
  EXPECT_EQ(without(event, "/map:plan"), event);
}

TEST(redact, is_for_looking_back_only) {
  Document document(a);
  const EventPtr event =
      commit(document, 5, [](MapRef root) { (void)root.reg("plan").set(Value("x")); });
  const EventPtr rest = without(event, "/register:plan");
  EXPECT_EQ(Event::decode(rest->encoded()).error().code, ErrorCode::unsupported_version);
  EXPECT_EQ(Event::decode_past(rest->encoded()).value()->id(), event->id());
  Document other(ReplicaId::from_words(2, 2));
  EXPECT_EQ(other.apply(*rest).error().code, ErrorCode::malformed);
}

// ---- Properties ----

std::vector<Path> places_in(const World& world) {
  std::vector<Path> places;
  for (const EventPtr& event : world.events()) {
    for (Path at : paths_of(*event)) {
      for (; !at.is_root(); at = at.parent()) places.push_back(at);
    }
  }
  return places;
}

// Any places, one after the other: the chain holds, and the writes elsewhere are as they were.
RC_GTEST_PROP(redact, keeps_digests_and_all_other_writes, ()) {
  World world(2);
  world.perform(*any_actions());
  RC_PRE(!world.events().empty());
  const EventPtr event = *rc::gen::elementOf(world.events());
  const std::vector<Path> places = places_in(world);
  std::vector<Path> gone;
  EventPtr rest = event;
  for (int i = 0; i < 3; ++i) {
    gone.push_back(*rc::gen::elementOf(places));
    const HiddenPlace hidden[] = {HiddenPlace::of(gone.back())};
    rest = redact(rest, hidden).value();
  }
  RC_ASSERT(digest_of(*rest) == digest_of(*event));
  const std::vector<Written> before = writes_of(*event);
  const std::vector<Written> after = writes_of(*rest);
  RC_ASSERT(before.size() == after.size());
  for (std::size_t i = 0; i < before.size(); ++i) {
    const bool is_gone = std::ranges::any_of(gone, [&](const Path& place) {
      // The place of an element, such as a tree's node, also covers the map of its properties.
      const Step& last = place.steps().back();
      return before[i].path.starts_with(place) ||
             (last.type == Type::element &&
              before[i].path.starts_with(place.parent().child(Type::map, last.key)));
    });
    RC_ASSERT(after[i].first == before[i].first);
    RC_ASSERT(after[i].count == before[i].count);
    RC_ASSERT((after[i].kind == Written::Kind::destroyed) == is_gone);
    if (is_gone) continue;
    RC_ASSERT(after[i].path == before[i].path);
    RC_ASSERT(after[i].values == before[i].values);
    RC_ASSERT(after[i].text == before[i].text);
    RC_ASSERT(after[i].replaced == before[i].replaced);
  }
}

// What two replicas write in a map that one or the other removes now and then.
class Pair {
 public:
  struct Step {
    std::uint8_t who, what, at, length;
  };

  void take(const Step& step) {
    const std::size_t who = step.who % 2;
    if (step.what % 8 == 0) return hear(who);
    if (step.what % 16 == 1) hear(who);  // before it removes
    Transaction transaction = documents_[who].begin({HybridTime{++now_ << 16}, "ann", "a note"});
    MapRef map = transaction.root().map("m");
    const auto within = [&](std::size_t size) { return size == 0 ? 0 : step.at % size; };
    const std::size_t length = 1 + step.length % 3;
    bool removes = false;
    switch (step.what % 16) {
      case 1:
        removes = transaction.root().remove("m", Type::map).ok();
        break;
      case 2:
      case 3:
      case 4:
        (void)map.text("t").insert(within(map.text("t").size() + 1), "abc");
        break;
      case 5:
        (void)map.text("t").remove(0, std::min(length, map.text("t").size()));
        break;
      case 6:
      case 7:
      case 9:
        (void)map.list("l").insert(within(map.list("l").size() + 1), {Value(1), Value(2)});
        break;
      case 10:
      case 11:
        if (const std::size_t size = map.list("l").size(); size > 1) {
          (void)map.list("l").move(within(size), step.length % size);
        }
        break;
      case 12:
        (void)map.counter("c").add(step.at);
        break;
      case 13:
        (void)map.set("s").add(Value(std::int64_t{step.at % 4}));
        break;
      default:
        (void)map.reg("r").set(Value(std::int64_t{step.at}));
    }
    const EventPtr event = transaction.commit();
    if (!event) return;
    if (removes) removals.push_back(events.size());
    events.push_back(event);
    seen.push_back(documents_[who].clock());
  }

  std::vector<EventPtr> events;
  std::vector<Clock> seen;  // by the writer of each, itself included
  std::vector<std::size_t> removals;

 private:
  void hear(std::size_t who) {
    for (const EventPtr& event : events) RC_ASSERT(documents_[who].apply(*event).ok());
  }

  Document documents_[2] = {Document(a), Document(ReplicaId::from_words(2, 2))};
  std::uint64_t now_ = 0;
};

// All that somebody had seen at a place when he removed it is destroyed. What was written there
// later, having seen that, reads as it did.
RC_GTEST_PROP(redact, what_was_written_later_reads_as_before, ()) {
  Pair pair;
  const auto steps =
      *rc::gen::container<std::vector<std::uint32_t>>(rc::gen::arbitrary<std::uint32_t>());
  for (const std::uint32_t step : steps) {
    pair.take({static_cast<std::uint8_t>(step), static_cast<std::uint8_t>(step >> 8),
               static_cast<std::uint8_t>(step >> 16), static_cast<std::uint8_t>(step >> 24)});
  }
  if (pair.removals.empty()) return;
  const std::size_t removal = *rc::gen::elementOf(pair.removals);
  const Clock& version = pair.seen[removal];
  const Path map = parse("/map:m");
  const HiddenPlace hidden[] = {HiddenPlace::of(map)};
  const Path place = *rc::gen::element(Path(), map, parse("/m/text:t"), parse("/m/list:l"));
  Document whole(ReplicaId::from_words(9, 9));
  Document past(ReplicaId::from_words(9, 9));
  const std::size_t count = *rc::gen::inRange(removal + 1, pair.events.size() + 1);
  for (std::size_t i = 0; i < count; ++i) {
    const EventPtr& event = pair.events[i];
    RC_ASSERT(whole.apply(*event).value() == Applied::applied);
    const bool is_part = version.includes(event->id());
    // Who had not seen the removal writes beside what is gone.
    if (!is_part && !pair.seen[i].includes(version)) return;
    const EventPtr rest = is_part ? redact(event, hidden).value() : event;
    if (touches(*rest, place)) past.replay(*rest, place);
  }
  RC_CLASSIFY(!whole.origins(place).empty(), "written again");
  RC_ASSERT(past.origins(place) == whole.origins(place));
}
}  // namespace redact_test
}  // namespace rejoin
